package client

import (
	"context"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Publishing holds the arguments of [Objects.Publish], which creates a new version of a publication. A publication is a
// file of objects, such as a price list, that each matching site shall have.
type Publishing struct {
	// File has one object per line, as model.Object.AppendJSON writes it. It may also be the output of an export.
	File []byte
	// Selector chooses sites by their labels, as in region=north. If it is empty, an existing publication keeps its
	// selector.
	Selector string
	// DryRun changes nothing, and returns what would change.
	DryRun bool
	// AllClusters clears the selector, so that the publication goes to all sites. AllClusters and MaxChange need
	// release 0.14.
	AllClusters bool
	// MaxChange limits how much the numbers in an entry may differ from the previous version. With price=30%, a file is
	// refused if a price changes by more than 30%. With discount=any, a discount may change by any amount.
	MaxChange []string
	// Allow overrides refusals, as the option [Allow] does. The server refuses a file that looks like a mistake, and
	// names the reasons. List those reasons here if the file is intended.
	Allow []string
}

// Undoing holds the arguments of [Objects.UndoPublication], which goes back to an earlier version of a publication.
type Undoing struct {
	// ToVersion is the version to go back to, from PublicationStatus.History. With 0, each call goes back one more
	// version.
	ToVersion uint64
	// Selector, AllClusters and Allow mean the same as in [Publishing]. If the publication's current selector leaves
	// out sites that got earlier versions, an undo is refused unless one of these fields is set.
	Selector    string
	AllClusters bool
	Allow       []string
	// DryRun changes nothing, and returns what would change.
	DryRun bool
}

// Publish asks the leader to deliver a file to each matching site. An offline site gets the file when it comes back.
// Publish returns once the file is stored; use Publications to follow the delivery.
func (s Objects) Publish(ctx context.Context, key, name string, p Publishing) (result model.PublishResult, _ error) {
	k := write(http.MethodPut, 0, nil, core.Deployments, key, "publications", name)
	if err := k.with(nil); err != nil {
		return result, err
	}
	asked := core.PublishRequest{File: p.File, Selector: p.Selector, MaxChange: p.MaxChange, AllSites: p.AllClusters, Allow: p.Allow, DryRun: p.DryRun}
	result, _, err := s.c.core.PublishObjects(ctx, key, name, asked)
	if err != nil {
		return result, publicError(ctx, err)
	}
	return result, nil
}

// UndoPublication publishes the objects of an earlier version as a new version. Entries that were added since that
// earlier version are set to null. It needs release 0.14.
func (s Objects) UndoPublication(ctx context.Context, key, name string, u Undoing) (result model.PublishResult, _ error) {
	k := write(http.MethodPost, 0, nil, core.Deployments, key, "publications", name, "undo")
	if err := k.with(nil); err != nil {
		return result, err
	}
	asked := core.PublishRequest{Selector: u.Selector, AllSites: u.AllClusters, Allow: u.Allow, DryRun: u.DryRun}
	result, _, err := s.c.core.UndoPublication(ctx, key, name, u.ToVersion, asked)
	if err != nil {
		return result, publicError(ctx, err)
	}
	return result, nil
}

// Publications lists a deployment's publications, with the sites that lack them. The viewer role is enough. With
// [InCluster], it counts and names only that site.
func (s Objects) Publications(ctx context.Context, key string, opts ...Option) ([]model.PublicationStatus, error) {
	return get[[]model.PublicationStatus](ctx, s.c, write(http.MethodGet, useCluster, nil, core.Deployments, key, "publications"), opts)
}

// RemovePublication stops delivering a publication, and returns the removed publication. It deletes no object.
func (s Objects) RemovePublication(ctx context.Context, key, name string, opts ...Option) (model.Publication, error) {
	return get[model.Publication](ctx, s.c, write(http.MethodDelete, 0, nil, core.Deployments, key, "publications", name), opts)
}
