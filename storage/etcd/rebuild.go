package etcd

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// A rebuild turns the contents of etcd, regardless of who wrote them, into a state that satisfies
// all rules. Documents are authoritative. Derived keys (index keys) are regenerated, orphaned keys
// are deleted, and documents of legacy package managers are adopted with the commands that a leader
// would use. A deployment with recorded units is recovered from its newest revision: if its
// document is gone, it is treated as deleted, and its units are deleted too.

// rebuild is a state under construction.
type rebuild struct {
	tree *memory.Tree
	// why holds the reason for each changed key.
	why map[string]string
	// wanting marks, by key, the deployments of which only units and revisions remain.
	wanting map[string]bool
	// refused lists the documents that cannot be adopted.
	refused []KeyChange
}

// rebuilt builds a state from the contents of l, as the entry of h. Afterwards the machine no
// longer holds its previous state.
func rebuilt(l *loaded, machine Machine, h head, now time.Time) (*rebuild, error) {
	b := &rebuild{tree: l.version.tree.Copy(), why: map[string]string{}, wanting: map[string]bool{}}
	for _, step := range []func() error{
		b.dropUnreadable,
		func() error { return b.restoreOwners(l.legacy, h.Index) },
		func() error { return b.dropOrphans(l.mappings) }, b.index, b.system,
		func() error { return b.requests(machine) },
		func() error { return b.adopt(l, machine, h, now) }, b.usage,
	} {
		if err := step(); err != nil {
			return nil, fmt.Errorf("rebuild the state: %w", err)
		}
	}
	return b, nil
}

// drop removes a key.
func (b *rebuild) drop(key string, format string, args ...any) error {
	b.why[key] = fmt.Sprintf(format, args...)
	return b.tree.Delete([]byte(key))
}

// each calls fn for all pairs under a prefix. fn may change the tree.
func (b *rebuild) each(prefix string, fn func(key, name string, value []byte) error) error {
	type pair struct {
		key   string
		value []byte
	}
	var pairs []pair
	err := storage.ScanPrefix(b.tree, []byte(prefix), func(key, value []byte) (bool, error) {
		pairs = append(pairs, pair{string(key), value})
		return true, nil
	})
	if err != nil {
		return err
	}
	for _, p := range pairs {
		if err := fn(p.key, p.key[len(prefix):], p.value); err != nil {
			return err
		}
	}
	return nil
}

func (b *rebuild) has(key []byte) bool {
	value, _ := b.tree.Get(key)
	return value != nil
}

func (b *rebuild) dropUnreadable() error {
	for _, prefix := range slices.Sorted(maps.Keys(readable)) {
		err := b.each(prefix, func(key, name string, value []byte) error {
			if err := readable[prefix](key, name, value); err != nil {
				return b.drop(key, "cannot be read: %v", err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreOwners recreates the document of each deployment of which only units and revisions remain,
// from its newest revision. A deployment without a revision gets a placeholder, if a legacy package
// manager left a document that will replace it.
func (b *rebuild) restoreOwners(legacy map[string]legacyDoc, index uint64) error {
	generations := map[string]uint64{}
	newest := map[string]model.Revision{}
	note := func(deployment string, generation uint64) {
		if !b.has(storage.DeploymentKey(deployment)) {
			generations[deployment] = max(generations[deployment], generation)
		}
	}
	err := b.each(storage.UnitPrefix, func(_, _ string, value []byte) error {
		u, err := model.ParseUnit(value)
		note(u.DeploymentKey, u.Generation)
		return err
	})
	if err != nil {
		return err
	}
	err = b.each(storage.RevisionPrefix, func(_, _ string, value []byte) error {
		r, err := model.ParseRevision(value)
		note(r.DeploymentKey, r.Generation)
		newest[r.DeploymentKey] = r // they are in order
		return err
	})
	if err != nil {
		return err
	}
	for _, deployment := range slices.Sorted(maps.Keys(generations)) {
		key := storage.DeploymentKey(deployment)
		_, replaced := legacy[string(key)]
		revision, known := newest[deployment]
		if !known && !replaced {
			continue
		}
		user := fmt.Appendf(nil, `"key":%q`, deployment)
		if known {
			if user, err = model.EncodeDeployment(revision.Deployment); err != nil {
				return err
			}
		}
		stamp := storage.Stamp{ResourceVersion: index, Generation: max(1, generations[deployment]), CreatedAt: revision.CreatedAt, UpdatedAt: revision.CreatedAt}
		if err := b.tree.Put(key, storage.BuildDocument(stamp, fmt.Appendf(nil, `"condition":%q`, model.DeploymentPending), user)); err != nil {
			return err
		}
		b.wanting[string(key)] = true
	}
	return nil
}

// dropOrphans deletes the keys that belong to a missing deployment or cluster. Adopted units are
// kept, because they run in their cluster whether or not it is registered.
func (b *rebuild) dropOrphans(mappings map[string]mapping) error {
	owned := func(prefix string, owner func(name string) []byte) error {
		return b.each(prefix, func(key, name string, _ []byte) error {
			if of := owner(name); !b.has(of) {
				return b.drop(key, "there is no %s", of)
			}
			return nil
		})
	}
	deployment := func(name string) []byte {
		first, _, _ := strings.Cut(name, "/")
		return storage.DeploymentKey(first)
	}
	unitsCluster := func(name string) []byte {
		first, rest, _ := strings.Cut(name, "/")
		cluster, _, _ := strings.Cut(rest, "/")
		if _, mapped := mappings[mappingKey(first, cluster)]; mapped {
			return storage.DeploymentKey(first)
		}
		// After the trial, only the record shows that the unit was adopted.
		value, _ := b.tree.Get([]byte(storage.UnitPrefix + name))
		if u, err := model.ParseUnit(value); err == nil && (u.Adoption != "" || u.StandsFor != "") {
			return storage.DeploymentKey(first)
		}
		return storage.ClusterKey(cluster)
	}
	return errors.Join(owned(storage.UnitPrefix, deployment), owned(storage.UnitPrefix, unitsCluster),
		owned(storage.RevisionPrefix, deployment), owned(storage.PublicationsPrefix, deployment),
		owned(storage.ClusterHealthPrefix, func(name string) []byte { return storage.ClusterKey(name) }))
}

// system makes the store's own keys readable. If the cluster id is missing, the first node
// generates one.
func (b *rebuild) system() error {
	var newest uint64
	err := b.each(storage.StoredEventPrefix, func(_, _ string, value []byte) error {
		e, err := model.ParseEvent(value)
		newest = e.Sequence // they are in order
		return err
	})
	if err != nil {
		return err
	}
	sequence, err := b.tree.Get(storage.EventSequenceKey)
	if err != nil {
		return err
	}
	if known, ok := number(sequence); newest > known || sequence != nil && !ok {
		b.why[string(storage.EventSequenceKey)] = "there are newer events"
		if err := b.tree.Put(storage.EventSequenceKey, fmt.Appendf(nil, "%d", newest)); err != nil {
			return err
		}
	}
	if _, err := storage.TermBase(b.tree); err != nil {
		return fmt.Errorf("%w: correct it by hand: commands to clusters are fenced with it", err)
	}
	if _, _, err := storage.ReadRestored(b.tree); err != nil {
		return b.drop(string(storage.RestoredKey), "cannot be read: %v", err)
	}
	return nil
}

// usage recounts the usage of projects, if usage is tracked.
func (b *rebuild) usage() error {
	counts, err := storage.CountsUsage(b.tree)
	if err != nil || !counts {
		return err
	}
	return storage.RecountUsage(b.tree)
}

// requests drops the records of answered requests if they are unreadable.
func (b *rebuild) requests(machine Machine) error {
	err := machine.Load(b.tree)
	if err == nil {
		return nil
	}
	reason := err
	err = b.each(storage.RequestPrefix, func(key, _ string, _ []byte) error {
		return b.drop(key, "cannot be read: %v", reason)
	})
	if err != nil {
		return err
	}
	return machine.Load(b.tree)
}

// adopt adopts the documents of legacy package managers, and deletes deployments of which only
// units remain.
func (b *rebuild) adopt(l *loaded, machine Machine, h head, now time.Time) error {
	r := newRecorder(&version{tree: b.tree})
	units, _, err := findUnits(b.tree, l.mappings)
	if err != nil {
		return err
	}
	for _, a := range adoptions(l.legacy, units, now) {
		reason := a.err
		if reason == nil {
			command, err := a.command(r)
			if err != nil {
				return err
			}
			proposal := storage.Proposal{Request: storage.Request{Command: command}, At: now}
			if !b.has([]byte(a.key)) {
				proposal.At = writtenAt(a.doc.value, now)
			}
			results, _, err := machine.Apply(r, h.Index, h.Term, []storage.Proposal{proposal})
			if err != nil {
				return err
			}
			reason = results[0].Err()
		}
		if reason != nil {
			b.refused = append(b.refused, KeyChange{Key: a.key, Do: doLeave, Why: reason.Error()})
			continue
		}
		delete(b.wanting, a.key)
		b.why[a.key] = "an earlier package manager wrote it"
	}
	for _, key := range slices.Sorted(maps.Keys(b.wanting)) {
		b.why[key] = "its document is gone; its units are removed"
		command := storage.DeleteDeployment{Key: strings.TrimPrefix(key, storage.DeploymentPrefix)}
		results, _, err := machine.Apply(r, h.Index, h.Term, []storage.Proposal{{Request: storage.Request{Command: command}, At: now}})
		if err = errors.Join(err, results[0].Err()); err != nil {
			return err
		}
	}
	b.tree = r.Tree
	return nil
}

// changesTo returns the changes that turn the contents of l into the tree. A value that cannot be
// adopted is left alone unless it overwrote one of ours.
func (b *rebuild) changesTo(l *loaded) ([]storage.Change, error) {
	var changes []storage.Change
	held := func(key []byte) []byte {
		if doc, legacy := l.legacy[string(key)]; legacy {
			// Non-nil even if empty, because the key exists.
			return append([]byte{}, doc.value...)
		}
		value, _ := l.content.tree.Get(key)
		return value
	}
	err := b.tree.Scan(nil, nil, func(key, value []byte) (bool, error) {
		if old := held(key); !bytes.Equal(old, value) {
			changes = append(changes, storage.Change{Key: bytes.Clone(key), Old: old, Value: value})
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	err = l.content.tree.Scan(nil, nil, func(key, old []byte) (bool, error) {
		if !b.has(key) {
			changes = append(changes, storage.Change{Key: bytes.Clone(key), Old: old})
		}
		return true, nil
	})
	for _, key := range l.empty {
		if !b.has([]byte(key)) {
			changes = append(changes, storage.Change{Key: []byte(key)})
		}
	}
	return changes, err
}
