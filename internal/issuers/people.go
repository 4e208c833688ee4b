package issuers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/identity"
	"github.com/oprc/oprc-pm/model"
)

// scopeOpenID asks an issuer to say who signed in.
const scopeOpenID = "openid"

// Doors lists where people can sign in, by name.
func (s *Set) Doors() []Door {
	doors := []Door{}
	for _, i := range s.byURL {
		if i.cfg.ClientID != "" {
			doors = append(doors, i.door(cmp.Or(i.cfg.CLIClientID, i.cfg.ClientID), i.cfg.CLIClientSecret.Reveal()))
		}
	}
	slices.SortFunc(doors, func(a, b Door) int { return strings.Compare(a.Name, b.Name) })
	return doors
}

func (i *issuer) door(client, secret string) Door {
	return Door{
		Name: i.name, URL: i.cfg.URL, ClientID: client, ClientSecret: secret,
		Scopes: append([]string{scopeOpenID}, i.cfg.Scopes...), GroupsClaim: i.cfg.GroupsClaim,
	}
}

// Person is somebody who signed in.
type Person struct {
	identity.Known
	// NoGroups tells the person why the groups are unknown; "": they are known.
	NoGroups string
}

// SignIn finds out who signed in, and in which groups that person is.
func (s *Set) SignIn(ctx context.Context, tokens Tokens) (Person, error) {
	i, err := s.issuerOf(tokens.ID)
	if err != nil {
		return Person{}, err
	}
	if i.cfg.ClientID == "" {
		return Person{}, distrusted("nobody signs in at %s: auth.issuers names no client_id there", i.name)
	}
	clients := []string{i.cfg.ClientID}
	if i.cfg.CLIClientID != "" {
		clients = append(clients, i.cfg.CLIClientID)
	}
	known, token, err := i.verify(ctx, tokens.ID, clients, s.now())
	if err != nil {
		return Person{}, err
	}
	// One that somebody else asked for may name us as well.
	var party string
	if claim := token.claims["azp"]; len(claim) > 0 && (json.Unmarshal(claim, &party) != nil || !slices.Contains(clients, party)) {
		return Person{}, distrusted("another client asked for it (azp)")
	}
	person := Person{Known: known}
	if i.cfg.GroupsClaim != "" && !has(token.claims, i.cfg.GroupsClaim) {
		// Roles of the person's own hold without groups, so the sign-in goes on.
		if person.Groups, err = i.groupsBeside(ctx, token, tokens.Access); err != nil {
			person.NoGroups = fmt.Sprintf("%s did not name your groups, so their roles don't apply: %v", i.name, err)
		}
	}
	return person, nil
}

// Flow signs people in at the issuer of a name, as the client that nodes are.
func (s *Set) Flow(ctx context.Context, name string) (*Flow, error) {
	for _, i := range s.byURL {
		if i.name != name || i.cfg.ClientID == "" {
			continue
		}
		client, err := i.site.client()
		if err != nil {
			return nil, err
		}
		return NewFlow(ctx, i.door(i.cfg.ClientID, i.cfg.ClientSecret.Reveal()), client)
	}
	return nil, model.Errorf(model.CodeNotFound, "nobody signs in at %q: auth.issuers names no client_id there", name)
}
