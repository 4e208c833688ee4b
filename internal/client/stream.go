package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// Stream sends a request whose response may be too large for memory, and retries like Do until a response begins. From
// then on, the client's timeout no longer applies: reading the body is aborted only if ctx is done, or if the server is
// silent for longer than stall. The caller must close the body.
func (c *Client) Stream(ctx context.Context, r Request, stall time.Duration) (*http.Response, error) {
	trying := ctx
	if c.cfg.Timeout > 0 {
		var cancel context.CancelFunc
		trying, cancel = context.WithTimeout(ctx, c.cfg.Timeout)
		defer cancel()
	}
	r.tryEveryServer = true // stall may be longer than the timeout
	var response *http.Response
	err := c.repeat(trying, r, func(server string) (err error) {
		response, err = c.stream(ctx, server, r, stall)
		return err
	})
	return response, err
}

func (c *Client) stream(ctx context.Context, server string, r Request, stall time.Duration) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(stall, func() { cancel(errStalled) })
	fail := func(err error) error {
		timer.Stop()
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(nil)
		return err
	}
	request, err := c.newRequest(ctx, server, r)
	if err != nil {
		return nil, fail(err)
	}
	response, err := c.endpoints[server].http.Do(request)
	if err != nil {
		return nil, fail(err)
	}
	if response.StatusCode < 200 || response.StatusCode > 299 {
		body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		err = errors.Join(err, response.Body.Close())
		if err != nil {
			return nil, fail(fmt.Errorf("read answer: %w", err))
		}
		defer cancel(nil)
		timer.Stop()
		return nil, errorFrom(server, response, body)
	}
	response.Body = &stallReader{ReadCloser: response.Body, ctx: ctx, cancel: cancel, timer: timer, stall: stall}
	return response, nil
}

// stallReader aborts a body that is silent for too long.
type stallReader struct {
	io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	stall  time.Duration
}

// Read implements io.Reader.
func (s *stallReader) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		if cause := context.Cause(s.ctx); cause != nil {
			err = cause
		}
		return n, err
	}
	s.timer.Reset(s.stall)
	return n, err
}

// Close implements io.Closer.
func (s *stallReader) Close() error {
	s.timer.Stop()
	s.cancel(nil)
	return s.ReadCloser.Close()
}

// Upload sends a body of known size and type once, to the first server that accepts a connection.
// It reads the whole response.
func (c *Client) Upload(ctx context.Context, r Request, contentType string, size int64, open func() (io.ReadCloser, error)) (*Response, error) {
	var last error
	for _, server := range c.servers {
		response, err := c.upload(ctx, server, r, contentType, size, open)
		if err == nil || !notDialled(err) {
			return response, c.uploaded(err)
		}
		last = err
	}
	return nil, c.uploaded(last)
}

func (c *Client) uploaded(err error) error {
	if err == nil {
		return nil
	}
	sent := false
	return c.failure(err, Request{Method: http.MethodPost}, &sent)
}

// bodyCloseTimeout is how long to wait for a transport that has received the response but still holds
// the request body.
const bodyCloseTimeout = 10 * time.Second

// sentBody signals when the transport is done with a body.
type sentBody struct {
	io.ReadCloser
	once   sync.Once
	closed chan struct{}
}

// Close implements io.Closer.
func (b *sentBody) Close() error {
	defer b.once.Do(func() { close(b.closed) })
	return b.ReadCloser.Close()
}

func (c *Client) upload(ctx context.Context, server string, r Request, contentType string, size int64, open func() (io.ReadCloser, error)) (*Response, error) {
	request, err := c.newRequest(ctx, server, r)
	if err != nil {
		return nil, err
	}
	body, err := open()
	if err != nil {
		return nil, err
	}
	// The HTTP transport may keep reading the request body until it closes that body, even after the response has
	// arrived. So wait for the close before returning: a caller whose request was refused may send the same file again,
	// and the file must not have two readers.
	sent := &sentBody{ReadCloser: body, closed: make(chan struct{})}
	defer func() {
		late := time.NewTimer(bodyCloseTimeout)
		defer late.Stop()
		select {
		case <-sent.closed:
		case <-late.C:
		case <-ctx.Done():
		}
	}()
	request.Body, request.ContentLength = sent, size
	request.Header.Set("Content-Type", contentType)
	response, err := c.endpoints[server].http.Do(request)
	if err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, fmt.Errorf("read answer: %w", err)
	}
	if response.StatusCode < 200 || response.StatusCode > 299 {
		return nil, errorFrom(server, response, answer)
	}
	return &Response{Status: response.StatusCode, Header: response.Header, Body: answer, Server: server}, nil
}
