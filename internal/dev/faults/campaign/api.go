//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// requestTimeout is how long a client waits for one response.
const requestTimeout = 4 * time.Second

// answer is a server's response.
type answer struct {
	status int
	code   model.Code
	// index is the Raft index at which a write was applied or, for a read, the index of the state that was read.
	index uint64
	body  []byte
}

func (a answer) ok() bool { return a.status >= 200 && a.status < 300 }

// send sends one request to one server. key is the idempotency key by which the server recognizes a retried write, or
// "".
func (c *cluster) send(ctx context.Context, s *server, method, path, key, body string) (answer, error) {
	return c.sendWithin(ctx, requestTimeout, s, method, path, key, body)
}

// sendWithin is send with another timeout.
func (c *cluster) sendWithin(ctx context.Context, timeout time.Duration, s *server, method, path, key, body string) (answer, error) {
	client := *c.http
	client.Timeout = timeout
	request, err := http.NewRequestWithContext(ctx, method, "http://"+s.address(apiPort)+path, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	a := answer{status: response.StatusCode}
	a.index, _ = strconv.ParseUint(response.Header.Get("X-Oprc-Index"), 10, 64)
	a.body, err = io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return answer{}, err
	}
	if !a.ok() {
		var problem struct {
			Code model.Code `json:"code"`
		}
		if json.Unmarshal(a.body, &problem) == nil {
			a.code = problem.Code
		}
	}
	return a, nil
}

func (c *cluster) get(ctx context.Context, s *server, path string) (answer, error) {
	return c.send(ctx, s, http.MethodGet, path, "", "")
}

func (c *cluster) getJSON(ctx context.Context, s *server, path string, into any) error {
	a, err := c.get(ctx, s, path)
	if err != nil {
		return err
	}
	if !a.ok() {
		return fmt.Errorf("get %s of %s: status %d: %s", path, s.name, a.status, a.body)
	}
	return json.Unmarshal(a.body, into)
}

// hadNoEffect reports whether a write certainly had no effect.
func hadNoEffect(a answer, err error) bool {
	if err != nil {
		var op *net.OpError
		return errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, &op) && op.Op == "dial"
	}
	switch a.code {
	case model.CodeUnavailable, model.CodeNotLeader, model.CodeDiskFull, model.CodeThrottled:
		return true
	}
	return a.status >= 400 && a.status < 500
}
