package auth

import (
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// credentialSocket is the credential name that a caller has if it connects through the node's Unix admin socket.
const credentialSocket = "socket"

// isChange reports whether a request may change something. That includes a GET to Kubernetes with an Upgrade header,
// which is what kubectl exec sends.
func isChange(rq web.Request, r *web.ServedRoute) bool {
	return r.Verb == access.Write || r.Resource == access.Kubernetes && len(rq.Ctx.Request.Header.Peek(fasthttp.HeaderUpgrade)) > 0
}

// AuditIntent writes an audit record before a change is made, if the settings forbid unrecorded changes. If it cannot
// write the record, it returns an error, and the change must not be made.
func AuditIntent(rq web.Request, r *web.ServedRoute) error {
	if rq.Node.Audit == nil || !isChange(rq, r) || !rq.Node.Audit.RequiresIntent() {
		return nil
	}
	if !rq.Node.Audit.RefusesChanges() && rq.Node.Audit.Append(rq.AuditRecord(r, audit.Intent)) {
		return nil
	}
	return model.Errorf(model.CodeUnavailable, "this node cannot write its audit log, so it refuses changes (audit.on_full is refuse); nothing was changed, and reads still work")
}

// Audit records a finished request, if requests of its kind are audited.
func Audit(rq web.Request, r *web.ServedRoute) {
	var event audit.Event
	_, credential := web.PrincipalAndCredential(rq.Ctx)
	hasReachedSite := r.Resource == access.Kubernetes && rq.Ctx.Hijacked() // the status is then only the site's word
	switch status := rq.Ctx.Response.StatusCode(); {
	case !hasReachedSite && (status == fasthttp.StatusUnauthorized || status == fasthttp.StatusForbidden):
		event = audit.Denied
	case r.Has(web.AuditBackup):
		event = audit.Backup
	case r.Has(web.AuditLogin):
		event = audit.Login
	case isChange(rq, r):
		event = audit.Change
	case credential == credentialSocket:
		event = audit.Socket
	case r.Resource == access.Kubernetes, rq.Node.Audit.RecordsReads() && !r.Has(web.HealthCheck) && r.Path != "":
		event = audit.Read
	default:
		return
	}
	record := rq.AuditRecord(r, event)
	record.Status = rq.Ctx.Response.StatusCode()
	if count, counted := rq.Ctx.UserValue(web.AuditObjectCountKey{}).(int); counted {
		record.Objects = &count
	}
	if r.Verb == access.Write {
		// Only the audit record of a write gets the Raft log index from the response header. In the response to a read,
		// that header just shows how recent the data is.
		record.Index, _ = strconv.ParseUint(string(rq.Ctx.Response.Header.PeekBytes(web.HeaderIndex)), 10, 64)
	}
	stored, _ := rq.Ctx.UserValue(web.AuditDocumentsKey{}).([]string)
	if len(stored) < 2 {
		rq.Node.Audit.Append(record)
		return
	}
	for record.Documents = range slices.Chunk(stored, audit.MaxDocuments) {
		rq.Node.Audit.Append(record)
	}
}

// ListAuditHashes returns the hashes of the nodes' audit records, which are kept in the replicated state.
func ListAuditHashes(rq web.Request) error {
	hashes := []storage.AuditHash{}
	err := rq.Read(func(r storage.Reader) error {
		list, err := storage.ListAuditHashes(r)
		hashes = append(hashes[:0], list...)
		return err
	})
	return rq.AnswerResult(hashes, err)
}
