package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// moduleStall is how long the transfer of a module may stand still. It includes the time in which
// the nodes copy an upload to each other.
const moduleStall = 3 * time.Minute

// Modules has the calls for WebAssembly modules. The id of a module is the SHA-256 of its bytes, in
// lower-case hexadecimal.
type Modules struct{ c *Client }

// ModuleStatus describes a module, which may not be uploaded yet.
type ModuleStatus struct {
	ID string `json:"id"`
	// URL is the module's wasm_module_url.
	URL string `json:"url"`
	// Stored is true if a majority of the nodes has the module.
	Stored bool `json:"stored"`
}

// Status returns the URL of a module, and whether it is stored. It fails with failed_precondition
// if the control plane cannot give modules a lasting URL yet.
func (m Modules) Status(ctx context.Context, id string) (ModuleStatus, error) {
	return get[ModuleStatus](ctx, m.c, read(nil, "artifacts", id, "status"), nil)
}

// Upload stores a module, and returns once a majority of the nodes has it. It makes one attempt,
// which is safe to repeat.
func (m Modules) Upload(ctx context.Context, id string, module io.ReadSeeker) error {
	size, err := module.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("read the module: %w", err)
	}
	moving, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(moduleStall, func() { cancel(errors.New("the upload stood still")) })
	defer stalled.Stop()
	k := write(http.MethodPut, 0, nil, "artifacts", id)
	if _, err := m.c.core.Upload(moving, k.Request, "application/wasm", size, func() (io.ReadCloser, error) {
		_, err := module.Seek(0, io.SeekStart)
		return io.NopCloser(movingReader{module, stalled}), err
	}); err != nil {
		return outward(ctx, err)
	}
	return nil
}

// movingReader restarts a timer at each read.
type movingReader struct {
	io.Reader
	stalled *time.Timer
}

// Read implements io.Reader.
func (r movingReader) Read(p []byte) (int, error) {
	r.stalled.Reset(moduleStall)
	return r.Reader.Read(p)
}

// Download writes a module to w, and returns its size. The output is the module only if Download
// returns no error.
func (m Modules) Download(ctx context.Context, id string, w io.Writer) (int64, error) {
	response, err := m.c.core.Stream(ctx, read(nil, "artifacts", id).Request, moduleStall)
	if err != nil {
		return 0, outward(ctx, err)
	}
	defer func() { _ = response.Body.Close() }() // only read
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(w, sum), response.Body)
	if got := hex.EncodeToString(sum.Sum(nil)); err == nil && got != id {
		err = fmt.Errorf("the content has the SHA-256 %s", got)
	}
	if err != nil {
		return size, fmt.Errorf("download module %s: %w", id, err)
	}
	return size, nil
}
