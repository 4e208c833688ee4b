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

// records reads and writes what the store has about deployments. write.go has its writes.
type records struct {
	*scope

	// mu guards the fields below.
	mu sync.Mutex
	// loaded holds the records that were last read of each deployment that runs everywhere and has units in
	// transition. Few change between two reconciles.
	loaded  map[string][]*storedUnit
	written map[string]lastWrite
}

// rawState holds the undecoded parts of a Stored.
type rawState struct {
	revision []byte
	units    []*storedUnit
}

// storedUnit is a unit's record with its encoding. record is nil until that is decoded, and then never changes.
type storedUnit struct {
	document string
	record   *model.UnitStatus
}

// load reads everything that is recorded about some deployments in one view, and leaves out those that don't exist.
// more may read something else in that view, or be nil. As much as possible is decoded after the view has ended.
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

// readStored reads one deployment. Its key is empty if it does not exist.
func readStored(reader storage.Reader, key string, known map[string]*storedUnit) (s decision.Stored, docs rawState, err error) {
	if s.Format, err = storage.FormatOfContent(reader); err != nil {
		return s, docs, err
	}
	if s.Restore, err = storage.RestoreToVerify(reader); err != nil {
		return s, docs, err
	}
	document, err := reader.Get(storage.DeploymentKey(key))
	if document == nil || err != nil {
		return s, docs, err
	}
	// Decode this now: it holds the package name and the revision number.
	if s.Deployment, err = model.ParseDeployment(bytes.Clone(document)); err != nil {
		return s, docs, fmt.Errorf("decode deployment: %w", err)
	}
	if s.Package, err = storage.DecodePackageFor(reader, &s.Deployment); err != nil {
		return s, docs, err
	}
	if s.Restoring, err = readRestores(reader, key); err != nil {
		return s, docs, err
	}
	err = docs.read(reader, s.Deployment, known)
	return s, docs, err
}

// knownUnits returns the entries of loaded for some deployments, by document.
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

// dropLoaded frees the records that were last read.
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
