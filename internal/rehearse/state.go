package rehearse

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
)

// State is a private copy of the control plane's state, from which a rehearsal (a trial of a change on a simulated
// fleet) starts. It may be reused for several rehearsals, one at a time.
type State struct {
	tree  *memory.Tree
	index uint64
	// at is when the state was copied.
	at time.Time
	// desiredOnly means that the state holds only the desired state, and no records of running units.
	desiredOnly bool
}

// unneeded lists the key prefixes that no rehearsal reads: answered requests, access control, and
// script sources.
var unneeded = []string{storage.RequestPrefix, storage.RestorePrefix, storage.AccessPrefix, storage.ScriptPrefix, storage.SitePrefix, storage.ObjectRestorePrefix}

// ReadBackup verifies a backup and extracts its state.
func ReadBackup(source io.Reader) (*State, error) {
	s := &State{tree: memory.NewTree()}
	h, err := backup.Read(source, func(key, value []byte) error {
		if slices.ContainsFunc(unneeded, func(prefix string) bool { return strings.HasPrefix(string(key), prefix) }) {
			return nil
		}
		return s.tree.Put(key, bytes.Clone(value))
	})
	s.index, s.at = h.Index, h.CreatedAt
	return s, err
}

// Documents are the desired state that users write.
type Documents struct {
	Clusters    []model.Cluster
	Packages    []model.Package
	Versions    []model.Package
	Deployments []model.Deployment
	// Force stores packages even if that removes deployed classes.
	Force bool
}

// FromDocuments creates a state in which nothing is running yet.
func FromDocuments(ctx context.Context, d Documents) (*State, error) {
	store := memory.New(fsm.NewMachine())
	defer func() { _ = store.Close() }() // it has nothing to lose
	if err := d.apply(ctx, store); err != nil {
		return nil, err
	}
	s := &State{at: time.Now(), desiredOnly: true}
	info, err := store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) error {
		s.tree = memory.NewTree()
		return r.Scan(nil, nil, func(key, value []byte) (bool, error) { return true, s.tree.Put(key, value) })
	})
	s.index = info.Index
	return s, err
}

// applier is the part of a store that documents are written to.
type applier interface {
	Apply(ctx context.Context, req storage.Request) (storage.Result, error)
}

// apply stores the documents: each cluster separately, then all other documents at once, so that
// only their combined result is validated.
func (d Documents) apply(ctx context.Context, store applier) error {
	for _, c := range d.Clusters {
		put, err := storage.NewPutCluster(c, storage.Upsert, 0)
		if err == nil {
			_, err = store.Apply(ctx, storage.Request{Command: put})
		}
		if err != nil {
			return fmt.Errorf("apply cluster/%s: %w", c.Name, err)
		}
	}
	var all storage.Together
	for _, p := range d.Packages {
		put, err := storage.NewPutPackage(p, storage.Upsert, 0)
		if err != nil {
			return fmt.Errorf("apply package/%s: %w", p.Name, err)
		}
		put.Force = d.Force
		all.Commands = append(all.Commands, put)
	}
	for _, version := range d.Versions {
		put, err := storage.NewPutVersion(version)
		if err != nil {
			return fmt.Errorf("apply version/%s: %w", version.VersionLabel(), err)
		}
		put.Imported = true
		all.Commands = append(all.Commands, put)
	}
	for _, deployment := range d.Deployments {
		put, err := storage.NewPutDeployment(deployment, storage.Upsert, 0)
		if err != nil {
			return fmt.Errorf("apply deployment/%s: %w", deployment.Key, err)
		}
		all.Commands = append(all.Commands, put)
	}
	if len(all.Commands) == 0 {
		return nil
	}
	if _, err := store.Apply(ctx, storage.Request{Command: all}); err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	return nil
}

// GetCluster returns a stored cluster, or a not_found error.
func (s *State) GetCluster(_ context.Context, name string) (model.Cluster, error) {
	return stored(s.tree, storage.ClusterKey(name), model.ParseCluster)
}

// Clusters returns all clusters.
func (s *State) Clusters() (found []model.Cluster, err error) {
	err = each(s.tree, storage.ClusterPrefix, model.ParseCluster, func(c model.Cluster) { found = append(found, c) })
	return found, err
}

// GetPackage returns a stored package, or a not_found error.
func (s *State) GetPackage(_ context.Context, name string) (model.Package, error) {
	return stored(s.tree, storage.PackageKey(name), model.ParsePackage)
}

// GetDeployment returns a stored deployment, or a not_found error.
func (s *State) GetDeployment(_ context.Context, key string) (model.Deployment, error) {
	return stored(s.tree, storage.DeploymentKey(key), model.ParseDeployment)
}

func stored[T any](r storage.Reader, key []byte, parse func([]byte) (T, error)) (found T, err error) {
	document, err := r.Get(key)
	switch {
	case err != nil:
		return found, err
	case document == nil:
		return found, model.Errorf(model.CodeNotFound, "%s does not exist", key)
	}
	return parse(document)
}

// each calls fn with all documents under a prefix, in order.
func each[T any](r storage.Reader, prefix string, parse func([]byte) (T, error), fn func(T)) error {
	return storage.ScanPrefix(r, []byte(prefix), func(key, value []byte) (bool, error) {
		v, err := parse(value)
		if err != nil {
			return false, fmt.Errorf("read %s: %w", key, err)
		}
		fn(v)
		return true, nil
	})
}
