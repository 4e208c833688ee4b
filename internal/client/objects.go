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
	// exportStall is how long an export may make no progress. It is longer than the node's own timeout for a silent
	// data grid, so that the node reports the cause first.
	exportStall = 10 * time.Minute
	// slowUpload is the slowest upload rate, in bytes per second, that the timeouts allow for when a file of objects is
	// uploaded.
	slowUpload = 256 << 10
)

// withoutEmptyValues returns the parameters that have a value.
func withoutEmptyValues(query url.Values) url.Values {
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return query
}

// ListObjects returns a page of a deployment's objects.
func (c *Client) ListObjects(ctx context.Context, key string, q model.ObjectQuery) (model.ObjectPage, error) {
	query := withoutEmptyValues(url.Values{"cluster": {q.Cluster}, "prefix": {q.Prefix}, "collection": {q.Collection}, "cursor": {q.Cursor}})
	if q.Partition != nil {
		query.Set("partition", strconv.FormatUint(uint64(*q.Partition), 10))
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return DoAndDecode[model.ObjectPage](ctx, c, Request{Method: http.MethodGet, Path: APIPath(Deployments, key, "objects"), Query: query, ExtraTimeout: model.MaxObjectsTime})
}

// ObjectLine returns one object in the format of an export: a single line, with its newline.
func (c *Client) ObjectLine(ctx context.Context, key string, ref model.ObjectRef) ([]byte, error) {
	query := withoutEmptyValues(url.Values{"cluster": {ref.Cluster}, "collection": {ref.Collection}, "id": {ref.ID}})
	if ref.Partition != 0 {
		query.Set("partition", strconv.FormatUint(uint64(ref.Partition), 10))
	}
	response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: APIPath(Deployments, key, "object"), Query: query, ExtraTimeout: model.MaxObjectsTime})
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// OpenExport starts the export of a deployment's objects, or of one of its backups. cluster, backup and prefix may be
// "". The caller must check the object count in the export's last line, and close the reader. ExportInfo.Warnings say
// what the export leaves out.
func (c *Client) OpenExport(ctx context.Context, key, cluster, backup, prefix string, allowed ...string) (io.ReadCloser, ExportInfo, error) {
	r := Request{Method: http.MethodPost, Path: APIPath(Deployments, key, "export"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}, "prefix": {prefix}}), onlyReads: true}
	if backup != "" {
		r.Path = APIPath(Deployments, key, "backups", backup, "export")
		r.Query["allow"] = allowed
	}
	response, err := awaitMerge(c, r, func(r Request) (*http.Response, error) { return c.Stream(ctx, r, exportStall) }) //nolint:bodyclose // the caller closes it
	if err != nil {
		return nil, ExportInfo{}, err
	}
	at, _ := http.ParseTime(response.Header.Get("Last-Modified")) // only a backup has one
	return response.Body, ExportInfo{MetaOf(response.Header).Warnings, response.Header.Get(model.HeaderBackup), at}, nil
}

// ExportInfo holds the information in the response headers of an export.
type ExportInfo struct {
	Warnings []string
	// BackupID and BackedUpAt describe the backup that is exported. They are zero for an export of the current objects.
	BackupID   string
	BackedUpAt time.Time
}

// ImportObjects writes a batch of objects. lines has one object per line, as in an export but without its first and
// last lines. cluster may be "". The request is retried, possibly at another server, even if the batch may already have
// arrived.
func (c *Client) ImportObjects(ctx context.Context, key, cluster string, lines []byte, overwrite bool) (model.ImportResult, error) {
	query := withoutEmptyValues(url.Values{"cluster": {cluster}})
	if overwrite {
		query.Set("overwrite", "true")
	}
	return DoAndDecode[model.ImportResult](ctx, c, Request{
		Method: http.MethodPost, Path: APIPath(Deployments, key, "import"), Query: query, Body: lines,
		Header: http.Header{"Content-Type": {model.ContentTypeObjects}}, ExtraTimeout: model.MaxObjectsTime + time.Duration(len(lines)/slowUpload)*time.Second,
	})
}

// ObjectCollections returns the collections that the data grids of a deployment have. cluster may be "".
func (c *Client) ObjectCollections(ctx context.Context, key, cluster string) ([]model.ObjectCollection, error) {
	// Ask for zero objects, because only the list of collections is needed. With any other limit, a data grid would
	// read a whole partition of a collection.
	page, err := Get[model.ObjectPage](ctx, c, APIPath(Deployments, key, "objects"), withoutEmptyValues(url.Values{"cluster": {cluster}, "limit": {"0"}}))
	return page.Collections, err
}
