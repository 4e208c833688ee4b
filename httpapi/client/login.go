package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/oprc/oprc-pm/model"
)

// Session is the caller's identity, as the control plane sees it.
type Session struct {
	// Principal is empty if callers are not authenticated.
	Principal string     `json:"principal"`
	Role      model.Role `json:"role"`
	// SignedIn is true if a browser cookie identifies the caller.
	SignedIn bool `json:"signed_in"`
	// Projects lists the caller's projects, if the caller has no role for all projects. All other projects are hidden
	// from the caller.
	Projects []string `json:"projects"`
	// Needs lists the required role for each kind of change that the caller may not make.
	Needs map[string]model.Role `json:"needs"`
	// NeedsIn is Needs for each project in which the caller has a role of its own, and under "*" for any other project.
	NeedsIn map[string]map[string]model.Role `json:"needs_in"`
}

// Session returns the caller's identity, as the control plane sees it.
func (c *Client) Session(ctx context.Context) (Session, error) {
	k := read(nil, "session")
	return get[Session](ctx, c, k, nil)
}

// Issuer is an identity provider where users sign in.
type Issuer = model.SignInIssuer

// Issuers returns the issuers where users can sign in.
func (c *Client) Issuers(ctx context.Context) iter.Seq2[Issuer, error] {
	k := read(nil, "login")
	return listUnpaged[Issuer](ctx, c, k, nil)
}

// Login exchanges an issuer's ID token for a login token.
func (c *Client) Login(ctx context.Context, idToken string) (Token, error) {
	return postOnce[Token](ctx, c, map[string]string{"id_token": idToken}, "login")
}

// Logout revokes the caller's token, if it came from Login.
func (c *Client) Logout(ctx context.Context) error {
	_, err := c.do(ctx, write(http.MethodDelete, 0, nil, "login"), nil)
	return err
}
