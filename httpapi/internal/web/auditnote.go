package web

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// anonymous is the principal of a request without credentials.
const anonymous = "anonymous"

// PrincipalAndCredential returns the caller's principal and the id of the caller's credential.
func PrincipalAndCredential(ctx *fasthttp.RequestCtx) (principal, credential string) {
	who := IdentityOf(ctx)
	if who.Principal == "" {
		return anonymous, ""
	}
	return who.Principal, who.Credential
}

// AuditRecord builds the audit record of a request. From the request's content it takes only the
// operation and the names of the object and the cluster, because the rest may contain secrets.
func (rq Request) AuditRecord(r *ServedRoute, event audit.Event) audit.Record {
	record := audit.Record{Event: event, RequestID: rq.ID(), TraceID: rq.Span.TraceID(), Route: r.Name, Name: rq.auditedName(r)}
	record.Principal, record.Credential = PrincipalAndCredential(rq.Ctx)
	record.Cluster, record.DryRun = clusterInAudit(rq, r, event), isDryRun(rq, r)
	if r.Resource == access.Kubernetes {
		record.Name = fmt.Sprintf("%s %.2000s", rq.Ctx.Method(), rq.KubernetesPath())
	}
	if addr := rq.Node.ClientAddr(rq.Ctx); addr.IsValid() {
		record.Address = addr.String()
	}
	return record
}

// AuditNameKey is the key under which a request keeps the name of what it changes.
type AuditNameKey struct{}

// SetAuditName sets the name of the changed object for the audit record. An empty name is ignored; by default the
// record has the name in the request's path.
func (rq Request) SetAuditName(name string) {
	if rq.Node.Audit != nil && name != "" {
		rq.Ctx.SetUserValue(AuditNameKey{}, name)
	}
}

// These are the keys under which a request keeps the values for audit.Record.Cluster and DryRun.
type (
	auditedCluster struct{}
	auditedDryRun  struct{}
)

// SetAuditCluster sets the cluster for the audit record. An empty name is ignored.
func (rq Request) SetAuditCluster(cluster string) {
	if rq.Node.Audit != nil && cluster != "" {
		rq.Ctx.SetUserValue(auditedCluster{}, cluster)
	}
}

// clusterInAudit returns the cluster for a request's audit record: the one that the handler set, or else the one in the
// path. It uses ?cluster= only for records that are written before any handler has run (audit.Intent and audit.Denied),
// because a handler may ignore that parameter and act on all clusters.
func clusterInAudit(rq Request, r *ServedRoute, event audit.Event) string {
	cluster, _ := rq.Ctx.UserValue(auditedCluster{}).(string)
	switch {
	case cluster != "":
	case strings.HasPrefix(r.Path, "/api/v1/clusters/{name}"):
		cluster, _ = rq.PathParam("name") // an invalid name is left out
	case (event == audit.Intent || event == audit.Denied) && !r.Has(PassesQuery):
		cluster, _ = rq.QueryName("cluster")
	}
	return cluster
}

// SetAuditDryRun tells the audit record whether the body asks for a dry run.
func SetAuditDryRun(rq Request, dryRun bool) { rq.Ctx.SetUserValue(auditedDryRun{}, dryRun) }

func isDryRun(rq Request, r *ServedRoute) bool {
	dryRun, _ := rq.Ctx.UserValue(auditedDryRun{}).(bool)
	if r.Has(TakesDryRun) {
		dryRun, _, _ = rq.QueryBool("dry_run") // the handler refuses an invalid value
	}
	return dryRun
}

// AuditDocumentsKey is the key under which a request keeps the values for audit.Record.Documents.
type AuditDocumentsKey struct{}

// noteStored adds the kinds and names of the documents that a command stores to the request's audit record. It is also
// called if the outcome of the command is unknown.
func (rq Request) noteStored(command storage.Command) {
	if rq.Node.Audit != nil {
		stored, _ := rq.Ctx.UserValue(AuditDocumentsKey{}).([]string)
		rq.Ctx.SetUserValue(AuditDocumentsKey{}, appendStored(stored, command))
	}
}

func appendStored(stored []string, command storage.Command) []string {
	switch c := command.(type) {
	case storage.PutPackage:
		return append(stored, "package/"+c.Name)
	case storage.PutVersion:
		return append(stored, "version/"+c.Package+"@"+c.Version)
	case storage.PutDeployment, storage.TakeOver:
		return append(stored, "deployment/"+DocumentNameOf(c))
	case storage.PutCluster:
		return append(stored, "cluster/"+c.Name)
	case storage.UpdateRuntimeState:
		return append(stored, "runtime-state/"+c.Key)
	case storage.Together:
		for _, part := range c.Commands {
			stored = appendStored(stored, part)
		}
	}
	return stored
}

// AuditObjectCountKey is the key under which a request keeps how many objects it has sent or written.
type AuditObjectCountKey struct{}

// SetAuditObjectCount sets the number of objects for the audit record.
func (rq Request) SetAuditObjectCount(count int) { rq.Ctx.SetUserValue(AuditObjectCountKey{}, count) }

// auditedName returns the name of the object that a request changed, or else the name in its path.
func (rq Request) auditedName(r *ServedRoute) string {
	if name, ok := rq.Ctx.UserValue(AuditNameKey{}).(string); ok {
		return name
	}
	_, parameter, ok := bytes.Cut([]byte(r.Path), []byte("{"))
	if !ok {
		return ""
	}
	parameter, _, _ = bytes.Cut(parameter, []byte("}"))
	name, err := rq.PathParam(string(parameter))
	if err != nil {
		return "" // not a valid name
	}
	return name
}

// DocumentNameOf returns the name of the document that a client's command changes.
func DocumentNameOf(command storage.Command) string {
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
	case storage.PutSite:
		return c.Cluster
	case storage.PutObjectRestore:
		return c.Deployment + "/" + c.Cluster
	case storage.DeleteCluster:
		return c.Name
	case storage.UpdateRuntimeState:
		return c.Key
	case storage.PutScript:
		return c.Package
	case storage.PutVersion:
		return c.Package
	case storage.PutAccess:
		if len(c.Records) > 0 {
			return nameOfAccess(c.Records[0])
		}
	case storage.Together:
		if len(c.Commands) > 0 {
			return DocumentNameOf(c.Commands[0])
		}
	}
	return ""
}

// nameOfAccess returns the name of an access record for the audit log: the id of a token, the name of a project, or the
// content of a grant.
func nameOfAccess(r storage.AccessRecord) string {
	if storage.IsGrantRecord(r.Key) {
		if g, err := model.ParseGrant(r.Document); err == nil {
			return FormatGrant(g)
		}
	}
	_, name, _ := strings.Cut(r.Key, "/")
	return name
}

// FormatGrant formats a grant as the arguments of `oprc-pm access grant`. The audit log shows this text instead of the
// grant's id, which would mean nothing to a reader once the grant is deleted.
func FormatGrant(g model.Grant) string { return string(g.Role) + " " + g.Subject() + " " + g.Project }
