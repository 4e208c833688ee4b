package dispatch

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// storedState is everything that is recorded about a deployment.
type storedState struct {
	deployment model.Deployment
	// pkg is nil when the package is gone. It may lack what concerns only other deployments.
	pkg   *model.Package
	units []model.UnitStatus // sorted
	// revision is the deployment's newest revision, or nil if there is none yet.
	revision *model.Revision
	// restore is the result of storage.RestoreToVerify.
	restore uint64
	// restoring has the clusters whose objects are being restored.
	restoring map[string]rollout.Restoring
	// index and format describe the state that this was read from.
	index  uint64
	format int
}

// rawState holds the undecoded parts of a storedState.
type rawState struct {
	deployment, revision []byte
	units                []*storedUnit
}

// storedUnit is a unit's record with its encoding. record is nil until that is decoded, and then never changes.
type storedUnit struct {
	document string
	record   *model.UnitStatus
}

// load reads everything that is recorded about a deployment in one view. As much as possible is
// decoded after the view has ended.
func (r *run) load(ctx context.Context, key string) (s storedState, exists bool, err error) {
	var docs rawState
	known := r.knownUnits(key)
	s.index, err = r.view(ctx, func(reader storage.Reader) error {
		docs = rawState{}
		if s.format, err = storage.FormatOfContent(reader); err != nil {
			return err
		}
		if s.restore, err = storage.RestoreToVerify(reader); err != nil {
			return err
		}
		document, err := reader.Get(storage.DeploymentKey(key))
		if document == nil || err != nil {
			return err
		}
		docs.deployment = bytes.Clone(document)
		// Decode this now: it holds the package name and the revision number.
		if s.deployment, err = model.ParseDeployment(docs.deployment); err != nil {
			return fmt.Errorf("decode deployment: %w", err)
		}
		if s.pkg, err = storage.DecodePackageFor(reader, &s.deployment); err != nil {
			return err
		}
		if s.restoring, err = readRestores(reader, key); err != nil {
			return err
		}
		return docs.read(reader, s.deployment, known)
	})
	if err != nil {
		return storedState{}, false, fmt.Errorf("load deployment %s: %w", key, err)
	}
	if docs.deployment == nil {
		return storedState{}, false, nil
	}
	if err := s.decode(docs); err != nil {
		return storedState{}, false, fmt.Errorf("load deployment %s: %w", key, err)
	}
	if s.deployment.SiteSelection != "" {
		r.mu.Lock()
		r.cacheOf(key).loaded = docs.units
		r.mu.Unlock()
	}
	return s, true, nil
}

// knownUnits returns deploymentCache.loaded, by document.
func (r *run) knownUnits(key string) map[string]*storedUnit {
	r.mu.Lock()
	loaded := r.cacheOf(key).loaded
	r.mu.Unlock()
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

func (s *storedState) decode(docs rawState) error {
	if docs.revision != nil {
		revision, err := model.ParseRevision(docs.revision)
		if err != nil {
			return fmt.Errorf("decode revision: %w", err)
		}
		s.revision = &revision
	}
	s.units = slices.Grow(s.units, len(docs.units))
	for _, u := range docs.units {
		if u.record == nil {
			record, err := model.ParseUnit([]byte(u.document))
			if err != nil {
				return fmt.Errorf("decode unit: %w", err)
			}
			u.record = &record
		}
		s.units = append(s.units, *u.record)
	}
	slices.SortFunc(s.units, storage.CompareUnits)
	return nil
}

// loadRevisions reads all stored revisions of a deployment, oldest first. There are few, and they
// are needed only for a rollout or a rollback.
func (r *run) loadRevisions(ctx context.Context, key string) ([]model.Revision, error) {
	var found [][]byte
	_, err := r.view(ctx, func(reader storage.Reader) error {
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
