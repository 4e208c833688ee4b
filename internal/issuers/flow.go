package issuers

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/oauth2"
)

// Door is where people sign in at an issuer, as nodes tell it to everybody.
type Door struct {
	// Name is that of the issuer.
	Name string `json:"name"`
	URL  string `json:"url"`
	// ClientID is as whom `oprc-pm login` asks there.
	ClientID string `json:"client_id"`
	// ClientSecret is for issuers that want one from programs that can't keep it (RFC 8252 8.5).
	ClientSecret string   `json:"client_secret,omitempty"`
	Scopes       []string `json:"scopes"`
	// GroupsClaim names the groups. If the ID token lacks it, the node wants the access token.
	GroupsClaim string `json:"groups_claim,omitempty"`
	// Refusal says why the node would refuse a sign-in now.
	Refusal string `json:"refusal,omitempty"`
}

// Tokens are what an issuer gives for a sign-in.
type Tokens struct {
	ID string `json:"id_token"`
	// Access lets a node ask UserInfo for groups that the ID token lacks.
	Access string `json:"access_token,omitempty"`
}

// Flow signs people in at an issuer.
type Flow struct {
	oauth       oauth2.Config
	client      *http.Client
	groupsClaim string
}

// Attempt is one way to an issuer and back. Who begins it keeps it, and knows by it that the
// answer is to his own question.
type Attempt struct {
	// Redirect is where the issuer sends the browser then.
	Redirect string `json:"redirect"`
	State    string `json:"state"`
	Nonce    string `json:"nonce"`
	// Verifier makes the issuer's answer worthless for others (PKCE).
	Verifier string `json:"verifier"`
}

// NewAttempt begins one.
func NewAttempt(redirect string) Attempt {
	return Attempt{Redirect: redirect, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
}

// NewFlow asks the issuer behind a door how people sign in there.
func NewFlow(ctx context.Context, door Door, client *http.Client) (*Flow, error) {
	a, err := announced(ctx, client, door.URL)
	if err != nil {
		return nil, err
	}
	// Trying how a secret is wanted would use up the code that is shown with it.
	style := oauth2.AuthStyleInParams
	if door.ClientSecret != "" && (a.AuthMethods == nil || slices.Contains(a.AuthMethods, "client_secret_basic")) {
		style = oauth2.AuthStyleInHeader
	}
	return &Flow{client: client, groupsClaim: door.GroupsClaim, oauth: oauth2.Config{
		ClientID: door.ClientID, ClientSecret: door.ClientSecret, Scopes: door.Scopes,
		Endpoint: oauth2.Endpoint{AuthURL: a.AuthURL, TokenURL: a.TokenURL, DeviceAuthURL: a.DeviceURL, AuthStyle: style},
	}}, nil
}

// URL is where a browser goes first.
func (f *Flow) URL(a Attempt) string {
	config := f.oauth
	config.RedirectURL = a.Redirect
	return config.AuthCodeURL(a.State, oauth2.S256ChallengeOption(a.Verifier), oauth2.SetAuthURLParam("nonce", a.Nonce))
}

// Finish takes what the issuer sent the browser back with, and gets the token that says who
// signed in. Nobody has verified that yet.
func (f *Flow) Finish(ctx context.Context, a Attempt, state, code string) (Tokens, error) {
	if subtle.ConstantTimeCompare([]byte(state), []byte(a.State)) != 1 || a.State == "" {
		return Tokens{}, distrusted("the answer is to another question than was asked")
	}
	config := f.oauth
	config.RedirectURL = a.Redirect
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, f.client), siteTimeout)
	defer cancel()
	answer, err := config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if err != nil {
		return Tokens{}, exchangeError(err)
	}
	return f.tokensOf(answer, a.Nonce)
}

// exchangeError tells what an issuer refused, without the answer that it did so in.
func exchangeError(err error) error {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refused.ErrorCode != "" {
		return distrusted("the issuer says %s: %s", shortened(refused.ErrorCode), shortened(refused.ErrorDescription))
	} else if ok {
		return fmt.Errorf("ask the issuer: it answered %s", refused.Response.Status)
	}
	return fmt.Errorf("ask the issuer: %w", err)
}

// tokensOf takes the tokens that a node needs out of an answer. With a nonce it must be
// for the question that had it.
func (f *Flow) tokensOf(answer *oauth2.Token, nonce string) (Tokens, error) {
	token, _ := answer.Extra("id_token").(string)
	if token == "" {
		return Tokens{}, errors.New("the issuer does not say who signed in: it must know the scope openid")
	}
	var claims map[string]json.RawMessage
	err := json.Unmarshal(payloadOf(token), &claims)
	var said string
	if err != nil || nonce != "" && (json.Unmarshal(claims["nonce"], &said) != nil || said != nonce) {
		return Tokens{}, distrusted("it is not for this login")
	}
	if f.groupsClaim == "" || has(claims, f.groupsClaim) {
		return Tokens{ID: token}, nil
	}
	return Tokens{ID: token, Access: answer.AccessToken}, nil
}
