package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Publishing describes a version of a publication. All but File may be empty.
type Publishing struct {
	File             []byte
	Selector         string
	MaxChange, Allow []string
	AllSites, DryRun bool
}

func (p Publishing) query() url.Values {
	query := given(url.Values{"selector": {p.Selector}})
	query["max_change"], query["allow"] = p.MaxChange, p.Allow
	if p.AllSites {
		query.Set("all_clusters", "true")
	}
	return query
}

// PublishObjects makes a file the next version of a publication. It may be repeated, because the same file changes nothing.
func (c *Client) PublishObjects(ctx context.Context, key, name string, p Publishing) (result model.PublishResult, warnings []string, _ error) {
	return c.changePublication(ctx, p.DryRun, Request{
		Method: http.MethodPut, Path: Resource(Deployments, key, "publications", name), Query: p.query(), Body: p.File,
		Header: http.Header{"Content-Type": {model.ContentTypeObjects}}, Wait: time.Duration(len(p.File)/slowUpload) * time.Second,
	})
}

// UndoPublication publishes the objects of a kept version again. With 0, the node chooses, and each call goes back one more.
// p has no File and no MaxChange.
func (c *Client) UndoPublication(ctx context.Context, key, name string, version uint64, p Publishing) (model.PublishResult, []string, error) {
	query := p.query()
	query.Set("to_version", strconv.FormatUint(version, 10))
	return c.changePublication(ctx, p.DryRun, Request{
		Method: http.MethodPost, Path: Resource(Deployments, key, "publications", name, "undo"),
		Query: query, NotTwice: version == 0 && !p.DryRun,
	})
}

func (c *Client) changePublication(ctx context.Context, dryRun bool, r Request) (result model.PublishResult, warnings []string, _ error) {
	r.onlyReads, r.Wait = dryRun, r.Wait+model.MaxObjectsTime
	if dryRun {
		r.Query.Set("dry_run", "true")
	}
	response, err := c.Do(ctx, r)
	if err != nil {
		return result, nil, err
	}
	return result, MetaOf(response.Header).Warnings, response.Decode(&result)
}

// Publications lists those of a deployment.
func (c *Client) Publications(ctx context.Context, key string) ([]model.PublicationStatus, error) {
	return Get[[]model.PublicationStatus](ctx, c, Resource(Deployments, key, "publications"), nil)
}

// RemovePublication ends the deliveries of a publication, and returns what it was.
func (c *Client) RemovePublication(ctx context.Context, key, name string) (model.Publication, error) {
	return Answer[model.Publication](ctx, c, Request{Method: http.MethodDelete, Path: Resource(Deployments, key, "publications", name), Wait: model.MaxObjectsTime})
}
