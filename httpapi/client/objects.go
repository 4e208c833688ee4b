package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Objects has the calls for the objects in a deployment's data grids. The calls need the role developer. Their timeout
// is model.MaxObjectsTime plus Config.Timeout.
type Objects struct{ c *Client }

// List returns a page of objects, without their entries (the stored values).
func (s Objects) List(ctx context.Context, key string, q model.ObjectQuery) (model.ObjectPage, error) {
	page, err := s.c.core.ListObjects(ctx, key, q)
	if err != nil {
		return page, publicError(ctx, err)
	}
	return page, nil
}

// Get returns an object.
func (s Objects) Get(ctx context.Context, key string, ref model.ObjectRef) (o model.Object, _ error) {
	line, err := s.c.core.ObjectLine(ctx, key, ref)
	if err != nil {
		return o, publicError(ctx, err)
	}
	if err := json.Unmarshal(line, &o); err != nil {
		return o, fmt.Errorf("decode object %s: %w", ref.ID, err)
	}
	return o, nil
}

// Export writes all objects to w, as oprc-pm objects export does, and returns their number. The output is complete only
// if Export returns no error. It has no time limit. With [InCluster], each partition that the chosen cluster holds is
// read only from that cluster. If an object of such a partition exists only in other clusters, the export lacks it.
func (s Objects) Export(ctx context.Context, key string, w io.Writer, opts ...Option) (int, error) {
	return s.export(ctx, key, "", w, opts)
}

func (s Objects) export(ctx context.Context, key, backup string, w io.Writer, opts []Option) (int, error) {
	takes := useCluster
	if backup == "" {
		takes |= usePrefix
	} else {
		takes |= useAllow
	}
	k := write(http.MethodPost, takes, nil, core.Deployments, key, "export")
	if err := k.with(opts); err != nil {
		return 0, err
	}
	export, _, err := s.c.core.OpenExport(ctx, key, k.Query.Get("cluster"), backup, k.Query.Get("prefix"), k.Query["allow"]...)
	if err != nil {
		return 0, publicError(ctx, err)
	}
	defer func() { _ = export.Close() }() // only read
	var end lastLine
	_, err = io.Copy(io.MultiWriter(w, &end), export)
	return end.count(err)
}

// lastLine keeps the start of the last line of an export, and counts the lines before it.
type lastLine struct {
	text   []byte
	before int
	ended  bool
}

// Write implements io.Writer.
func (l *lastLine) Write(p []byte) (int, error) {
	const longest = 16 << 10 // of a line with an error
	for _, b := range p {
		if l.ended {
			l.text, l.before = l.text[:0], l.before+1
		}
		if l.ended = b == '\n'; len(l.text) < longest {
			l.text = append(l.text, b)
		}
	}
	return len(p), nil
}

// count returns the number of objects, or an error if the export is incomplete. broken is why the transfer failed, or
// nil.
func (l *lastLine) count(broken error) (int, error) {
	var end struct {
		Count *int   `json:"count"`
		Error string `json:"error"`
	}
	switch err := json.Unmarshal(l.text, &end); {
	case end.Error != "":
		return 0, fmt.Errorf("the export failed: %s", end.Error)
	case broken != nil:
		return 0, fmt.Errorf("the export was interrupted: %w", broken)
	case err != nil || end.Count == nil || *end.Count != l.before-1:
		return 0, fmt.Errorf("the export was cut off in line %d", l.before+1)
	}
	return *end.Count, nil
}

// Import writes up to model.MaxObjectsPerRequest objects, and verifies each by reading it back. It continues after an
// object that fails, so check the result's Failed. It is safe to repeat an import. It accepts [InCluster] and
// [Overwrite].
func (s Objects) Import(ctx context.Context, key string, batch []model.Object, opts ...Option) (result model.ImportResult, _ error) {
	k := write(http.MethodPost, useCluster|useOverwrite, nil, core.Deployments, key, "import")
	if err := k.with(opts); err != nil {
		return result, err
	}
	var lines []byte
	for _, o := range batch {
		lines = append(o.AppendJSON(lines), '\n')
	}
	result, err := s.c.core.ImportObjects(ctx, key, k.Query.Get("cluster"), lines, k.Query.Has("overwrite"))
	if err != nil {
		return result, publicError(ctx, err)
	}
	return result, nil
}
