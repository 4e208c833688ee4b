package client

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// exportStall is how long an export may stand still. The node gives up on a silent data grid
	// sooner, and says why.
	exportStall = 10 * time.Minute
	// slowUpload is the rate, in bytes per second, at which a batch of an import still arrives in time.
	slowUpload = 256 << 10
)

// given returns the parameters that have a value.
func given(query url.Values) url.Values {
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return query
}

// ListObjects returns a page of a deployment's objects.
func (c *Client) ListObjects(ctx context.Context, key string, q model.ObjectQuery) (model.ObjectPage, error) {
	query := given(url.Values{"cluster": {q.Cluster}, "prefix": {q.Prefix}, "collection": {q.Collection}, "cursor": {q.Cursor}})
	if q.Partition != nil {
		query.Set("partition", strconv.FormatUint(uint64(*q.Partition), 10))
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return Answer[model.ObjectPage](ctx, c, Request{Method: http.MethodGet, Path: Resource(Deployments, key, "objects"), Query: query, Wait: model.MaxObjectsTime})
}

// ObjectLine returns an object as a line of an export, with its newline.
func (c *Client) ObjectLine(ctx context.Context, key string, ref model.ObjectRef) ([]byte, error) {
	query := given(url.Values{"cluster": {ref.Cluster}, "collection": {ref.Collection}, "id": {ref.ID}})
	if ref.Partition != 0 {
		query.Set("partition", strconv.FormatUint(uint64(ref.Partition), 10))
	}
	response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: Resource(Deployments, key, "object"), Query: query, Wait: model.MaxObjectsTime})
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// OpenExport starts the export of a deployment's objects, or of one of its backups. All but key may be "".
// The caller checks that the last line is the right count, and closes the export. The warnings say what it leaves out.
func (c *Client) OpenExport(ctx context.Context, key, cluster, backup, prefix string, allowed ...string) (io.ReadCloser, ExportInfo, error) {
	r := Request{Method: http.MethodPost, Path: Resource(Deployments, key, "export"), Query: given(url.Values{"cluster": {cluster}, "prefix": {prefix}}), onlyReads: true}
	if backup != "" {
		r.Path = Resource(Deployments, key, "backups", backup, "export")
		r.Query["allow"] = allowed
	}
	response, err := awaitMerge(c, r, func(r Request) (*http.Response, error) { return c.Stream(ctx, r, exportStall) }) //nolint:bodyclose // the caller closes it
	if err != nil {
		return nil, ExportInfo{}, err
	}
	at, _ := http.ParseTime(response.Header.Get("Last-Modified")) // only a backup has one
	return response.Body, ExportInfo{MetaOf(response.Header).Warnings, response.Header.Get(model.HeaderBackup), at}, nil
}

// ExportInfo is what a node says before an export.
type ExportInfo struct {
	Warnings []string
	// BackupID and BackedUpAt describe the backup that is read.
	BackupID   string
	BackedUpAt time.Time
}

// ImportObjects writes a batch of objects, which are lines without the first and last line of an
// export. cluster may be "". A batch that may have arrived is repeated too, also at another server.
func (c *Client) ImportObjects(ctx context.Context, key, cluster string, lines []byte, overwrite bool) (model.ImportResult, error) {
	query := given(url.Values{"cluster": {cluster}})
	if overwrite {
		query.Set("overwrite", "true")
	}
	return Answer[model.ImportResult](ctx, c, Request{
		Method: http.MethodPost, Path: Resource(Deployments, key, "import"), Query: query, Body: lines,
		Header: http.Header{"Content-Type": {model.ContentTypeObjects}}, Wait: model.MaxObjectsTime + time.Duration(len(lines)/slowUpload)*time.Second,
	})
}

// ObjectCollections returns the collections that the data grids of a deployment have. cluster may be "".
func (c *Client) ObjectCollections(ctx context.Context, key, cluster string) ([]model.ObjectCollection, error) {
	// With any other limit, a data grid reads a whole shard.
	page, err := Get[model.ObjectPage](ctx, c, Resource(Deployments, key, "objects"), given(url.Values{"cluster": {cluster}, "limit": {"0"}}))
	return page.Collections, err
}
