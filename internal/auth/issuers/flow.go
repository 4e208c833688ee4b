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
	// Access is the OAuth access token. With it, a node can ask the issuer's UserInfo endpoint for groups that the ID
	// token lacks.
	Access string `json:"access_token,omitempty"`
}

// Flow signs users in at an issuer.
type Flow struct {
	oauth       oauth2.Config
	client      *http.Client
	groupsClaim string
}

// LoginAttempt is the state of one authorization code flow. The program that starts the flow keeps it, and uses it to
// check that the issuer's response belongs to its own request.
type LoginAttempt struct {
	// Redirect is where the issuer sends the browser afterwards.
	Redirect string `json:"redirect"`
	State    string `json:"state"`
	Nonce    string `json:"nonce"`
	// Verifier is the PKCE code verifier. Without it, nobody else can redeem the authorization code in the issuer's
	// response.
	Verifier string `json:"verifier"`
}

// NewLoginAttempt returns an attempt with a random state, nonce and PKCE verifier.
func NewLoginAttempt(redirect string) LoginAttempt {
	return LoginAttempt{Redirect: redirect, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
}

// NewFlow returns the sign-in flow for the issuer and the OAuth client that door describes. It fetches the endpoints
// from the issuer's discovery document.
func NewFlow(ctx context.Context, door model.SignInIssuer, client *http.Client) (*Flow, error) {
	a, err := fetchDiscoveryDocument(ctx, client, door.URL)
	if err != nil {
		return nil, err
	}
	// Choose explicitly how the client secret is sent. The oauth2 library would try both ways, and its first try would
	// use up the single-use authorization code.
	style := oauth2.AuthStyleInParams
	if door.ClientSecret != "" && (a.AuthMethods == nil || slices.Contains(a.AuthMethods, "client_secret_basic")) {
		style = oauth2.AuthStyleInHeader
	}
	return &Flow{client: client, groupsClaim: door.GroupsClaim, oauth: oauth2.Config{
		ClientID: door.ClientID, ClientSecret: door.ClientSecret, Scopes: door.Scopes,
		Endpoint: oauth2.Endpoint{AuthURL: a.AuthURL, TokenURL: a.TokenURL, DeviceAuthURL: a.DeviceURL, AuthStyle: style},
	}}, nil
}

// AuthCodeURL returns the issuer's URL that the browser opens to begin the sign-in.
func (f *Flow) AuthCodeURL(a LoginAttempt) string {
	config := f.oauth
	config.RedirectURL = a.Redirect
	return config.AuthCodeURL(a.State, oauth2.S256ChallengeOption(a.Verifier), oauth2.SetAuthURLParam("nonce", a.Nonce))
}

// ExchangeCode exchanges the code from the issuer's redirect for the token that identifies the user. It
// does not verify that token.
func (f *Flow) ExchangeCode(ctx context.Context, a LoginAttempt, state, code string) (Tokens, error) {
	if subtle.ConstantTimeCompare([]byte(state), []byte(a.State)) != 1 || a.State == "" {
		return Tokens{}, untrustedTokenError("the response belongs to a different sign-in")
	}
	config := f.oauth
	config.RedirectURL = a.Redirect
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, f.client), issuerTimeout)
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
		return untrustedTokenError("the issuer says %s: %s", shortened(refused.ErrorCode), shortened(refused.ErrorDescription))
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
		return Tokens{}, untrustedTokenError("it is not for this login")
	}
	if f.groupsClaim == "" || has(claims, f.groupsClaim) {
		return Tokens{ID: token}, nil
	}
	return Tokens{ID: token, Access: answer.AccessToken}, nil
}
