package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// moduleStall is how long the transfer of a module may make no progress. It must be long enough for the pause after an
// upload, while the node copies the module to the other nodes before it responds.
const moduleStall = 3 * time.Minute

// ModuleStatus returns the URL by which documents should refer to a module, and whether a majority of the nodes has the
// module.
func (c *Client) ModuleStatus(ctx context.Context, id string) (address string, stored bool, err error) {
	type moduleStatus struct {
		URL    string `json:"url"`
		Stored bool   `json:"stored"`
	}
	status, err := DoAndDecode[moduleStatus](ctx, c, Request{Method: http.MethodGet, Path: APIPath("artifacts", id, "status")})
	return status.URL, status.Stored, err
}

// OpenModule starts the download of a module. The caller must verify the module's hash, and close the reader. If the
// argument here is true, the node serves only its own copy, and does not ask other nodes.
func (c *Client) OpenModule(ctx context.Context, id string, here bool) (io.ReadCloser, error) {
	r := Request{Method: http.MethodGet, Path: APIPath("artifacts", id)}
	if here {
		r.Query = url.Values{"here": {"true"}}
	}
	response, err := c.Stream(ctx, r, moduleStall)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// PutModule uploads a module. It retries like Do, but an attempt that keeps making progress may take longer than the
// client's timeout.
func (c *Client) PutModule(ctx context.Context, id string, module io.ReadSeeker) error {
	size, err := module.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("read the module: %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(moduleStall, func() { cancel(errors.New("the upload stood still")) })
	defer stalled.Stop()
	trying := ctx
	if c.cfg.Timeout > 0 {
		var stop context.CancelFunc
		trying, stop = context.WithTimeout(ctx, c.cfg.Timeout)
		defer stop()
	}
	put := Request{Method: http.MethodPut, Path: APIPath("artifacts", id)}
	// Retry as for a GET: an uploaded module has no effect until a document refers to it, so a failure is never
	// reported as an unknown outcome.
	return c.repeat(trying, Request{Method: http.MethodGet}, func(server string) error {
		_, err := c.upload(ctx, server, put, "application/wasm", size, func() (io.ReadCloser, error) {
			_, err := module.Seek(0, io.SeekStart)
			return io.NopCloser(movingReader{module, stalled}), err
		})
		return err
	})
}

// movingReader restarts the stall timer at each read, so that the timer fires only if the upload makes no progress.
type movingReader struct {
	io.Reader
	stalled *time.Timer
}

// Read implements io.Reader.
func (r movingReader) Read(p []byte) (int, error) {
	r.stalled.Reset(moduleStall)
	return r.Reader.Read(p)
}
