package web

import (
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
)

// Identity describes the caller of a request.
type Identity struct {
	// Principal is the caller's name, such as token:ID or local:UID. It is empty for an unknown
	// caller.
	Principal string
	// Credential is the id of the caller's credential. It is not secret.
	Credential string
	// Role is the caller's highest role that applies to all projects, or "".
	Role model.Role
}

// IdentityOf returns the caller of the request in ctx. It is valid from the request's authentication until the response
// is sent. With auth.mode off, only callers on the node's Unix socket are known.
func IdentityOf(ctx *fasthttp.RequestCtx) Identity {
	c := CallerOf(ctx)
	if c == nil {
		return Identity{}
	}
	return Identity{Principal: c.Principal, Credential: c.Credential, Role: c.Role}
}

// CallerKey is the key under which a request keeps its caller.
type CallerKey struct{}

// CallerOf returns the authenticated caller of a request, or nil.
func CallerOf(ctx *fasthttp.RequestCtx) *identity.Caller {
	c, _ := ctx.UserValue(CallerKey{}).(*identity.Caller)
	return c
}
