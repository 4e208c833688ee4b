package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// statusError is a response other than 2xx.
type statusError struct {
	operation string
	status    int
	body      string
}

func (e *statusError) Error() string {
	return fmt.Sprintf("%s: status %d: %s", e.operation, e.status, e.body)
}

// refusal classifies an unexpected status of a measured operation. A server may be unavailable
// (5xx, 429), but any other status is a wrong answer.
func refusal(operation string, resp *fasthttp.Response) error {
	status := resp.StatusCode()
	if status >= 500 || status == fasthttp.StatusTooManyRequests {
		return &statusError{operation: operation, status: status, body: Excerpt(resp.Body())}
	}
	return Wrongf(operation, "status %d: %s", status, Excerpt(resp.Body()))
}

// Call sends one unmeasured request and returns the body, which is valid until the next call.
func (c *Connection) Call(ctx context.Context, method, uri string, body []byte) ([]byte, error) {
	c.req.Reset()
	c.req.Header.SetMethod(method)
	c.req.SetRequestURI(uri)
	c.req.Header.SetHost(c.addr)
	if body != nil {
		c.req.Header.SetContentType("application/json")
		c.req.SetBodyRaw(body)
	}
	operation := method + " " + uri
	if err := c.roundTrip(ctx, time.Now()); err != nil {
		return nil, fmt.Errorf("%s: %w", operation, err)
	}
	if status := c.resp.StatusCode(); status < 200 || status > 299 {
		return nil, &statusError{operation: operation, status: status, body: Excerpt(c.resp.Body())}
	}
	return c.resp.Body(), nil
}

// GetJSON reads a document outside of measurements. If into is nil, only the status counts.
func (c *Connection) GetJSON(ctx context.Context, path string, into any) error {
	body, err := c.Call(ctx, fasthttp.MethodGet, path, nil)
	if err != nil || into == nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return Wrongf("GET "+path, "%v", err)
	}
	return nil
}

// Get is GetJSON over a connection of its own.
func Get(ctx context.Context, addr string, timeout time.Duration, path string, into any) error {
	c := NewConnection(addr, timeout)
	defer c.Close()
	return c.GetJSON(ctx, path, into)
}

// Send is Call over a connection of its own.
func Send(ctx context.Context, addr string, timeout time.Duration, method, uri string, body []byte) ([]byte, error) {
	c := NewConnection(addr, timeout)
	defer c.Close()
	return c.Call(ctx, method, uri, body)
}

// captureAnswer saves a response with the headers that a handler set. It omits the headers that
// every fasthttp server adds itself.
func captureAnswer(uri string, resp *fasthttp.Response) answer {
	a := answer{URI: uri, Body: bytes.Clone(resp.Body())}
	for key, value := range resp.Header.All() {
		switch string(key) {
		case fasthttp.HeaderContentLength, fasthttp.HeaderDate, fasthttp.HeaderConnection, fasthttp.HeaderServer:
		default:
			a.Headers = append(a.Headers, [2]string{string(key), string(value)})
		}
	}
	return a
}

// ParseServers turns the URLs of servers into addresses (HOST:PORT).
func ParseServers(urls []string) ([]string, error) {
	addrs := make([]string, 0, len(urls))
	for _, text := range urls {
		if !strings.Contains(text, "://") {
			text = "http://" + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Hostname() == "" {
			return nil, fmt.Errorf("server %q is not a URL such as http://127.0.0.1:8080", text)
		}
		if u.Scheme != "http" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
			return nil, fmt.Errorf("server %q: the load generator speaks plain HTTP to HOST:PORT only", text)
		}
		host := u.Host
		if u.Port() == "" {
			host += ":80"
		}
		addrs = append(addrs, host)
	}
	if len(addrs) == 0 {
		return nil, errors.New("no server to load")
	}
	return addrs, nil
}

// Member is the information that the harness needs about a node.
type Member struct {
	Name         string `json:"name"`
	Role         string `json:"role"`
	Voter        bool   `json:"voter"`
	Alive        bool   `json:"alive"`
	HTTPAddr     string `json:"http_addr"`
	AppliedIndex uint64 `json:"applied_index"`
	Digest       string `json:"digest"`
	DigestIndex  uint64 `json:"digest_index"`
	Error        string `json:"error"`
}

// Members asks a server for the members of the control plane.
func Members(ctx context.Context, addr string, timeout time.Duration) ([]Member, error) {
	var members []Member
	if err := Get(ctx, addr, timeout, "/api/v1/members", &members); err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	return members, nil
}

// AppliedIndex returns the highest index that a member has applied.
func (h *Host) AppliedIndex(ctx context.Context, addr string) (index uint64, err error) {
	members, err := Members(ctx, addr, h.Timeout())
	for _, m := range members {
		index = max(index, m.AppliedIndex)
	}
	return index, err
}
