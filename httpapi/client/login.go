package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/oprc/oprc-pm/model"
)

// Session is whom the control plane takes the caller for.
type Session struct {
	// Principal is empty where nobody is asked who he is.
	Principal string     `json:"principal"`
	Role      model.Role `json:"role"`
	// SignedIn: a browser's cookie says who he is.
	SignedIn bool `json:"signed_in"`
	// Projects that he has roles in, where he has none for all: he is shown nothing else.
	Projects []string `json:"projects"`
	// Needs are the roles that changes take, by what is changed, where the caller lacks them.
	Needs map[string]model.Role `json:"needs"`
}

// Session tells whom the control plane takes the caller for.
func (c *Client) Session(ctx context.Context) (Session, error) {
	k := read(nil, "session")
	return get[Session](ctx, c, k, nil)
}

// Issuer is where people sign in.
type Issuer struct {
	Name string `json:"name"`
	URL  string `json:"url"`
	// ClientID and Scopes are what a program asks it with.
	ClientID string   `json:"client_id"`
	Scopes   []string `json:"scopes"`
	// ClientSecret is for issuers that want one from desktop programs.
	ClientSecret string `json:"client_secret"`
	// GroupsClaim names a person's groups.
	GroupsClaim string `json:"groups_claim"`
	// Refusal says why a sign-in would be refused now.
	Refusal string `json:"refusal"`
}

// Issuers reads where people sign in.
func (c *Client) Issuers(ctx context.Context) iter.Seq2[Issuer, error] {
	k := read(nil, "login")
	return whole[Issuer](ctx, c, k, nil)
}

// Login gives a token for what an issuer says of somebody.
func (c *Client) Login(ctx context.Context, idToken string) (Token, error) {
	return ordered[Token](ctx, c, map[string]string{"id_token": idToken}, "login")
}

// Logout ends the caller's token, if Login gave it.
func (c *Client) Logout(ctx context.Context) error {
	_, err := c.do(ctx, write(http.MethodDelete, 0, nil, "login"), nil)
	return err
}
