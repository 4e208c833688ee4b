package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// Modules has the calls for WebAssembly modules. The id of a module is the SHA-256 of its bytes, in
// lower-case hexadecimal.
type Modules struct{ c *Client }

// ModuleStatus describes a module, which may not be uploaded yet.
type ModuleStatus = model.ModuleStatus

// Status returns the URL of a module, and whether the module is stored. It fails with failed_precondition if the
// control plane cannot give modules a stable URL yet.
func (m Modules) Status(ctx context.Context, id string) (ModuleStatus, error) {
	return get[ModuleStatus](ctx, m.c, read(nil, "artifacts", id, "status"), nil)
}

// Upload stores a module, and returns once a majority of the nodes has it. A retry reads the
// module again from its start.
func (m Modules) Upload(ctx context.Context, id string, module io.ReadSeeker) error {
	if err := m.c.core.PutModule(ctx, id, module); err != nil {
		return publicError(ctx, err)
	}
	return nil
}

// Download writes a module to w, and returns its size. The output is the module only if Download
// returns no error.
func (m Modules) Download(ctx context.Context, id string, w io.Writer) (int64, error) {
	module, err := m.c.core.OpenModule(ctx, id, false)
	if err != nil {
		return 0, publicError(ctx, err)
	}
	defer func() { _ = module.Close() }() // only read
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(w, sum), module)
	if got := hex.EncodeToString(sum.Sum(nil)); err == nil && got != id {
		err = fmt.Errorf("the content has the SHA-256 %s", got)
	}
	if err != nil {
		return size, fmt.Errorf("download module %s: %w", id, err)
	}
	return size, nil
}
