package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// PublishObjects makes a file the next version of a publication. selector may be "". It may be repeated, because the
// same file changes nothing.
func (c *Client) PublishObjects(ctx context.Context, key, name, selector string, file []byte, dryRun bool) (result model.PublishResult, warnings []string, _ error) {
	query := given(url.Values{"selector": {selector}})
	if dryRun {
		query.Set("dry_run", "true")
	}
	response, err := c.Do(ctx, Request{
		Method: http.MethodPut, Path: Resource(Deployments, key, "publications", name), Query: query, Body: file, onlyReads: dryRun,
		Header: http.Header{"Content-Type": {model.ContentTypeObjects}}, Wait: model.MaxObjectsTime + time.Duration(len(file)/slowUpload)*time.Second,
	})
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
