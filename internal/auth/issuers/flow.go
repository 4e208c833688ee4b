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

	"github.com/oprc/oprc-pm/model"
)

// Tokens are the tokens that an issuer returns for a sign-in.
type Tokens struct {
	ID string `json:"id_token"`
	// Access lets a node ask UserInfo for groups that the ID token lacks.
	Access string `json:"access_token,omitempty"`
}

// Flow signs users in at an issuer.
type Flow struct {
	oauth       oauth2.Config
	client      *http.Client
	groupsClaim string
}

// Attempt is one round trip to an issuer. The side that starts it keeps it, and uses it to check
// that the response belongs to its own request.
type Attempt struct {
	// Redirect is where the issuer sends the browser afterwards.
	Redirect string `json:"redirect"`
	State    string `json:"state"`
	Nonce    string `json:"nonce"`
	// Verifier makes the issuer's response useless to anyone else (PKCE).
	Verifier string `json:"verifier"`
}

// NewAttempt starts an attempt.
func NewAttempt(redirect string) Attempt {
	return Attempt{Redirect: redirect, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
}

// NewFlow fetches the sign-in endpoints of a door's issuer.
func NewFlow(ctx context.Context, door model.SignInIssuer, client *http.Client) (*Flow, error) {
	a, err := announced(ctx, client, door.URL)
	if err != nil {
		return nil, err
	}
	// Probing for the right way to send the secret would use up the code that is sent with it.
	style := oauth2.AuthStyleInParams
	if door.ClientSecret != "" && (a.AuthMethods == nil || slices.Contains(a.AuthMethods, "client_secret_basic")) {
		style = oauth2.AuthStyleInHeader
	}
	return &Flow{client: client, groupsClaim: door.GroupsClaim, oauth: oauth2.Config{
		ClientID: door.ClientID, ClientSecret: door.ClientSecret, Scopes: door.Scopes,
		Endpoint: oauth2.Endpoint{AuthURL: a.AuthURL, TokenURL: a.TokenURL, DeviceAuthURL: a.DeviceURL, AuthStyle: style},
	}}, nil
}

// URL returns the address that the browser opens first.
func (f *Flow) URL(a Attempt) string {
	config := f.oauth
	config.RedirectURL = a.Redirect
	return config.AuthCodeURL(a.State, oauth2.S256ChallengeOption(a.Verifier), oauth2.SetAuthURLParam("nonce", a.Nonce))
}

// Finish exchanges the code from the issuer's redirect for the token that identifies the user. It
// does not verify that token.
func (f *Flow) Finish(ctx context.Context, a Attempt, state, code string) (Tokens, error) {
	if subtle.ConstantTimeCompare([]byte(state), []byte(a.State)) != 1 || a.State == "" {
		return Tokens{}, distrusted("the response belongs to a different sign-in")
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

// exchangeError describes the issuer's refusal, without the response body.
func exchangeError(err error) error {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refused.ErrorCode != "" {
		return distrusted("the issuer says %s: %s", shortened(refused.ErrorCode), shortened(refused.ErrorDescription))
	} else if ok {
		return fmt.Errorf("ask the issuer: it answered %s", refused.Response.Status)
	}
	return fmt.Errorf("ask the issuer: %w", err)
}

// tokensOf extracts the tokens that a node needs from a response. If nonce is set, the ID token
// must carry it.
func (f *Flow) tokensOf(answer *oauth2.Token, nonce string) (Tokens, error) {
	token, _ := answer.Extra("id_token").(string)
	if token == "" {
		return Tokens{}, errors.New("the issuer did not identify the user: it must support the scope openid")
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
