package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// PublishRequest holds the file and the options for a new version of a publication, which is a file of objects, such as
// a price list, that is delivered to a deployment's sites. All fields except File may be empty.
type PublishRequest struct {
	File             []byte
	Selector         string
	MaxChange, Allow []string
	AllSites, DryRun bool
}

func (p PublishRequest) query() url.Values {
	query := withoutEmptyValues(url.Values{"selector": {p.Selector}})
	query["max_change"], query["allow"] = p.MaxChange, p.Allow
	if p.AllSites {
		query.Set("all_clusters", "true")
	}
	return query
}

// PublishObjects makes a file the next version of a publication. It is safe to retry, because publishing the same file
// again changes nothing.
func (c *Client) PublishObjects(ctx context.Context, key, name string, p PublishRequest) (result model.PublishResult, warnings []string, _ error) {
	return c.changePublication(ctx, p.DryRun, Request{
		Method: http.MethodPut, Path: APIPath(Deployments, key, "publications", name), Query: p.query(), Body: p.File,
		Header: http.Header{"Content-Type": {model.ContentTypeObjects}}, ExtraTimeout: time.Duration(len(p.File)/slowUpload) * time.Second,
	})
}

// UndoPublication publishes the objects of an earlier, retained version again. If version is 0, the node chooses it,
// and each call goes back one more version. p.File and p.MaxChange must be empty.
func (c *Client) UndoPublication(ctx context.Context, key, name string, version uint64, p PublishRequest) (model.PublishResult, []string, error) {
	query := p.query()
	query.Set("to_version", strconv.FormatUint(version, 10))
	return c.changePublication(ctx, p.DryRun, Request{
		Method: http.MethodPost, Path: APIPath(Deployments, key, "publications", name, "undo"),
		Query: query, AtMostOnce: version == 0 && !p.DryRun,
	})
}

func (c *Client) changePublication(ctx context.Context, dryRun bool, r Request) (result model.PublishResult, warnings []string, _ error) {
	r.onlyReads, r.ExtraTimeout = dryRun, r.ExtraTimeout+model.MaxObjectsTime
	if dryRun {
		r.Query.Set("dry_run", "true")
	}
	response, err := c.Do(ctx, r)
	if err != nil {
		return result, nil, err
	}
	return result, MetaOf(response.Header).Warnings, response.Decode(&result)
}

// Publications lists the publications of a deployment, with their status.
func (c *Client) Publications(ctx context.Context, key string) ([]model.PublicationStatus, error) {
	return Get[[]model.PublicationStatus](ctx, c, APIPath(Deployments, key, "publications"), nil)
}

// RemovePublication stops delivering a publication to sites, and returns the removed publication.
func (c *Client) RemovePublication(ctx context.Context, key, name string) (model.Publication, error) {
	return DoAndDecode[model.Publication](ctx, c, Request{Method: http.MethodDelete, Path: APIPath(Deployments, key, "publications", name), ExtraTimeout: model.MaxObjectsTime})
}
