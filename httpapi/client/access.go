package client

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// ordered makes a call with a small body that must not be made twice.
func ordered[T any](ctx context.Context, c *Client, body any, path ...string) (T, error) {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			var none T
			return none, fmt.Errorf("encode the request: %w", err)
		}
	}
	return get[T](ctx, c, order(text, path...), nil)
}

// Grants say who has which role.
type Grants struct{ c *Client }

// Grant is a role that somebody has.
type Grant struct {
	// ID names it for Delete.
	ID string `json:"id"`
	model.Grant
}

// List reads who has which role.
func (s Grants) List(ctx context.Context, opts ...Option) iter.Seq2[Grant, error] {
	return whole[Grant](ctx, s.c, read(nil, "access", "grants"), opts)
}

// Create gives a principal or a group a role, in a project or, without one, everywhere. Who has
// it already keeps it.
func (s Grants) Create(ctx context.Context, g model.Grant) (Grant, error) {
	return ordered[Grant](ctx, s.c, struct {
		Principal string     `json:"principal,omitempty"`
		Group     string     `json:"group,omitempty"`
		Role      model.Role `json:"role"`
		Project   string     `json:"project,omitempty"`
	}{g.Principal, g.Group, g.Role, g.Project}, "access", "grants")
}

// Delete takes a role from somebody.
func (s Grants) Delete(ctx context.Context, id string) (Grant, error) {
	return get[Grant](ctx, s.c, write(http.MethodDelete, 0, nil, "access", "grants", id), nil)
}

// Tokens are what programs show to say who they are.
type Tokens struct{ c *Client }

// Token is what is known of a token.
type Token struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Principal is how its bearer is called in grants.
	Principal string `json:"principal"`
	// Roles are those that hold everywhere, Projects those that hold in one.
	Roles    []model.Role          `json:"roles"`
	Projects map[string]model.Role `json:"projects"`
	// Project that it was made for: it gets no role elsewhere.
	Project   string    `json:"project"`
	ExpiresAt time.Time `json:"expires_at"`
	// Rotating: the secret before is still good, too.
	Rotating  bool                 `json:"rotating"`
	ManagedBy model.ClusterManager `json:"managed_by"`
	CreatedAt time.Time            `json:"created_at"`
	CreatedBy string               `json:"created_by"`
	// Secret is the token itself. Only who makes it is told.
	Secret string `json:"token"`
	// Warning says after Login why the person's groups are unknown.
	Warning string `json:"warning"`
}

// NewToken is what a token is to be.
type NewToken struct {
	// Name for people.
	Name string
	// Role that its bearer gets, in Project or, without one, everywhere; empty: none yet.
	Role    model.Role
	Project string
	// TTL is how long it is good; 0 means 90 days.
	TTL time.Duration
	// First: only if nothing says yet who may do what.
	First bool
}

// List reads which tokens there are.
func (s Tokens) List(ctx context.Context, opts ...Option) iter.Seq2[Token, error] {
	return whole[Token](ctx, s.c, read(nil, "access", "tokens"), opts)
}

// Create makes a token.
func (s Tokens) Create(ctx context.Context, t NewToken) (Token, error) {
	body := struct {
		Name    string     `json:"name,omitempty"`
		Role    model.Role `json:"role,omitempty"`
		Project string     `json:"project,omitempty"`
		TTL     string     `json:"ttl,omitempty"`
		First   bool       `json:"first,omitempty"`
	}{t.Name, t.Role, t.Project, "", t.First}
	if t.TTL != 0 {
		body.TTL = t.TTL.String()
	}
	return ordered[Token](ctx, s.c, body, "access", "tokens")
}

// Rotate gives a token another secret. The one before is good for a day more.
func (s Tokens) Rotate(ctx context.Context, id string) (Token, error) {
	return ordered[Token](ctx, s.c, nil, "access", "tokens", id, "rotate")
}

// Revoke ends a token, with all its roles.
func (s Tokens) Revoke(ctx context.Context, id string) (Token, error) {
	return get[Token](ctx, s.c, write(http.MethodDelete, 0, nil, "access", "tokens", id), nil)
}
