package agent

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// This file handles the rotation of the agent's token. The control plane sends a new token to the agent's Kubernetes
// Secret, through the tunnel that the agent has opened with the old token. If the new token is wrong, the agent falls
// back to the old one, so that the site is not locked out for good.

// tokenInterval is the time between two reads of the token's file.
const tokenInterval = 2 * time.Second

// givenToken returns the token that the agent's Secret has now.
func (a *agent) givenToken() string {
	if a.ReadToken != nil {
		if token, err := a.ReadToken(); err == nil {
			return token
		}
	}
	return a.Token
}

// workingToken returns the last token that a node has accepted, even if that was before the agent restarted. If there
// is none, it returns the configured token.
func (a *agent) workingToken() string {
	if token := a.accepted.Load(); token != nil {
		return *token
	}
	return cmp.Or(LastToken(a.Dir), a.Token)
}

const lastTokenFile = "last-token"

// LastToken returns the last working token that an agent has saved in dir, or "".
func LastToken(dir string) string {
	kept, _ := os.ReadFile(filepath.Join(dir, lastTokenFile)) // a new agent has none
	return string(kept)
}

// withFallback dials with the token from the agent's Secret. If the node rejects that token, it dials again with the
// last token that worked.
func (a *agent) withFallback(dial func(token string) (*tunnel.Socket, error)) (*tunnel.Socket, string, error) {
	token := a.givenToken()
	conn, err := dial(token)
	if former := a.workingToken(); model.CodeOf(err) == model.CodeUnauthenticated && former != token {
		a.Logger.Warn("the control plane refuses the token in the Secret, so the agent tries its former one", "err", err)
		token = former
		conn, err = dial(token)
	}
	return conn, token, err
}

// keepToken saves a token that has opened a tunnel, in memory and on disk, as the fallback.
func (a *agent) keepToken(token string) {
	if former := a.accepted.Swap(&token); former != nil && *former == token {
		return
	}
	if err := namedfile.Write(filepath.Join(a.Dir, lastTokenFile), 0o600, namedfile.Bytes([]byte(token))); err != nil {
		a.Logger.Warn("cannot keep the token as a fallback", "err", err)
	}
}

// followToken watches the agent's Secret, and calls reconnect as soon as the Secret holds something other than token.
// Reconnecting at once matters, because the old token stays valid until the agent has connected with the new one.
// followToken returns after that call, or when ctx ends.
func (a *agent) followToken(ctx context.Context, token string, reconnect func()) {
	for a.ReadToken != nil && wait.For(ctx, tokenInterval) {
		if a.givenToken() != token {
			a.Logger.Info("the token has changed")
			reconnect()
			return
		}
	}
}
