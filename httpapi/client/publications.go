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
	// AllClusters clears the selector. It needs release 0.14, like MaxChange.
	AllClusters bool
	// MaxChange refuses a file in which a number changes by more, as in price=30%. With discount=any, an entry's numbers may leap.
	MaxChange []string
	// Allow has the reasons of the mistakes that are meant, as [Allow] has. A file that looks wrong is refused without them.
	Allow []string
}

// Undoing describes the return to an earlier version of a publication.
type Undoing struct {
	// ToVersion is one of PublicationStatus.History. With 0, each call goes back one more.
	ToVersion uint64
	// Selector, AllClusters and Allow are those of [Publishing]. During a trial at some sites, an undo needs one of them.
	Selector    string
	AllClusters bool
	Allow       []string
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
	asked := core.Publishing{File: p.File, Selector: p.Selector, MaxChange: p.MaxChange, AllSites: p.AllClusters, Allow: p.Allow, DryRun: p.DryRun}
	result, _, err := s.c.core.PublishObjects(ctx, key, name, asked)
	if err != nil {
		return result, outward(ctx, err)
	}
	return result, nil
}

// UndoPublication publishes the objects of an earlier version as a new one, with null for the entries that were added since.
// It needs release 0.14.
func (s Objects) UndoPublication(ctx context.Context, key, name string, u Undoing) (result model.PublishResult, _ error) {
	k := write(http.MethodPost, 0, nil, core.Deployments, key, "publications", name, "undo")
	if err := k.with(nil); err != nil {
		return result, err
	}
	asked := core.Publishing{Selector: u.Selector, AllSites: u.AllClusters, Allow: u.Allow, DryRun: u.DryRun}
	result, _, err := s.c.core.UndoPublication(ctx, key, name, u.ToVersion, asked)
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
