package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// If one of our documents vanishes from etcd, it is restored, unless a legacy package manager
// deleted it during the takeover trial. Such a deletion is recognized by its order: the legacy
// package manager first deletes the deployment's document, alone in a transaction, and then the
// mappings of its units. To be safe, the dispatcher deletes those units from their clusters again.
// A deployment without units has no mappings. For a package, the legacy package manager deletes
// just the document, even if the package is in use; here only unused packages are deleted.
//
// If one transaction deletes several documents, or a deleted document's units stay mapped, a person
// did it, and the documents are restored.

// removal describes a document that another writer removed.
type removal struct {
	// revision is the revision that removed it.
	revision int64
	// seen is when this node learned of it.
	seen time.Time
	// unmapped is true if the last mapping of its units was removed afterwards.
	unmapped bool
}

// removalPause is how long to wait for evidence that a removal is an intended deletion.
const removalPause = 5 * time.Second

// over reports whether the wait has expired.
func (r removal) over(now time.Time) bool { return now.Sub(r.seen) >= removalPause }

// noteRemoval records that a transaction removed one of our documents and nothing else. It reports
// whether this may be a deletion by a legacy package manager. The caller holds mu.
func (s *Store) noteRemoval(key string, revision int64, others int) bool {
	if s.trial != trialOn || others > 0 || !shared([]byte(key)) {
		return false
	}
	s.removals[key] = removal{revision: revision, seen: time.Now()}
	return true
}

// noteUnmapped records that a mapping is gone. After the trial, the leader itself removes all
// mappings. The caller holds mu.
func (s *Store) noteUnmapped(mapping string) {
	if s.trial != trialOn {
		return
	}
	deployment, _ := splitMapping(mapping)
	r, there := s.removals[storage.DeploymentPrefix+deployment]
	if there && !isMapped(s.mappings, deployment) {
		r.unmapped = true
		s.removals[storage.DeploymentPrefix+deployment] = r
	}
}

func isMapped(mappings map[string]mapping, deployment string) bool {
	prefix := mappingKey(deployment, "")
	for key, m := range mappings {
		if !m.gone && strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}

// removing returns the removed documents that are still undecided.
func (s *Store) removing() map[string]removal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.removals)
}

// oldestRemoval returns the revision of the first undecided removal, or 0. The caller holds mu.
func (s *Store) oldestRemoval() int64 {
	var oldest int64
	for _, r := range s.removals {
		if oldest == 0 || r.revision < oldest {
			oldest = r.revision
		}
	}
	return oldest
}

// meant reports whether, given the state, the removal of a document is an intended deletion.
func (r removal) meant(tree storage.Reader, key string) (bool, error) {
	if name, ok := strings.CutPrefix(key, storage.PackagePrefix); ok {
		used, err := packageInUse(tree, name)
		return !used, err
	}
	if r.unmapped {
		return true, nil
	}
	runs, err := hasUnits(tree, key)
	return !runs, err
}

// hasUnits reports whether a document has recorded units. A package has none.
func hasUnits(tree storage.Reader, key string) (bool, error) {
	deployment, ok := strings.CutPrefix(key, storage.DeploymentPrefix)
	if !ok {
		return false, nil
	}
	return storage.HoldsPrefix(tree, storage.UnitsOf(deployment))
}

// packageInUse reports whether another package depends on the package, or a deployment that is not
// being deleted belongs to it.
func packageInUse(tree storage.Reader, name string) (used bool, err error) {
	err = storage.ByDependency.Scan(tree, name, "", func(string) (bool, error) {
		used = true
		return false, nil
	})
	if used || err != nil {
		return used, err
	}
	err = storage.ByPackage.Scan(tree, name, "", func(key string) (bool, error) {
		document, err := tree.Get(storage.DeploymentKey(key))
		if err != nil {
			return false, err
		}
		d, err := model.ParseDeployment(document)
		used = err == nil && d.DeletionRequestedAt == nil
		return !used, err
	})
	return used, err
}

var errRemovedJustNow = errors.New("it was removed a moment ago, and it is not clear yet whether that was an intended deletion")

// adoptRemovals deletes what a legacy package manager deleted: first deployments, then the packages
// that are no longer in use. Unintended removals are left to be restored.
func (s *Store) adoptRemovals(ctx context.Context, term uint64) error {
	open := s.removing()
	var errs []error
	for progress := true; progress && len(open) > 0; {
		progress = false
		for _, key := range slices.Sorted(maps.Keys(open)) {
			done, err := s.adoptRemoval(ctx, term, key, open[key])
			if err != nil {
				errs = append(errs, fmt.Errorf("delete %q: %w", key, err))
			}
			if done || err != nil {
				delete(open, key)
				progress = true
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(open)) {
		if open[key].over(time.Now()) && s.dismissRemoval(key, open[key]) {
			continue
		}
		errs = append(errs, fmt.Errorf("%q: %w", key, errRemovedJustNow))
	}
	return errors.Join(errs...)
}

// adoptRemoval deletes a document that was removed from etcd, if the removal was intended.
func (s *Store) adoptRemoval(ctx context.Context, term uint64, key string, r removal) (done bool, err error) {
	tree := s.current.Load().tree
	meant, err := r.meant(tree, key)
	if !meant || err != nil {
		return false, err
	}
	document, err := tree.Get([]byte(key))
	if err != nil {
		return false, err
	}
	if strings.HasPrefix(key, storage.DeploymentPrefix) {
		if d, err := model.ParseDeployment(document); err == nil && d.DeletionRequestedAt != nil {
			// It is already being deleted, and keeps its document until that is done.
			return s.dismissRemoval(key, r), nil
		}
	}
	o := newOp(storage.Request{Command: deletionOf(key, storage.ResourceVersion(document)), LeaderTerm: term})
	// It may be written, or come into use, in the meantime.
	o.conditions = []clientv3.Cmp{absent(s.keys.of(key))}
	if _, err := s.submitBounded(ctx, o); err != nil {
		return false, err
	}
	s.logger.Info("an earlier package manager deleted a document, so it is deleted here too", "key", key)
	return true, nil
}

func deletionOf(key string, version uint64) storage.Command {
	if name, ok := strings.CutPrefix(key, storage.PackagePrefix); ok {
		return storage.DeletePackage{Name: name, IfMatch: version}
	}
	return storage.DeleteDeployment{Key: strings.TrimPrefix(key, storage.DeploymentPrefix), IfMatch: version}
}

// dismissRemoval decides that a document is to be restored, unless there is newer information about
// its removal than r. That can happen if etcd was slow.
func (s *Store) dismissRemoval(key string, r removal) (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.removals[key] != r {
		return false
	}
	delete(s.removals, key)
	s.tellForeign(key, true)
	return true
}
