package scripts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// maxAnswer limits the size of the compiler's response to a test run, in bytes.
	maxAnswer = 4 << 20
	// repeatAfter is the delay before the first retry. Each later delay grows by the same amount.
	repeatAfter = 500 * time.Millisecond
)

// SourceError lists the errors that the compiler found in a script's source code.
type SourceError struct{ Errors []string }

// Error implements error.
func (e *SourceError) Error() string { return strings.Join(e.Errors, "; ") }

// ErrUnavailable means that the compiler is unreachable, or has failed.
var ErrUnavailable = errors.New("the compiler does not answer")

// Compiler is a client of the platform's compiler.
type Compiler struct {
	url     string
	retries int
	http    *http.Client
}

// NewCompiler returns a client for the compiler at a URL. timeout applies to each call, and a build
// is retried up to retries times.
func NewCompiler(url string, timeout time.Duration, retries int) *Compiler {
	return &Compiler{url: strings.TrimRight(url, "/"), retries: retries, http: &http.Client{
		Timeout: timeout, Transport: &http.Transport{MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute},
	}}
}

// Close closes idle connections.
func (c *Compiler) Close() { c.http.CloseIdleConnections() }

// Compile builds a module. It fails with a *SourceError or an ErrUnavailable.
func (c *Compiler) Compile(ctx context.Context, source, language string) ([]byte, error) {
	request, err := json.Marshal(map[string]string{"source": source, "language": language})
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		module, err := c.compile(ctx, request)
		if !errors.Is(err, ErrUnavailable) || attempt > c.retries {
			return module, err
		}
		if !wait.For(ctx, time.Duration(attempt)*repeatAfter) {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
		}
	}
}

func (c *Compiler) compile(ctx context.Context, request []byte) ([]byte, error) {
	status, kind, body, err := c.post(ctx, "/compile", request, modules.MaxSize)
	switch {
	case err != nil:
		return nil, err
	case status == http.StatusOK && strings.HasPrefix(kind, "application/wasm") && len(body) > 0:
		return body, nil
	case status == http.StatusBadRequest:
		var refused struct{ Errors []string }
		if err := json.Unmarshal(body, &refused); err != nil || len(refused.Errors) == 0 {
			refused.Errors = []string{"the compiler refuses the source and does not say why"}
		}
		return nil, &SourceError{refused.Errors}
	}
	return nil, fmt.Errorf("%w: it returned status %d and no module", ErrUnavailable, status)
}

// Test has the compiler run one method of a script. The request and the response are JSON, in the compiler's format.
func (c *Compiler) Test(ctx context.Context, request []byte) ([]byte, error) {
	status, _, body, err := c.post(ctx, "/test", request, maxAnswer)
	if err == nil && status != http.StatusOK && status != http.StatusBadRequest {
		err = fmt.Errorf("%w: it returned status %d", ErrUnavailable, status)
	}
	return body, err
}

func (c *Compiler) post(ctx context.Context, path string, body []byte, limit int64) (status int, kind string, answer []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, "", nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := c.http.Do(request)
	if err != nil {
		return 0, "", nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer func() { _ = response.Body.Close() }()
	answer, err = io.ReadAll(io.LimitReader(response.Body, limit+1))
	switch {
	case err != nil:
		return 0, "", nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case int64(len(answer)) > limit:
		return 0, "", nil, &SourceError{[]string{fmt.Sprintf("the compiler's output is larger than %d bytes", limit)}}
	}
	return response.StatusCode, response.Header.Get("Content-Type"), answer, nil
}
