package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// The steps from open to closed, as docs/operations.md gives them.
var steps = [][]string{
	{"auth.mode=off", "tls.source=none"},
	{"auth.mode=off", "config.cluster.security=accept"},
	{"auth.mode=observe", "config.cluster.security=send"},
	{"auth.mode=enforce"},
}

// openInstallation creates the open installation that the steps start from.
func openInstallation(ctx context.Context, t *test) error {
	t.clients.become("", "")
	return errors.Join(t.prepare(ctx), t.apply(ctx, steps[0]...), t.healthy(ctx, 3))
}

// secure secures the installation while clients keep writing, and then opens it again. The clients
// switch to tokens and encryption, and back, at steps where both ways work.
func secure(ctx context.Context, t *test) error {
	for _, step := range steps[1:3] {
		if err := t.change(ctx, step...); err != nil {
			return err
		}
	}
	if err := errors.Join(t.admit(ctx), t.change(ctx, steps[3]...)); err != nil {
		return err
	}
	if err := t.closed(ctx); err != nil {
		return err
	}
	if err := t.change(ctx, steps[2]...); err != nil {
		return err
	}
	t.clients.become("", "")
	return errors.Join(t.change(ctx, steps[1]...), t.change(ctx, steps[0]...))
}

// closed checks that both ports refuse a caller without credentials.
func (t *test) closed(ctx context.Context) error {
	stranger := newClient()
	defer stranger.http.CloseIdleConnections()
	authority, err := t.authority(ctx)
	if err != nil {
		return err
	}
	endpoints := t.clients.ready()
	if len(endpoints) == 0 {
		return errors.New("no node is ready")
	}
	if got := stranger.once(ctx, http.MethodGet, "anything", endpoints[0]); !strings.Contains(got, "refused") {
		return fmt.Errorf("a stranger reaches the port for plain HTTP: %q", got)
	}
	stranger.become("oprc_nobody_knows_this", authority)
	if got := stranger.once(ctx, http.MethodGet, "anything", endpoints[0]); !strings.HasPrefix(got, "401") {
		return fmt.Errorf("a stranger got %q, want 401", got)
	}
	return nil
}
