package etcd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A legacy package manager finds a deployment's unit in a cluster through its mapping: the unit's
// id under deployments/KEY/clusters/CLUSTER. Without the mapping, it would delete the deployment
// and leave the unit running. The first takeover therefore starts a trial, during which the legacy
// package manager may come back. During the trial, mappings are written in the same transaction as
// the records that they derive from.
//
// Mappings are not part of the state, because they can always be derived from it. Any other value
// written there names a unit to adopt.

// mapping is a unit's id as stored in etcd, and the revision that wrote it. gone marks a mapping
// that this node deleted, until the watch confirms that.
type mapping struct {
	id       string
	gone     bool
	revision int64
}

// Values of trialKey. If the key is absent, nothing has ever been adopted.
const (
	trialOn   = "on"
	trialOver = "over"
)

func mappingKey(deployment, cluster string) string {
	return storage.DeploymentPrefix + deployment + legacyClusters + cluster
}

func splitMapping(key string) (deployment, cluster string) {
	deployment, cluster, _ = strings.Cut(strings.TrimPrefix(key, storage.DeploymentPrefix), legacyClusters)
	return deployment, cluster
}

// mappingOf returns the key of the mapping for a unit's record.
func mappingOf(unitKey []byte) string {
	parts := strings.Split(string(unitKey[len(storage.UnitPrefix):]), "/")
	return mappingKey(parts[0], parts[1])
}

// unitsAt returns the records of the units that a mapping refers to.
func unitsAt(r storage.Reader, key string) ([]model.UnitStatus, error) {
	deployment, cluster := splitMapping(key)
	var units []model.UnitStatus
	err := storage.ScanPrefix(r, storage.UnitKey(deployment, cluster, ""), func(_, value []byte) (bool, error) {
		u, err := model.ParseUnit(value)
		units = append(units, u)
		return true, err
	})
	return units, err
}

// crmID returns the id that a unit has, or will have, in its cluster.
func crmID(u model.UnitStatus) string { return cmp.Or(u.CRMID, u.ID) }

// mapped returns the correct value of a mapping, or "" if the mapping must not exist. Of several
// units, it picks the one that is serving, or is most likely to.
func mapped(r storage.Reader, key string) (id string, err error) {
	units, err := unitsAt(r, key)
	best := 0
	for _, u := range units {
		rank := 3
		switch {
		case u.Phase == model.UnitDeleting:
			rank = 1
		case u.Adoption == model.AdoptionHeld, u.CRMID == "":
			rank = 2
		case u.Phase == model.UnitRunning:
			rank = 4
		}
		if rank > best {
			id, best = crmID(u), rank
		}
	}
	return id, err
}

// recorded reports whether the unit that a mapping names has a record.
func recorded(r storage.Reader, key, id string) (bool, error) {
	units, err := unitsAt(r, key)
	return slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.ID == id || u.CRMID == id }), err
}

// remapping is a change to a mapping that is committed with an entry.
type remapping struct {
	key, id string
	// before is the current value in etcd, or nil.
	before []byte
}

func (m remapping) value() []byte {
	if m.id == "" {
		return nil
	}
	return []byte(m.id)
}

// remap computes the mapping changes for an entry, including those of the mappings in asked. A
// mapping that names a unit without a record is left alone, because that unit is to be adopted. The
// caller holds mu.
func (s *Store) remap(e *entry, asked []string) ([]remapping, error) {
	if s.trial != trialOn {
		return nil, nil
	}
	keys := map[string]bool{}
	for _, key := range asked {
		keys[key] = true
	}
	for _, c := range e.changes {
		if bytes.HasPrefix(c.Key, []byte(storage.UnitPrefix)) {
			keys[mappingOf(c.Key)] = true
		}
	}
	var changes []remapping
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		id, err := mapped(e.next.tree, key)
		if err != nil {
			return nil, err
		}
		m := remapping{key: key, id: id}
		if known, there := s.mappings[key]; there && !known.gone {
			m.before = []byte(known.id)
			ours, err := recorded(e.base.tree, key, known.id)
			if err != nil {
				return nil, err
			}
			if !ours {
				continue
			}
		}
		if string(m.before) != id {
			changes = append(changes, m)
		}
	}
	return changes, nil
}

// remapped records the mapping changes of an entry from this node. The caller holds mu.
func (s *Store) remapped(e *entry) {
	for _, m := range e.remapped {
		s.mappings[m.key] = mapping{id: m.id, gone: m.id == "", revision: e.next.revision}
	}
}

// noteMapping records a watch event about a mapping. This node may already know of its own later
// writes.
func (s *Store) noteMapping(key string, value []byte, deleted bool, revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch known := s.mappings[key]; {
	case known.revision > revision:
	case deleted:
		delete(s.mappings, key)
		s.noteUnmapped(key)
	default:
		s.mappings[key] = mapping{id: string(value), revision: revision}
	}
}

func (s *Store) noteTrial(value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trial = value
}

// maxRemapped is the maximum number of mappings that one entry corrects.
const maxRemapped = 40

// keepMappings corrects the mappings that do not match the records: those of units recorded before
// the trial began, and those that were deleted from outside. If there are mappings but no trial, it
// starts one.
func (s *Store) keepMappings(ctx context.Context) error {
	tree := s.current.Load().tree
	s.mu.Lock()
	trial, known, removed := s.trial, maps.Clone(s.mappings), maps.Clone(s.removals)
	s.mu.Unlock()
	if trial == "" && len(known) > 0 {
		o := newOp(storage.Request{})
		o.beginTrial(s.keys)
		if _, err := s.submitBounded(ctx, o); err != nil {
			return fmt.Errorf("begin to keep mappings: %w", err)
		}
		trial = trialOn
	}
	if trial != trialOn {
		return s.dropMappings(ctx, tree, known)
	}
	var wrong []string
	last := ""
	err := storage.ScanPrefix(tree, []byte(storage.UnitPrefix), func(unit, _ []byte) (bool, error) {
		key := mappingOf(unit)
		if key == last {
			return true, nil
		}
		last = key
		if deployment, _ := splitMapping(key); removed[storage.DeploymentPrefix+deployment].revision > 0 {
			return true, nil // it will be deleted or restored first
		}
		id, err := mapped(tree, key)
		if m, there := known[key]; err == nil && (!there || m.gone || m.id != id) {
			ours := !there || m.gone
			if !ours {
				ours, err = recorded(tree, key, m.id)
			}
			if ours {
				wrong = append(wrong, key)
			}
		}
		return true, err
	})
	errs := []error{err}
	for keys := range slices.Chunk(wrong, maxRemapped) {
		o := newOp(storage.Request{})
		o.remap = keys
		if _, err := s.submitBounded(ctx, o); err != nil {
			errs = append(errs, fmt.Errorf("keep mappings: %w", err))
		}
	}
	return errors.Join(errs...)
}

// dropMappings deletes the mappings once the trial is over and they are no longer needed.
func (s *Store) dropMappings(ctx context.Context, tree storage.Reader, known map[string]mapping) error {
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(known)), maxRemapped) {
		o := newOp(storage.Request{})
		for _, key := range keys {
			m := known[key]
			ours, err := recorded(tree, key, m.id)
			if err != nil {
				return err
			}
			if ours && !m.gone {
				full := s.keys.of(key)
				o.conditions, o.extra = append(o.conditions, holds(full, []byte(m.id))), append(o.extra, clientv3.OpDelete(full))
			}
		}
		if len(o.extra) == 0 {
			continue
		}
		if _, err := s.submitBounded(ctx, o); err != nil {
			return fmt.Errorf("remove mappings: %w", err)
		}
	}
	return nil
}

// settleMappings returns the operations that correct the mappings after a staged entry. They did
// not fit in the transaction that committed it. Later outside writes are kept.
func (s *Store) settleMappings(v *version) ([]clientv3.Op, error) {
	s.mu.Lock()
	trial := s.trial
	s.mu.Unlock()
	if trial != trialOn {
		return nil, nil
	}
	keys := map[string]bool{}
	for _, c := range v.unsettled {
		if bytes.HasPrefix(c.Key, []byte(storage.UnitPrefix)) {
			keys[mappingOf(c.Key)] = true
		}
	}
	var ops []clientv3.Op
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		id, err := mapped(v.tree, key)
		if err != nil {
			return nil, err
		}
		full := s.keys.of(key)
		unseen := clientv3.Compare(clientv3.ModRevision(full), "<", v.since()+1)
		ops = append(ops, clientv3.OpTxn([]clientv3.Cmp{unseen}, []clientv3.Op{write(full, remapping{id: id}.value())}, nil))
	}
	return ops, nil
}
