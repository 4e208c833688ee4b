package testissuer

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// Behavior configures the provider's responses, to imitate the ways in which real OpenID providers differ.
type Behavior struct {
	// Subject is the subject claim of the user. If empty, DefaultSubject is used.
	Subject string
	// IDToken and UserInfo are additional claims for the ID token and for UserInfo, as JSON
	// objects.
	IDToken, UserInfo string
	// ClientSecret, if set, makes the token endpoint require this secret, although the OAuth client is a public one,
	// which normally has no secret.
	ClientSecret string
	// FailureStatuses are the HTTP statuses of the token endpoint's next responses; 0 closes the connection.
	FailureStatuses []int
}

// SetBehavior changes how the provider responds from now on.
func (p *Provider) SetBehavior(a Behavior) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers = a
}

// refuses fails a request to the token endpoint if the Behavior calls for that, and reports whether it did.
func (p *Provider) refuses(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path != "/oauth/token" {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if failures := p.answers.FailureStatuses; len(failures) > 0 {
		p.answers.FailureStatuses = failures[1:]
		if failures[0] == 0 {
			panic(http.ErrAbortHandler)
		}
		http.Error(w, "busy", failures[0])
		return true
	}
	if _, secret, _ := r.BasicAuth(); p.answers.ClientSecret != "" && cmp.Or(secret, r.FormValue("client_secret")) != p.answers.ClientSecret {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"error":"invalid_request","error_description":"client_secret is missing."}`) // the test checks what arrived
		return true
	}
	return false
}

// SetUserinfoFromRequest fills the ID token.
func (s *providerStore) SetUserinfoFromRequest(_ context.Context, info *oidc.UserInfo, _ op.IDTokenRequest, _ []string) error {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	return s.p.answers.fill(info, s.p.answers.IDToken)
}

// SetUserinfoFromToken fills the UserInfo response, once the access token has been validated.
func (s *providerStore) SetUserinfoFromToken(_ context.Context, info *oidc.UserInfo, _, _, _ string) error {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	return s.p.answers.fill(info, s.p.answers.UserInfo)
}

func (a Behavior) fill(info *oidc.UserInfo, claims string) error {
	info.Subject = cmp.Or(a.Subject, DefaultSubject)
	return json.Unmarshal([]byte(cmp.Or(claims, "{}")), info)
}
