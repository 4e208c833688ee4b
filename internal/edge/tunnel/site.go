package tunnel

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// maxAnswerBytes limits the size of a response that the agent itself composes, as opposed to one that it forwards.
const maxAnswerBytes = 4 << 10

// NotSentError says why a request did not reach the CRM or the Kubernetes of a site.
type NotSentError string

func (e NotSentError) Error() string { return string(e) }

// The reasons for which a request is not sent.
const (
	ErrNoAgent  NotSentError = "the site's agent is not connected"
	ErrNoCRM    NotSentError = "the agent can't reach the CRM; its log says why"
	ErrOutdated NotSentError = "the site's agent is too old for this release, so it can only be upgraded; run oprc-pm clusters upgrade"
	ErrBusy     NotSentError = "too many requests to the site are open"
)

// ErrUnknownPath means that the agent does not know the requested path, because it runs an older release.
var ErrUnknownPath = errors.New("the agent answers with status 404")

// Site is a node's client for the agent of one site.
type Site struct {
	Cluster string
	// Transport sends a request to the agent of the cluster that the request's host names. If it is nil, no agent is
	// connected.
	Transport http.RoundTripper
}

// RoundTrip sends a request to the agent. It replaces the request's host, so that no redirect can lead elsewhere.
func (s Site) RoundTrip(r *http.Request) (*http.Response, error) {
	if s.Transport == nil {
		return nil, ErrNoAgent
	}
	request, address := *r, *r.URL // Clone would also copy the header, which no transport changes
	address.Scheme, address.Host = "http", s.Cluster
	request.URL, request.Host = &address, s.Cluster
	return s.Transport.RoundTrip(&request)
}

// DoJSON sends a request with in as its JSON body, and decodes the response into out. in and out may be nil.
func (s Site) DoJSON(ctx context.Context, method, path string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			return err
		}
	}
	response, err := s.send(ctx, method, path, &body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode == http.StatusNotFound:
		return ErrUnknownPath
	case response.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("the agent answers with status %d", response.StatusCode)
	case out == nil:
		return nil
	}
	return json.NewDecoder(io.LimitReader(response.Body, maxAnswerBytes)).Decode(out)
}

func (s Site) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	return s.RoundTrip(request)
}

// DialContext connects to the site's CRM, whatever the address.
func (s Site) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	return s.open(ctx, CRMStreamPath)
}

// DialUpgrade opens a connection for one Kubernetes request that upgrades the protocol, such as a port-forward.
func (s Site) DialUpgrade(ctx context.Context, _, _ string) (net.Conn, error) {
	return s.open(ctx, UpgradeStreamPath)
}

// open starts a two-way stream to a path of the agent. As with any dialer, ctx limits only the start.
func (s Site) open(ctx context.Context, path string) (net.Conn, error) {
	life, cancel := context.WithCancel(context.Background())
	body, writer := io.Pipe()
	end := func() {
		cancel()
		_ = body.Close()
	}
	defer context.AfterFunc(ctx, end)()
	response, err := s.send(life, http.MethodPost, path, body)
	if err != nil {
		end()
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, err
	}
	context.AfterFunc(life, func() { _ = response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		end()
		return nil, ErrNoCRM
	}
	return &stream{Reader: response.Body, Writer: writer, end: end}, nil
}

// stream presents the request body and the response body of one HTTP/2 request as a net.Conn. It has no deadlines; gRPC
// and SPDY do not need them.
type stream struct {
	io.Reader
	io.Writer
	end func()
}

func (c *stream) Close() error {
	c.end()
	return nil
}

func (*stream) SetDeadline(time.Time) error      { return nil }
func (*stream) SetReadDeadline(time.Time) error  { return nil }
func (*stream) SetWriteDeadline(time.Time) error { return nil }
func (*stream) LocalAddr() net.Addr              { return &net.UnixAddr{Net: "tunnel", Name: "node"} }
func (*stream) RemoteAddr() net.Addr             { return &net.UnixAddr{Net: "tunnel", Name: "agent"} }
