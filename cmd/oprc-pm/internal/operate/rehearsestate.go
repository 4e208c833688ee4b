package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/internal/rehearse"
	"github.com/oprc/oprc-pm/model"
)

// rehearsalState reads the initial state of a rehearsal. It never writes to a server.
func (p commands) rehearsalState(ctx context.Context, o rehearseOptions) (state *rehearse.State, err error) {
	if o.fromExport != "" {
		return p.exportedState(ctx, o.fromExport)
	}
	err = p.WithBackup(ctx, o.fromBackup, func(source io.Reader) error {
		state, err = rehearse.ReadBackup(source)
		return err
	})
	switch {
	case err == nil:
		return state, nil
	case o.fromBackup != "":
		return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s: %w", o.fromBackup, err))
	case model.CodeOf(err) == model.CodeForbidden:
		p.Errorf("this token can't read backups; rehearsing with what it can read\n")
		return p.readableState(ctx)
	}
	return nil, fmt.Errorf("read the state: %w", err)
}

// exportedState builds the state from an export.
func (p commands) exportedState(ctx context.Context, file string) (state *rehearse.State, err error) {
	documents, err := apply.LoadDocuments(ctx, p.Env, apply.Source{Files: []string{file}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, documents.Close()) }()
	if documents.Doubt != "" {
		p.Errorf("warning: %s\n", documents.Doubt)
	}
	set := apply.Manifests{}
	for _, kind := range export.Kinds {
		if err := documents.Each(kind, func(name string, text []byte) error { return set.Decode(kind, name, text) }); err != nil {
			return nil, err
		}
	}
	return rehearse.FromDocuments(ctx, documentsOf(set))
}

// readingAtOnce is how many clusters are read concurrently.
const readingAtOnce = 8

// readableState builds the state from what the caller may read.
func (p commands) readableState(ctx context.Context) (*rehearse.State, error) {
	c, err := p.Client()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r := rehearse.Records{At: p.Now()}
	infos, err := c.ListClusters(ctx)
	if err != nil {
		return nil, fmt.Errorf("read clusters: %w", err)
	}
	if r.Packages, err = c.ListPackages(ctx, nil); err != nil {
		return nil, fmt.Errorf("read packages: %w", err)
	}
	if r.Deployments, err = c.ListDeployments(ctx, nil); err != nil {
		return nil, fmt.Errorf("read deployments: %w", err)
	}
	if r.Versions, err = pinnedVersions(ctx, c, r.Deployments); err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards r
	var group errgroup.Group
	group.SetLimit(readingAtOnce)
	for _, info := range infos {
		group.Go(func() error {
			cluster, err := c.GetCluster(ctx, info.Name)
			if client.IsNotFound(err) {
				return nil // deleted since it was listed
			}
			units, _, unread := c.ListClusterUnits(ctx, info.Name, nil)
			if err := errors.Join(err, unread); err != nil {
				return fmt.Errorf("read cluster/%s: %w", info.Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			r.Clusters, r.Health, r.Units = append(r.Clusters, cluster), append(r.Health, info.Health), append(r.Units, units...)
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return rehearse.FromRecords(r)
}

// pinnedVersions reads the versions that deployments pin.
func pinnedVersions(ctx context.Context, c *client.Client, deployments []model.Deployment) (versions []model.Package, _ error) {
	isRead := map[[2]string]bool{}
	for i := range deployments {
		d := &deployments[i]
		pin := [2]string{d.PackageName, d.PackageVersion}
		if d.PackageVersion == "" || d.DeletionRequestedAt != nil || isRead[pin] {
			continue
		}
		version, err := c.GetVersion(ctx, d.PackageName, d.PackageVersion)
		if err != nil {
			return nil, fmt.Errorf("read version/%s@%s: %w", d.PackageName, d.PackageVersion, err)
		}
		versions, isRead[pin] = append(versions, version), true
	}
	return versions, nil
}
