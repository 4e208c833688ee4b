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

// postOnce posts a small JSON body and decodes the response. The request is not retried once it may have arrived.
func postOnce[T any](ctx context.Context, c *Client, body any, path ...string) (T, error) {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			var none T
			return none, fmt.Errorf("encode the request: %w", err)
		}
	}
	return get[T](ctx, c, nonRetryable(text, path...), nil)
}

// Grants has the calls that assign roles to principals and groups.
type Grants struct{ c *Client }

// Grant is a role assigned to a principal or a group.
type Grant struct {
	// ID identifies the grant for Delete.
	ID string `json:"id"`
	model.Grant
}

// List returns the grants.
func (s Grants) List(ctx context.Context, opts ...Option) iter.Seq2[Grant, error] {
	return listUnpaged[Grant](ctx, s.c, read(nil, "access", "grants"), opts)
}

// Create grants a role to a principal or a group, in one project or, if none is given, in all. An
// existing grant is kept.
func (s Grants) Create(ctx context.Context, g model.Grant) (Grant, error) {
	return postOnce[Grant](ctx, s.c, struct {
		Principal string     `json:"principal,omitempty"`
		Group     string     `json:"group,omitempty"`
		Role      model.Role `json:"role"`
		Project   string     `json:"project,omitempty"`
	}{g.Principal, g.Group, g.Role, g.Project}, "access", "grants")
}

// Delete revokes a grant.
func (s Grants) Delete(ctx context.Context, id string) (Grant, error) {
	return get[Grant](ctx, s.c, write(http.MethodDelete, 0, nil, "access", "grants", id), nil)
}

// Tokens has the calls for tokens, which programs use to authenticate.
type Tokens struct{ c *Client }

// Token describes a token.
type Token = model.TokenInfo

// NewToken describes a token to create.
type NewToken struct {
	// Name is a human-readable name.
	Name string
	// Role is the token's role in Project, or in all projects if Project is empty. An empty Role
	// grants nothing yet.
	Role    model.Role
	Project string
	// TTL is how long the token is valid; 0 means 90 days.
	TTL time.Duration
	// First makes Create succeed only if no access rights exist yet, as when the first token of a new control plane is
	// created.
	First bool
}

// List returns the tokens.
func (s Tokens) List(ctx context.Context, opts ...Option) iter.Seq2[Token, error] {
	return listUnpaged[Token](ctx, s.c, read(nil, "access", "tokens"), opts)
}

// Create creates a token.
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
	return postOnce[Token](ctx, s.c, body, "access", "tokens")
}

// Rotate gives a token a new secret. The previous secret stays valid for one more day.
func (s Tokens) Rotate(ctx context.Context, id string) (Token, error) {
	return postOnce[Token](ctx, s.c, nil, "access", "tokens", id, "rotate")
}

// Revoke deletes a token and all its roles.
func (s Tokens) Revoke(ctx context.Context, id string) (Token, error) {
	return get[Token](ctx, s.c, write(http.MethodDelete, 0, nil, "access", "tokens", id), nil)
}
