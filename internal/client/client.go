package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/client/pings"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	backoffMin = 100 * time.Millisecond
	backoffMax = 2 * time.Second
	// maxAnswerBytes limits a response that is read into memory.
	maxAnswerBytes = 256 << 20
)

// projectHeader names the project of a request.
const projectHeader = "X-Oprc-Project"

// Config holds the servers to call, the credentials and the timeouts.
type Config struct {
	// Servers are base URLs; a URL without a scheme gets http://. unix://PATH is the socket of a
	// node on this machine.
	Servers []string
	// Token is sent to the servers, but never over a connection that others could read.
	Token string
	// TokenSource returns the token for each request. If it is nil, Token is used.
	TokenSource func(context.Context) (string, error)
	// Project, if not empty, is sent with every request. New resources are created in it.
	Project string
	// HTTP sends the requests. If it is nil, the Client creates its own.
	HTTP *http.Client
	// TLS configures https:// servers when HTTP is nil. If it is nil, the system's CAs are used.
	TLS *tls.Config
	// Dial, if set, opens the TCP connections when HTTP is nil.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// DialTLS, if set, opens the connections to https:// servers. The field TLS is then ignored.
	DialTLS func(ctx context.Context, network, addr string) (net.Conn, error)
	// TrustHint tells the user how to configure the CA when a server's certificate is not trusted.
	TrustHint string
	// OnTokenWarning, if set, is called with the text of each model.HeaderTokenWarning header, which says that the
	// token expires soon. It is not called for streamed responses.
	OnTokenWarning func(text string)
	// Progress, if set, is called about every ten seconds with a progress message. That happens during a restore or an
	// export of a backup of objects, while the node merges that backup with the changes that were saved after it.
	Progress func(text string)
	// UserAgent is sent with every request.
	UserAgent string
	// Timeout limits one call, including all retries.
	Timeout time.Duration
	// AttemptTimeout limits one attempt of a call, so that a server that accepts the connection but never responds does
	// not use up Timeout.
	AttemptTimeout time.Duration
	// MaxRefusedRounds is how many times the whole list of servers is tried while every server refuses the connection.
	// The client then gives up before Timeout, because no server is running that could become ready.
	MaxRefusedRounds int
}

// DefaultConfig returns the settings for one server on this host.
func DefaultConfig() Config {
	return Config{
		Servers:          []string{"http://127.0.0.1:8080"},
		TrustHint:        "name the file of its certificate authority with --ca-file or OPRC_CA_FILE",
		UserAgent:        "oprc-pm",
		Timeout:          30 * time.Second,
		AttemptTimeout:   15 * time.Second,
		MaxRefusedRounds: 5,
	}
}

// Client calls the API. It is safe for concurrent use.
type Client struct {
	cfg Config
	// servers holds the base URLs, stripped of credentials because these must never be shown. endpoints maps each URL
	// to the way to connect to it.
	servers   []string
	endpoints map[string]endpoint
	http      *http.Client
	// owned is true if this package created the http.Client. Close then closes its idle connections.
	owned bool
	// pageBytes and stall default to the constants pageBytes and stallTimeout; tests override them.
	pageBytes int
	stall     time.Duration
	// preferred is the index of the server that answered last.
	preferred atomic.Int64
}

// New creates a client. It does no I/O.
func New(cfg Config) (*Client, error) {
	c := &Client{cfg: cfg, http: cfg.HTTP, endpoints: map[string]endpoint{}, pageBytes: pageBytes, stall: stallTimeout}
	if c.http == nil {
		transport := pings.DefaultTransport()
		transport.MaxIdleConnsPerHost = 64
		// The servers are usually on a fast, nearby network, where compressing a list would take longer than sending it
		// uncompressed.
		transport.DisableCompression = true
		if cfg.TLS != nil {
			transport.TLSClientConfig = cfg.TLS.Clone()
		}
		if cfg.Dial != nil {
			transport.DialContext = cfg.Dial
		}
		transport.DialTLSContext = cfg.DialTLS
		// A redirect could resend a write as a different request.
		c.http = &http.Client{Transport: transport, CheckRedirect: refuseRedirects}
		c.owned = true
	}
	for _, text := range cfg.Servers {
		name, s, err := c.newServer(text)
		if err != nil {
			return nil, err
		}
		c.servers = append(c.servers, name)
		c.endpoints[name] = s
	}
	if len(c.servers) == 0 {
		return nil, errors.New("no server is given")
	}
	return c, nil
}

// Close drops idle connections.
func (c *Client) Close() {
	if c.owned {
		c.http.CloseIdleConnections()
	}
	for _, s := range c.endpoints {
		if s.owned {
			s.http.CloseIdleConnections()
		}
	}
}

// Servers returns the base URLs, without credentials.
func (c *Client) Servers() []string { return c.servers }

// baseURL parses the URL of a server, and splits off the credentials.
func baseURL(server string) (string, *url.Userinfo, error) {
	text := strings.TrimSpace(server)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "" {
		return "", nil, fmt.Errorf("%q is not the URL of a server, such as http://127.0.0.1:8080", withoutCredentials(text))
	}
	user := u.User
	if user != nil {
		u.User = nil
		text = u.String()
	}
	return strings.TrimRight(text, "/"), user, nil
}

// withoutCredentials removes the user name and password from text that may not be a valid URL. An
// unescaped password can contain any character.
func withoutCredentials(text string) string {
	scheme, rest, _ := strings.Cut(text, "://")
	return scheme + "://" + rest[strings.LastIndexByte(rest, '@')+1:]
}

// Request is one call. A Body is JSON, unless Header has another Content-Type.
type Request struct {
	Method string
	// Path begins with a slash; its segments are escaped (see JoinPath).
	Path   string
	Query  url.Values
	Body   []byte
	Header http.Header
	// ExtraTimeout is added to the client's timeouts, for a request that takes long or asks the server to wait.
	ExtraTimeout time.Duration
	// IdempotencyKey is sent with a write. If it is empty, a random key is used, or no key if NoRetry or AtMostOnce is
	// set.
	IdempotencyKey string
	// NoRetry disables retries. A server that could not be dialled has received nothing, so the next one is still
	// tried, unless AboutServer is set.
	NoRetry bool
	// AboutServer marks a request with NoRetry that concerns the node which receives it, such as leave.
	AboutServer bool
	// AtMostOnce disables retries once the request may have been executed, because a second execution
	// would give a different response. A 502 or 503 from a proxy counts as such a case, because the node may have died
	// in the middle of the request.
	AtMostOnce bool
	// runsMethod marks a request that invokes a method of a class. It only changes the words of errors.
	runsMethod bool
	// onlyReads marks a POST that changes nothing, so that a broken connection is never reported as an unknown outcome.
	onlyReads bool
	// tryEveryServer makes sure that every server is tried, even if an earlier one was silent for the whole timeout.
	tryEveryServer bool
	// maxAnswer limits the response, in bytes; 0 means maxAnswerBytes.
	maxAnswer int
}

// Response is the result of a successful call.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	Server string
}

// Decode reads the body, which is JSON, into a value.
func (r *Response) Decode(into any) error {
	if err := json.Unmarshal(r.Body, into); err != nil {
		return fmt.Errorf("decode the answer of %s: %w", r.Server, err)
	}
	return nil
}

// JoinPath escapes segments and joins them into a path.
func JoinPath(segments ...string) string {
	var path strings.Builder
	for _, segment := range segments {
		path.WriteByte('/')
		path.WriteString(url.PathEscape(segment))
	}
	return path.String()
}

// Do sends a request, and retries until it gets a final response or times out. The error is an
// *Error, an *UnreachableError, or ctx's error.
func (c *Client) Do(ctx context.Context, r Request) (*Response, error) {
	if c.cfg.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.cfg.Timeout+r.ExtraTimeout)
		defer cancel()
	}
	// When a reused connection breaks, net/http itself resends any request that has an idempotency
	// key. So a request that must not be sent twice gets no key.
	if r.IdempotencyKey == "" && r.Method != http.MethodGet && !r.NoRetry && !r.AtMostOnce {
		r.IdempotencyKey = rand.Text()
	}
	r.Query = asStored(r)
	var response *Response
	err := c.repeat(ctx, r, func(server string) (err error) {
		response, err = c.once(ctx, server, r)
		return err
	})
	return response, err
}

// failure builds the error for one attempt, and sets *sent if a write may have been applied. Once *sent is true, the
// error of a later attempt must not claim that nothing was changed, so it becomes unknown_outcome.
func (c *Client) failure(err error, r Request, sent *bool) error {
	if errors.As(err, new(*credentialError)) {
		return err
	}
	if answered, ok := errors.AsType[*Error](err); ok {
		*sent = *sent || answered.Code == model.CodeUnknownOutcome
		// Like a retryable error, disk_full only shows that this attempt changed nothing. An earlier attempt of the
		// same request may still have succeeded.
		changedNothing := isRetryable(answered) || answered.Code == model.CodeDiskFull
		if *sent && changedNothing && answered.Code != model.CodeUnknownOutcome {
			answered.Code = model.CodeUnknownOutcome
			answered.Message += " (an earlier attempt may have made the change)"
		}
		return answered
	}
	*sent = *sent || r.Method != http.MethodGet && !r.onlyReads && !notDialled(err)
	return &UnreachableError{Servers: c.servers, Err: c.plain(err), MayHaveArrived: *sent, runsMethod: r.runsMethod}
}

// once sends a request to one server.
func (c *Client) once(ctx context.Context, server string, r Request) (*Response, error) {
	if c.cfg.AttemptTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.cfg.AttemptTimeout+r.ExtraTimeout)
		defer cancel()
	}
	request, err := c.newRequest(ctx, server, r)
	if err != nil {
		return nil, err
	}
	response, err := c.endpoints[server].http.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if warning := response.Header.Get(model.HeaderTokenWarning); warning != "" && c.cfg.OnTokenWarning != nil {
		c.cfg.OnTokenWarning(warning)
	}
	limit := cmp.Or(r.maxAnswer, maxAnswerBytes)
	body, err := io.ReadAll(io.LimitReader(response.Body, int64(limit)+1))
	if err != nil {
		return nil, fmt.Errorf("read answer: %w", err)
	}
	if len(body) > limit {
		return nil, &Error{Status: response.StatusCode, Server: server, Code: model.CodeTooLarge, Message: "the answer is too large; use a limit"}
	}
	// A response with the header model.HeaderCallStatus carries the result of an invoked method of a class. Even if the
	// method failed, the body is the method's payload, and must not be parsed as an error of the API.
	if (response.StatusCode < 200 || response.StatusCode > 299) && response.Header.Get(model.HeaderCallStatus) == "" {
		answered := errorFrom(server, response, body)
		if r.AtMostOnce && answered.Code == model.CodeUnavailable && !refusedByNode(answered, body) {
			answered.Code = model.CodeUnknownOutcome
			answered.Message += mayHaveHappened(r.runsMethod)
		}
		return nil, answered
	}
	return &Response{Status: response.StatusCode, Header: response.Header, Body: body, Server: server}, nil
}

func (c *Client) newRequest(ctx context.Context, server string, r Request) (*http.Request, error) {
	to := c.endpoints[server]
	target := to.base + r.Path
	if len(r.Query) > 0 {
		target += "?" + r.Query.Encode()
	}
	var body io.Reader
	if r.Body != nil {
		body = bytes.NewReader(r.Body)
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, target, body)
	if err != nil {
		return nil, fmt.Errorf("make request: %w", err)
	}
	maps.Copy(request.Header, r.Header)
	if r.Body != nil && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	if r.IdempotencyKey != "" {
		request.Header.Set("Idempotency-Key", r.IdempotencyKey)
	}
	if request.Context().Value(noReleasesKey{}) != nil {
		request.Header.Set(model.HeaderNoReleases, "true")
	}
	if c.cfg.Project != "" && request.Header.Get(projectHeader) == "" {
		request.Header.Set(projectHeader, c.cfg.Project)
	}
	if err := c.authorize(request, to); err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", c.cfg.UserAgent)
	return request, nil
}

// notDialled reports whether err shows that no connection was established, so that the request cannot have been sent.
func notDialled(err error) bool {
	var op *net.OpError
	return errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, &op) && op.Op == "dial" ||
		errors.As(err, new(*tls.CertificateVerificationError))
}

// plain strips the method and URL that net/http puts before the cause.
func (c *Client) plain(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("no answer in time")
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) && c.cfg.TrustHint != "" {
		return fmt.Errorf("%w; %s", err, c.cfg.TrustHint)
	}
	return err
}

// backoff returns the delay before the next round of attempts. The delay grows with each round, has jitter, and takes
// the server's Retry-After into account.
func backoff(round int, err error) time.Duration {
	delay := wait.Backoff(round-1, backoffMin, backoffMax)
	if answered, ok := errors.AsType[*Error](err); ok && answered.RetryAfter > 0 {
		// Retry-After cannot express less than one second, but the usual cause, a Raft election, is over sooner. So the
		// client may wait less than Retry-After says.
		delay = min(max(delay, answered.RetryAfter/4), answered.RetryAfter)
	}
	return delay/2 + mathrand.N(delay/2+1)
}

// pause waits for d, and reports whether it waited that long. It returns false if ctx ends first, and does so
// immediately if the deadline of ctx is less than d away.
func pause(ctx context.Context, d time.Duration) bool {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < d {
		return false
	}
	return wait.For(ctx, d)
}
