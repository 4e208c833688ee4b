package webhooks

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// maxAnswer is how much of a response is read, so that its connection can be reused.
	maxAnswer = 64 << 10
	// idleConnection is how long a connection is kept for the next event.
	idleConnection = 90 * time.Second
)

// sender posts messages to one receiver, one at a time and therefore over one connection.
type sender struct {
	settings  config.Webhook
	secret    *secretfile.File
	transport *http.Transport
	client    http.Client
	clock     timing
	agent     string
}

// timing is the source of time.
type timing struct {
	now func() time.Time
	// pause waits for d. It returns false if ctx ends first.
	pause func(ctx context.Context, d time.Duration) bool
}

func newSender(name string, settings config.Webhook, clock timing, agent string, logger *slog.Logger) (*sender, error) {
	guard, err := newGuard(name, settings.Networks)
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{ControlContext: guard.control, Timeout: settings.Timeout}
	trust := secretfile.NewTLS(secretfile.TLSConfig{CAFile: settings.CAFile}, logger)
	s := &sender{settings: settings, secret: secretfile.New(settings.SecretFile), clock: clock, agent: agent}
	s.transport = &http.Transport{
		// Use no proxy, because a proxy would resolve the host name itself, and so bypass the dialer's check for
		// forbidden addresses. Limit idle connections per host, not in total: to enforce a total, net/http closes the
		// older connection, possibly before its response was handed over, and an accepted event would then count as
		// failed.
		Proxy: nil, DialContext: dialer.DialContext, MaxIdleConnsPerHost: 1, IdleConnTimeout: idleConnection,
		MaxResponseHeaderBytes: maxAnswer, DisableCompression: true,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialTLS(ctx, dialer, trust, network, address)
		},
	}
	s.client = http.Client{Transport: s.transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return s, nil
}

// dialTLS opens a TLS connection. It trusts the certificate authorities that the CA files contain at the time of the
// call.
func dialTLS(ctx context.Context, dialer *net.Dialer, trust *secretfile.TLS, network, address string) (net.Conn, error) {
	state, err := trust.State()
	if err != nil {
		return nil, err
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	// net/http may keep dialing after the request has ended, so the dial needs its own timeout.
	ctx, cancel := context.WithTimeout(ctx, dialer.Timeout)
	defer cancel()
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	settings := state.Config.Clone()
	settings.ServerName = host
	secure := tls.Client(conn, settings)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secure, nil
}

func (s *sender) close() { s.transport.CloseIdleConnections() }

// target returns the part of a webhook's URL that is safe to show.
func target(settings config.Webhook) string {
	u, err := url.Parse(settings.URL.Reveal())
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// failure is the reason why a message was not accepted.
type failure struct {
	error
	// after is how long the receiver asked us to wait.
	after time.Duration
	// refused is true if the receiver rejected the message itself, with a 4xx status other than 408 and 429.
	refused bool
}

// errLate cancels requests that take too long.
var errLate = errors.New("no answer in time")

// post sends a message, and returns nil if the receiver accepted it. Errors do not quote the URL,
// which may contain a token.
func (s *sender) post(ctx context.Context, m message) *failure {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends with ctx
		if s.clock.pause(ctx, s.settings.Timeout) {
			cancel(fmt.Errorf("%w (%v)", errLate, s.settings.Timeout))
		}
	}()
	now := s.clock.now()
	request, err := s.request(ctx, m, now)
	if err != nil {
		return &failure{error: err}
	}
	response, err := s.client.Do(request)
	if err != nil {
		return &failure{error: reason(ctx, err)}
	}
	// Only the status matters, so ignore the body and any read error.
	_, _ = io.CopyN(io.Discard, response.Body, maxAnswer)
	_ = response.Body.Close()
	switch code := response.StatusCode; {
	case code >= 200 && code < 300:
		return nil
	case code >= 300 && code < 400:
		return &failure{error: fmt.Errorf("it answers %d: a redirect is not followed; configure the address that it leads to", code)}
	case code == http.StatusGone:
		return &failure{error: errors.New("it answers 410 Gone, and is left alone for a day: change its url, or remove the webhook"), after: maxRefusalTime, refused: true}
	default:
		return &failure{
			error: fmt.Errorf("it answers %d %s", code, http.StatusText(code)), after: retryAfter(response.Header.Get("Retry-After"), now),
			refused: code/100 == 4 && code != http.StatusRequestTimeout && code != http.StatusTooManyRequests,
		}
	}
}

// request builds the HTTP request for a message in the webhook's format. The request is signed if the webhook has a
// secret.
func (s *sender) request(ctx context.Context, m message, now time.Time) (request *http.Request, err error) {
	body, kind := m.body, contentType
	if s.settings.Format == config.FormatSlack {
		kind = chatContentType
		if body, err = chatBody(m.text); err != nil {
			return nil, fmt.Errorf("encode message %s: %w", m.id, err)
		}
	}
	request, err = http.NewRequestWithContext(ctx, http.MethodPost, s.settings.URL.Reveal(), bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the address is not a URL")
	}
	request.Header.Set("Content-Type", kind)
	request.Header.Set("User-Agent", s.agent)
	if s.settings.Format == config.FormatSlack && s.settings.SecretFile == "" {
		return request, nil
	}
	content, err := s.secret.Read()
	if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}
	secrets, err := parseSecrets(content.Text())
	if err != nil {
		return nil, fmt.Errorf("read the secret in %s: %w", s.settings.SecretFile, err)
	}
	request.Header.Set("Webhook-Id", m.id)
	request.Header.Set("Webhook-Timestamp", strconv.FormatInt(now.Unix(), 10))
	request.Header.Set("Webhook-Signature", sign(secrets, m.id, now, body))
	return request, nil
}

// reason rewrites an error so that it does not contain the URL.
func reason(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, errLate) {
		return cause
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		return withURL.Err
	}
	return err
}

// retryAfter parses the Retry-After header: seconds, or a date.
func retryAfter(text string, now time.Time) time.Duration {
	after := time.Duration(0)
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		after = time.Duration(seconds) * time.Second //nolint:gosec // 32 bits
	} else if date, err := http.ParseTime(text); err == nil {
		after = date.Sub(now)
	}
	return min(max(after, 0), maxRefusalTime) // some receivers send seconds since 1970
}
