package web

import "github.com/oprc/oprc-pm/internal/auth/access"

// Handler handles one request. A returned error becomes the response (see WriteError).
type Handler func(rq Request) error

// Route is one operation of the API.
type Route struct {
	Method string
	Path   string
	// Name is the operation id of the OpenAPI description and the value of the
	// metric label route.
	Name   string
	Handle Handler
	// Resource, Verb and Scope decide who may call the route (internal/auth/access).
	Resource access.Resource
	Verb     access.Verb
	Scope    access.Scope
	Traits   Trait
}

// Trait is a set of flags that make the middleware treat a route specially.
type Trait uint8

const (
	// ForTenants lets callers use the route if they have rights in only some projects. All other
	// routes require a role for all projects, even those that would reveal nothing.
	ForTenants Trait = 1 << iota
	// SingleRead marks a route whose handler reads the store exactly once, and responds with what it has read. The
	// caller's rights are checked as part of that read, so the middleware need not look them up beforehand.
	SingleRead
	// HealthCheck marks a route that is never refused because of load. It is neither traced nor
	// audited as a read.
	HealthCheck
	// AuditBackup marks a route, for the audit log, as one that saves or restores the whole state, or uses the backups
	// of objects.
	AuditBackup
	// AuditLogin marks a route, for the audit log, as one that signs a user in or out.
	AuditLogin
	// Relayed marks a route whose work is done by another process, such as a CRM, or the platform's gateway or
	// compiler. Its requests are left out of the latency statistics that the node keeps for the last hour.
	Relayed
	// TakesDryRun marks a write that changes nothing with ?dry_run=true.
	TakesDryRun
	// PassesQuery marks a write that forwards its query string to another service, or ignores it. A write that has
	// neither PassesQuery nor TakesDryRun refuses a request for a dry run.
	PassesQuery
)

// Has reports whether the route has one of the traits.
func (r *Route) Has(t Trait) bool { return r.Traits&t != 0 }

// ServedRoute is a route with its metrics.
type ServedRoute struct {
	Route
	Metrics *RouteMetrics
	// Operation is the method and path; it is the name of the route's spans.
	Operation string
}

// NewServedRoute joins a route with its metrics.
func NewServedRoute(rt Route, m *RouteMetrics) *ServedRoute {
	return &ServedRoute{Route: rt, Metrics: m, Operation: rt.Method + " " + rt.Path}
}
