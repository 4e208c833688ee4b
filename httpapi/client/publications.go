package client

import (
	"context"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Publishing describes a version of a publication.
type Publishing struct {
	// File has one object a line, as model.Object.AppendJSON writes it, or is an export.
	File []byte
	// Selector chooses sites by their labels, as in region=north. If it is empty, a publication that exists keeps its own.
	Selector string
	// DryRun only returns what would change.
	DryRun bool
}

// Publish has the leader deliver a file to each matching site, now or when the site returns. It returns once the file
// is stored; Publications tells the rest.
func (s Objects) Publish(ctx context.Context, key, name string, p Publishing) (result model.PublishResult, _ error) {
	k := write(http.MethodPut, 0, nil, core.Deployments, key, "publications", name)
	if err := k.with(nil); err != nil {
		return result, err
	}
	result, _, err := s.c.core.PublishObjects(ctx, key, name, p.Selector, p.File, p.DryRun)
	if err != nil {
		return result, outward(ctx, err)
	}
	return result, nil
}

// Publications lists those of a deployment, with the sites that lack them. A viewer may call it. With [InCluster],
// it counts and names only that site.
func (s Objects) Publications(ctx context.Context, key string, opts ...Option) ([]model.PublicationStatus, error) {
	return get[[]model.PublicationStatus](ctx, s.c, write(http.MethodGet, useCluster, nil, core.Deployments, key, "publications"), opts)
}

// RemovePublication ends the deliveries of a publication, and returns what it was. It deletes no object.
func (s Objects) RemovePublication(ctx context.Context, key, name string, opts ...Option) (model.Publication, error) {
	return get[model.Publication](ctx, s.c, write(http.MethodDelete, 0, nil, core.Deployments, key, "publications", name), opts)
}
