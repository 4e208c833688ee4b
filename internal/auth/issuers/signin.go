package issuers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
)

// scopeOpenID asks an issuer to identify the user.
const scopeOpenID = "openid"

// LoginOptions lists the issuers at which users can sign in, sorted by name, with the client settings for `oprc-pm
// login`.
func (s *Set) LoginOptions() []model.SignInIssuer {
	doors := []model.SignInIssuer{}
	for _, i := range s.byURL {
		if i.cfg.ClientID != "" {
			doors = append(doors, i.loginOption(cmp.Or(i.cfg.CLIClientID, i.cfg.ClientID), i.cfg.CLIClientSecret.Reveal()))
		}
	}
	slices.SortFunc(doors, func(a, b model.SignInIssuer) int { return strings.Compare(a.Name, b.Name) })
	return doors
}

func (i *issuer) loginOption(client, secret string) model.SignInIssuer {
	return model.SignInIssuer{
		Name: i.name, URL: i.cfg.URL, ClientID: client, ClientSecret: secret,
		Scopes: append([]string{scopeOpenID}, i.cfg.Scopes...), GroupsClaim: i.cfg.GroupsClaim,
	}
}

// SignedInUser is a user who signed in.
type SignedInUser struct {
	identity.ExternalUser
	// GroupsWarning tells the user why the groups are unknown. It is empty if they are known.
	GroupsWarning string
}

// SignIn identifies the user who signed in, and that user's groups.
func (s *Set) SignIn(ctx context.Context, tokens Tokens) (SignedInUser, error) {
	i, err := s.issuerOf(tokens.ID)
	if err != nil {
		return SignedInUser{}, err
	}
	if i.cfg.ClientID == "" {
		return SignedInUser{}, untrustedTokenError("sign-in at %s is not enabled: it has no client_id in auth.issuers", i.name)
	}
	clients := []string{i.cfg.ClientID}
	if i.cfg.CLIClientID != "" {
		clients = append(clients, i.cfg.CLIClientID)
	}
	known, token, err := i.verify(ctx, tokens.ID, clients, s.now())
	if err != nil {
		return SignedInUser{}, err
	}
	// Check the authorized party (azp), because a token that another OAuth client requested may also list us as an
	// audience.
	var party string
	if claim := token.claims["azp"]; len(claim) > 0 && (json.Unmarshal(claim, &party) != nil || !slices.Contains(clients, party)) {
		return SignedInUser{}, untrustedTokenError("it was issued to another client (azp)")
	}
	person := SignedInUser{ExternalUser: known}
	if i.cfg.GroupsClaim != "" && !has(token.claims, i.cfg.GroupsClaim) {
		// If the groups cannot be found, the sign-in continues with a warning, because the roles that were granted to
		// the user directly still apply.
		if person.Groups, err = i.groupsFromUserInfo(ctx, token, tokens.Access); err != nil {
			person.GroupsWarning = fmt.Sprintf("%s did not name your groups, so their roles don't apply: %v", i.name, err)
		}
	}
	return person, nil
}

// Flow returns the sign-in flow for the named issuer. It uses the OAuth client of the nodes (client_id), not that of
// the command line (cli_client_id).
func (s *Set) Flow(ctx context.Context, name string) (*Flow, error) {
	for _, i := range s.byURL {
		if i.name != name || i.cfg.ClientID == "" {
			continue
		}
		client, err := i.endpoint.client()
		if err != nil {
			return nil, err
		}
		return NewFlow(ctx, i.loginOption(i.cfg.ClientID, i.cfg.ClientSecret.Reveal()), client)
	}
	return nil, model.Errorf(model.CodeNotFound, "sign-in at %q is not enabled: it has no client_id in auth.issuers", name)
}
