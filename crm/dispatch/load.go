package dispatch

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// records reads and writes the stored state of deployments. The methods that write are in write.go.
type records struct {
	*scope

	// mu guards the fields below.
	mu sync.Mutex
	// loaded caches the decoded unit records of each deployment that runs at all sites and has units in transition. Few
	// records change between two reconciles, so most need no decoding.
	loaded  map[string][]*storedUnit
	written map[string]lastWrite
}

// rawState holds the parts of a decision.Stored that are not decoded yet.
type rawState struct {
	revision []byte
	units    []*storedUnit
}

// storedUnit is a unit record with its encoded document. record is nil until the document is decoded, and never changes
// afterward.
type storedUnit struct {
	document string
	record   *model.UnitStatus
}

// load reads everything that is recorded about the given deployments in one read transaction, and leaves out those that
// don't exist. If more is not nil, it is called in the same transaction. As much as possible is decoded after the
// transaction has ended.
func (x *records) load(ctx context.Context, keys []string, more func(storage.Reader) error) ([]decision.Stored, error) {
	all, docs, known := make([]decision.Stored, len(keys)), make([]rawState, len(keys)), x.knownUnits(keys)
	index, err := x.view(ctx, func(reader storage.Reader) (err error) {
		for i, key := range keys {
			if all[i], docs[i], err = readStored(reader, key, known); err != nil {
				return fmt.Errorf("deployment %s: %w", key, err)
			}
		}
		if more == nil {
			return nil
		}
		return more(reader)
	})
	if err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	for i, key := range keys {
		all[i].Index = index
		if err := docs[i].decode(&all[i]); err != nil {
			return nil, fmt.Errorf("load deployment %s: %w", key, err)
		}
		if all[i].Deployment.SiteSelection != "" {
			x.mu.Lock()
			x.loaded[key] = docs[i].units
			x.mu.Unlock()
		}
	}
	return slices.DeleteFunc(all, func(s decision.Stored) bool { return s.Deployment.Key == "" }), nil
}

// readStored reads one deployment. If the deployment does not exist, s.Deployment.Key is empty.
func readStored(reader storage.Reader, key string, known map[string]*storedUnit) (s decision.Stored, docs rawState, err error) {
	if s.Format, err = storage.FormatOfContent(reader); err != nil {
		return s, docs, err
	}
	if s.LastRestoreIndex, err = storage.RestoreToVerify(reader); err != nil {
		return s, docs, err
	}
	document, err := reader.Get(storage.DeploymentKey(key))
	if document == nil || err != nil {
		return s, docs, err
	}
	// Decode the deployment now, because the following reads need its package name and revision number.
	if s.Deployment, err = model.ParseDeployment(bytes.Clone(document)); err != nil {
		return s, docs, fmt.Errorf("decode deployment: %w", err)
	}
	if s.Package, err = storage.DecodePackageFor(reader, &s.Deployment); err != nil {
		return s, docs, err
	}
	if s.Restoring, s.Recovering, err = readRestores(reader, key); err != nil {
		return s, docs, err
	}
	err = docs.read(reader, s.Deployment, known)
	return s, docs, err
}

// knownUnits returns the cached unit records of the given deployments, keyed by their encoded documents.
func (x *records) knownUnits(keys []string) map[string]*storedUnit {
	var loaded []*storedUnit
	x.mu.Lock()
	for _, key := range keys {
		loaded = append(loaded, x.loaded[key]...)
	}
	x.mu.Unlock()
	known := make(map[string]*storedUnit, len(loaded))
	for _, u := range loaded {
		known[u.document] = u
	}
	return known
}

func (docs *rawState) read(reader storage.Reader, d model.Deployment, known map[string]*storedUnit) error {
	err := storage.ScanPrefix(reader, storage.UnitsOf(d.Key), func(_, value []byte) (bool, error) {
		u := known[string(value)]
		if u == nil {
			u = &storedUnit{document: string(value)}
		}
		docs.units = append(docs.units, u)
		return true, nil
	})
	if err != nil {
		return err
	}
	if d.Revision > 0 {
		document, err := reader.Get(storage.RevisionKey(d.Key, d.Revision))
		if err != nil {
			return err
		}
		docs.revision = bytes.Clone(document)
	}
	return nil
}

func (docs *rawState) decode(s *decision.Stored) error {
	if docs.revision != nil {
		revision, err := model.ParseRevision(docs.revision)
		if err != nil {
			return fmt.Errorf("decode revision: %w", err)
		}
		s.Revision = &revision
	}
	s.Units = slices.Grow(s.Units, len(docs.units))
	for _, u := range docs.units {
		if u.record == nil {
			record, err := model.ParseUnit([]byte(u.document))
			if err != nil {
				return fmt.Errorf("decode unit: %w", err)
			}
			u.record = &record
		}
		s.Units = append(s.Units, *u.record)
	}
	slices.SortFunc(s.Units, storage.CompareUnits)
	return nil
}

// loadRevisions reads all stored revisions of a deployment, oldest first. There are few, and they
// are needed only for a rollout or a rollback.
func (x *records) loadRevisions(ctx context.Context, key string) ([]model.Revision, error) {
	var found [][]byte
	_, err := x.view(ctx, func(reader storage.Reader) error {
		found = nil
		return storage.ScanPrefix(reader, storage.RevisionsOf(key), func(_, value []byte) (bool, error) {
			found = append(found, bytes.Clone(value))
			return true, nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("load revisions of deployment %s: %w", key, err)
	}
	revisions := make([]model.Revision, 0, len(found))
	for _, document := range found {
		revision, err := model.ParseRevision(document)
		if err != nil {
			return nil, fmt.Errorf("load revisions of deployment %s: %w", key, err)
		}
		revisions = append(revisions, revision)
	}
	return revisions, nil
}

// dropLoaded drops a deployment's cached unit records.
func (x *records) dropLoaded(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.loaded, key)
}

func (x *records) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.loaded, key)
	delete(x.written, key)
}
