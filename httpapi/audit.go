package httpapi

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// anonymous is the principal of a request without credentials.
const anonymous = "anonymous"

// sender returns the caller's principal and the id of the caller's credential.
func sender(ctx *fasthttp.RequestCtx) (principal, credential string) {
	who := IdentityOf(ctx)
	if who.Principal == "" {
		return anonymous, ""
	}
	return who.Principal, who.Credential
}

// credentialSocket is the credential of callers on the node's own socket.
const credentialSocket = "socket"

// intend records a change before it is made, if the settings forbid unrecorded changes.
func (s *Server) intend(rq request, r *servedRoute) error {
	if s.deps.Audit == nil || r.verb != access.Write || !s.deps.Audit.Intends() {
		return nil
	}
	if !s.deps.Audit.Refuses() && s.deps.Audit.Note(rq.record(r, audit.Intent)) {
		return nil
	}
	return model.Errorf(model.CodeUnavailable, "this node cannot write its audit log, so it refuses changes (audit.on_full is refuse); nothing was changed, and reads still work")
}

// audit records a finished request, if requests of its kind are audited.
func (s *Server) audit(rq request, r *servedRoute) {
	var event audit.Event
	_, credential := sender(rq.ctx)
	switch status := rq.ctx.Response.StatusCode(); {
	case status == fasthttp.StatusUnauthorized || status == fasthttp.StatusForbidden:
		event = audit.Denied
	case r.has(auditBackup):
		event = audit.Backup
	case r.has(auditLogin):
		event = audit.Login
	case r.verb == access.Write:
		event = audit.Change
	case credential == credentialSocket:
		event = audit.Socket
	case s.deps.Audit.Reads() && !r.has(healthCheck) && r.path != "":
		event = audit.Read
	default:
		return
	}
	record := rq.record(r, event)
	record.Status = rq.ctx.Response.StatusCode()
	if count, counted := rq.ctx.UserValue(auditedObjects{}).(int); counted {
		record.Objects = &count
	}
	if r.verb == access.Write {
		// For a read, the index shows how recent the response is.
		record.Index, _ = strconv.ParseUint(string(rq.ctx.Response.Header.PeekBytes(headerIndex)), 10, 64)
	}
	s.deps.Audit.Note(record)
}

// record builds the audit record of a request. From the request's content it takes only the
// operation and the object's name, because the rest may contain secrets.
func (rq request) record(r *servedRoute, event audit.Event) audit.Record {
	record := audit.Record{Event: event, RequestID: rq.id(), TraceID: rq.span.TraceID(), Route: r.name, Name: rq.auditedName(r)}
	record.Principal, record.Credential = sender(rq.ctx)
	if addr := rq.s.clientAddr(rq.ctx); addr.IsValid() {
		record.Address = addr.String()
	}
	return record
}

// auditedName is the key under which a request keeps the name of what it changes.
type auditedName struct{}

// isAbout sets the object name for the audit record. "" means the name in the path.
func (rq request) isAbout(name string) {
	if rq.s.deps.Audit != nil && name != "" {
		rq.ctx.SetUserValue(auditedName{}, name)
	}
}

// auditedObjects is the key under which a request keeps how many objects it has sent or written.
type auditedObjects struct{}

// countObjects sets the number of objects for the audit record.
func (rq request) countObjects(count int) { rq.ctx.SetUserValue(auditedObjects{}, count) }

// auditedName returns the name of the object that a request changed, or else the name in its path.
func (rq request) auditedName(r *servedRoute) string {
	if name, ok := rq.ctx.UserValue(auditedName{}).(string); ok {
		return name
	}
	_, parameter, ok := bytes.Cut([]byte(r.path), []byte("{"))
	if !ok {
		return ""
	}
	parameter, _, _ = bytes.Cut(parameter, []byte("}"))
	name, err := rq.pathParam(string(parameter))
	if err != nil {
		return "" // not a valid name
	}
	return name
}

// nameOf returns the name of the document that a client's command changes.
func nameOf(command storage.Command) string {
	switch c := command.(type) {
	case storage.PutPackage:
		return c.Name
	case storage.DeletePackage:
		return c.Name
	case storage.PutDeployment:
		return c.Key
	case storage.DeleteDeployment:
		return c.Key
	case storage.TakeOver:
		return c.Deployment.Key
	case storage.PutCluster:
		return c.Name
	case storage.DeleteCluster:
		return c.Name
	case storage.UpdateRuntimeState:
		return c.Key
	case storage.PutScript:
		return c.Package
	case storage.PutAccess:
		if len(c.Records) > 0 {
			return nameOfAccess(c.Records[0])
		}
	case storage.Together:
		if len(c.Commands) > 0 {
			return nameOf(c.Commands[0])
		}
	}
	return ""
}

// nameOfAccess returns the id of a token, the name of a project, or the content of a grant.
func nameOfAccess(r storage.AccessRecord) string {
	if storage.IsGrantRecord(r.Key) {
		if g, err := model.ParseGrant(r.Document); err == nil {
			return grantInWords(g)
		}
	}
	_, name, _ := strings.Cut(r.Key, "/")
	return name
}

// grantInWords formats a grant as the arguments of `oprc-pm access grant`. Once a grant is deleted,
// its id means nothing to a reader of the audit log.
func grantInWords(g model.Grant) string { return string(g.Role) + " " + g.Subject() + " " + g.Project }

// handleListAuditHashes returns the hashes that the control plane stores of the nodes' audit
// records.
func (s *Server) handleListAuditHashes(rq request) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	hashes := []storage.AuditHash{}
	_, err = rq.view(opts, func(r storage.Reader) error {
		list, err := storage.ListAuditHashes(r)
		hashes = append(hashes[:0], list...)
		return err
	})
	if err != nil {
		return err
	}
	return rq.answerValue(hashes)
}
