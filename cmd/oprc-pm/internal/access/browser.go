package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"runtime"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/issuers"
)

const (
	// loginPatience is how long the user has to sign in.
	loginPatience = 10 * time.Minute
	// callbackPath is where the issuer sends the browser back to.
	callbackPath = "/callback"
)

// browserLogin signs in through the browser. The issuer redirects it back to a port on this
// machine.
func (p commands) browserLogin(ctx context.Context, flow *issuers.Flow) (tokens issuers.Tokens, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, loginPatience, errors.New("the sign-in timed out"))
	defer cancel()
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return tokens, fmt.Errorf("wait for the browser: %w", err)
	}
	attempt := issuers.NewLoginAttempt("http://" + listener.Addr().String() + callbackPath)
	type result struct {
		tokens issuers.Tokens
		err    error
	}
	results := make(chan result, 1)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		// Any other request is not the issuer's callback.
		if r.URL.Path != callbackPath || query.Get("state") != attempt.State {
			http.NotFound(w, r)
			return
		}
		if r.Method != http.MethodGet {
			w.WriteHeader(http.StatusNoContent) // browsers send an OPTIONS preflight before they call loopback
			return
		}
		var got result
		if refused := query.Get("error"); refused != "" {
			got.err = fmt.Errorf("the issuer says %.100q: %.300s", refused, query.Get("error_description"))
		} else {
			got.tokens, got.err = flow.ExchangeCode(r.Context(), attempt, query.Get("state"), query.Get("code"))
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		text := "You are signed in. You can close this page."
		if got.err != nil {
			text = "You are not signed in; the terminal says why."
		}
		_, _ = fmt.Fprintln(w, text) // the terminal shows it too
		select {
		case results <- got:
		default: // the page was loaded again
		}
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() {
		// Let the browser receive its response first.
		rest, done := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer done()
		_ = server.Shutdown(rest)
		_ = server.Close()
		if ended := <-served; err == nil && !errors.Is(ended, http.ErrServerClosed) {
			err = fmt.Errorf("wait for the browser: %w", ended)
		}
	}()
	address := flow.AuthCodeURL(attempt)
	p.Errorf("Sign in at\n  %s\n", address)
	p.openBrowser(ctx, address)
	select {
	case got := <-results:
		return got.tokens, got.err
	case <-ctx.Done():
		return tokens, context.Cause(ctx)
	}
}

// openBrowser opens a page in the user's browser. A missing browser is not an error, because the
// terminal shows the address.
func (p commands) openBrowser(ctx context.Context, address string) {
	command := []string{p.Getenv("BROWSER")}
	switch {
	case command[0] != "":
	case runtime.GOOS == "darwin":
		command = []string{"open"}
	case runtime.GOOS == "windows":
		command = []string{"rundll32", "url.dll,FileProtocolHandler"}
	case p.Getenv("DISPLAY") != "" || p.Getenv("WAYLAND_DISPLAY") != "":
		command = []string{"xdg-open"}
	default:
		return
	}
	browser := exec.CommandContext(context.WithoutCancel(ctx), command[0], append(command[1:], address)...) //nolint:gosec // the user's own
	if browser.Start() == nil {
		go func() { _ = browser.Wait() }() // it may stay open for days
	}
}
