package etcd

import (
	"bytes"
	"context"
	"encoding/json"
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

// Legacy package managers store documents under the same keys as we do, but without the line that
// the store owns. They store a unit's id under deployments/KEY/clusters/CLUSTER. The leader adopts
// both, on the condition that they have not changed since they were read. It adopts a package with
// the same command that a client would send, and a deployment together with its units; see
// takeover.go.

// legacyDoc is a document in etcd that this program did not write.
type legacyDoc struct {
	value []byte
	// revision is the revision that wrote the document, and made the one that created its key. made
	// is known only if the document was loaded.
	revision, made int64
	// updated is the time of the last write, according to the document.
	updated time.Time
}

func newLegacyDoc(value []byte, revision, made int64) legacyDoc {
	var times struct {
		UpdatedAt time.Time `json:"updated_at"`
	}
	// An unreadable document gets the zero time, and is refused.
	_ = json.Unmarshal(value, &times)
	return legacyDoc{value: present(value), revision: revision, made: made, updated: times.UpdatedAt}
}

// writtenWithin reports whether the document was written less than limit ago.
func (d legacyDoc) writtenWithin(limit time.Duration, now time.Time) bool {
	age := now.Sub(d.updated)
	return -limit < age && age < limit
}

// overwritesLegacy returns the documents that e changes but that another writer wrote and that
// still await adoption. They must be adopted first, or the other write would be lost.
func (s *Store) overwritesLegacy(e *entry, ops []*op) (keys []string) {
	if ops[0].repairing() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range e.changes {
		if s.pending(string(c.Key)) {
			keys = append(keys, string(c.Key))
		}
	}
	return keys
}

// adoption is a document to adopt, or the reason why it cannot be adopted.
type adoption struct {
	key string
	doc legacyDoc
	err error
	// command builds the adoption's command, from a state that includes all earlier adoptions.
	command func(r storage.Reader) (storage.Command, error)
	// deployment is the deployment to adopt, and ids are its units by cluster.
	deployment model.Deployment
	ids        map[string]string
}

// adoptions sorts documents for adoption: first unreadable ones, then packages, each after its
// dependencies, then deployments with their units.
func adoptions(legacy map[string]legacyDoc, units unitsLeft, now time.Time) []adoption {
	var unread, list, deployments []adoption
	var packages []model.Package
	for _, key := range slices.Sorted(maps.Keys(legacy)) {
		a := adoption{key: key, doc: legacy[key]}
		if !strings.HasPrefix(key, storage.PackagePrefix) {
			a.deployment, a.err = legacyDeployment(key, a.doc.value)
			a.ids = units[a.deployment.Key]
			a.command = func(r storage.Reader) (storage.Command, error) {
				d := a.deployment
				if err := dropCopiedFunctions(r, &d); err != nil {
					return nil, err
				}
				return takeOverCommand(r, d, a.ids, now)
			}
			deployments = append(deployments, a)
			continue
		}
		var p model.Package
		if p, a.err = legacyPackage(key, a.doc.value); a.err != nil {
			unread = append(unread, a)
			continue
		}
		packages = append(packages, p)
	}
	if ordered, err := model.PackageOrder(packages); err == nil {
		packages = ordered
	}
	for _, p := range packages {
		key := storage.PackagePrefix + p.Name
		list = append(list, adoption{key: key, doc: legacy[key], command: func(storage.Reader) (storage.Command, error) {
			return storage.NewPutPackage(p, storage.Upsert, 0)
		}})
	}
	return slices.Concat(unread, list, deployments)
}

func legacyPackage(key string, value []byte) (model.Package, error) {
	p, _, err := model.DecodePackage(value, model.JSON)
	if model.Unrunnable(err) != nil {
		err = nil // already stored, so keep it as it is
	}
	if err == nil && storage.PackagePrefix+p.Name != key {
		err = fmt.Errorf("it is named %q", p.Name)
	}
	return p, err
}

func legacyDeployment(key string, value []byte) (model.Deployment, error) {
	d, _, err := model.DecodeDeployment(value, model.JSON)
	if model.Unrunnable(err) != nil {
		err = nil
	}
	if err == nil && storage.DeploymentPrefix+d.Key != key {
		err = fmt.Errorf("its key is %q", d.Key)
	}
	return d, err
}

// adoptDocuments adopts the documents that other writers have left so far. term, if not 0, is the
// term of the leader run. A document waits for its units unless it is needed now.
func (s *Store) adoptDocuments(ctx context.Context, term uint64, commit committing, needed ...string) error {
	legacy, mappings := s.left()
	if len(legacy) == 0 {
		return nil
	}
	units, _, err := findUnits(s.current.Load().tree, mappings)
	if err != nil {
		return err
	}
	if term == 0 {
		defer s.taken.sum(s.logger) // this node may have no adopter running
	}
	now := time.Now().UTC()
	var errs []error
	for _, a := range adoptions(legacy, units, now) {
		switch {
		case a.err != nil:
			errs = append(errs, s.reject(ctx, commit, a.key, a.doc, a.err))
		case a.deployment.Key != "" && !slices.Contains(needed, a.key) && !settledDocument(a.deployment, a.doc, mappings, now):
			if term != 0 { // the leader tries again
				errs = append(errs, fmt.Errorf("%q was written a moment ago, and has no units yet", a.key))
			}
		default:
			errs = append(errs, s.adoptDocument(ctx, commit, a, term))
		}
	}
	return errors.Join(errs...)
}

// left returns the documents that can be adopted, and all mappings.
func (s *Store) left() (map[string]legacyDoc, map[string]mapping) {
	s.mu.Lock()
	defer s.mu.Unlock()
	legacy := map[string]legacyDoc{}
	for key, doc := range s.legacy {
		if !same(s.refused[key], doc.value) {
			legacy[key] = doc
		}
	}
	return legacy, maps.Clone(s.mappings)
}

// adoptDocument replaces the legacy document with our version of it.
func (s *Store) adoptDocument(ctx context.Context, commit committing, a adoption, term uint64) error {
	key, found := a.key, a.doc
	tree := s.current.Load().tree
	command, err := a.command(tree)
	if err != nil {
		return fmt.Errorf("take over %q: %w", key, err)
	}
	o := newOp(storage.Request{Command: command, LeaderTerm: term})
	// The other writer may write again in the meantime. Do not overwrite a value that was not read.
	o.repairs, o.conditions = []string{key}, []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.keys.of(key)), "=", found.revision)}
	s.takesOver(o, tree, a.deployment.Key, a.ids)
	if ours, err := tree.Get([]byte(key)); ours == nil {
		o.proposal.At = writtenAt(found.value, o.proposal.At)
	} else if err != nil {
		return err
	}
	result, err := commit(ctx, o)
	switch {
	case err == nil && result.ResourceVersion != result.Index:
		// The state already has the same document, but etcd still holds the legacy bytes.
		return s.repair(ctx, commit, key, found.value)
	case err == nil:
		s.metrics.adopted.Inc()
		s.taken.add(s.logger, key, 1, len(a.ids))
		return nil
	case result.Code != "" && (term == 0 || term == s.current.Load().head.Term):
		return s.reject(ctx, commit, key, found, err)
	}
	return fmt.Errorf("take over %q: %w", key, err)
}

// writtenAt returns the document's creation time, or else its last update time, or else now.
func writtenAt(document []byte, now time.Time) time.Time {
	var times struct {
		CreatedAt time.Time `json:"created_at"`
		Metadata  struct {
			CreatedAt time.Time `json:"created_at"`
		} `json:"metadata"`
		UpdatedAt time.Time `json:"updated_at"`
	}
	if json.Unmarshal(document, &times) != nil {
		return now
	}
	for _, at := range []time.Time{times.CreatedAt, times.Metadata.CreatedAt, times.UpdatedAt} {
		if !at.IsZero() && !at.After(now) {
			return at.UTC()
		}
	}
	return now
}

// reject leaves a document in place and reports why. If it overwrote one of ours, however, ours is
// restored, because it would otherwise be lost with the last copy. The legacy document is then put
// aside.
func (s *Store) reject(ctx context.Context, commit committing, key string, doc legacyDoc, why error) error {
	ours, err := s.current.Load().tree.Get([]byte(key))
	if err != nil {
		return err
	}
	if ours == nil {
		s.refuse(key, doc.value, why)
		return nil
	}
	request, cancel := s.attempt(ctx)
	_, err = s.client.Put(request, s.keys.of(rejectedPrefix+key), string(doc.value))
	cancel()
	if err == nil {
		err = s.repair(ctx, commit, key, doc.value)
	}
	if err != nil {
		return fmt.Errorf("put aside %q: %w", key, err)
	}
	s.notePutAside(key, why)
	s.logger.Error("a value from an earlier package manager cannot be taken over; it is put aside, and the previous value is put back",
		"key", key, "aside", s.keys.of(rejectedPrefix+key), "err", why)
	return nil
}

// refuse leaves a document or a unit in place and reports why. It does not become part of the
// state.
func (s *Store) refuse(key string, value []byte, why error) {
	s.mu.Lock()
	s.refused[key] = value
	s.mu.Unlock()
	s.noteRejected(key, why)
	s.logger.Error("a value from an earlier package manager cannot be taken over; it is left where it is", "key", key, "err", why)
}

// reconsider schedules a retry of the refused documents that mention a package, because that
// package has changed. The caller holds mu.
func (s *Store) reconsider(name string) {
	for key, value := range s.refused {
		if _, left := s.legacy[key]; left && bytes.Contains(value, []byte(`"`+name+`"`)) {
			delete(s.refused, key)
			s.wakeAdopter()
		}
	}
}

// noteRejected records, for Details, why a key was not adopted.
func (s *Store) noteRejected(key string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejected[key] = why.Error()
}

// notePutAside is like noteRejected, for a value that stays rejected although the key holds ours
// again.
func (s *Store) notePutAside(key string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.aside[key]; known || len(s.aside) < maxRejected {
		s.aside[key] = why.Error()
	}
}
