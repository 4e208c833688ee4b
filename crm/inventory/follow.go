package inventory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// kinds are the kinds of documents that the inventory holds.
var kinds = []storage.Kind{storage.KindCluster, storage.KindClusterHealth, storage.KindDeployment, storage.KindUnit}

// prefixes are the key prefixes under which the documents are stored, in the order of kinds.
var prefixes = []string{storage.ClusterPrefix, storage.ClusterHealthPrefix, storage.DeploymentPrefix, storage.UnitPrefix}

// pageSize is how many documents are read in one Store.View call, because that read transaction must not stay open for
// long.
const pageSize = 256

// follow loads the stored documents into a snapshot, publishes it to readers, and applies changes until an error
// occurs. loaded reports whether it got as far as publishing.
//
// The stream of changes is opened before the first page of documents is read, so no change is missed. A page may be
// newer than the changes that are applied to it afterward. Such a change reverts a document only until the stream has
// reached the log index of the last page, and nothing is published before then.
func (i *Inventory) follow(ctx context.Context) (loaded bool, err error) {
	watcher, err := i.store.Watch(ctx, storage.WatchOptions{Kinds: kinds})
	if err != nil {
		return false, fmt.Errorf("watch inventory: %w", err)
	}
	defer watcher.Close()
	s := newSnapshot()
	target, err := i.load(ctx, s)
	if err != nil {
		return false, fmt.Errorf("load inventory: %w", err)
	}
	index, err := i.catchUp(ctx, watcher, s, target)
	if err != nil {
		return false, fmt.Errorf("catch up with the store: %w", err)
	}
	s.keepObservedTimes(i.current.Load())
	i.former.noteGone(i.current.Load(), s, i.included.Load())
	i.publish(s, index, nil)
	i.metrics.loads.Inc()
	for {
		events, index, err := i.next(ctx, watcher)
		if err != nil {
			return true, err
		}
		if len(events) == 0 {
			i.include(index)
			continue
		}
		s := i.current.Load().edit()
		i.publish(s, index, i.applyAll(s, events))
	}
}

// catchUp applies the stream's changes to s until it has reached target, and returns the index that
// it reached.
func (i *Inventory) catchUp(ctx context.Context, watcher storage.Watcher, s *snapshot, target uint64) (uint64, error) {
	for emptyLooks := 0; ; {
		events, index, err := i.pollChanges(ctx, watcher)
		if err != nil {
			return 0, err
		}
		i.applyAll(s, events)
		if index >= target {
			return index, nil
		}
		if len(events) == 0 {
			wait.For(ctx, wait.Backoff(emptyLooks, retryMin/50, retryMin))
			emptyLooks++
		}
	}
}

// pollChanges returns the changes that the watcher has now, without waiting for more.
func (i *Inventory) pollChanges(ctx context.Context, watcher storage.Watcher) ([]storage.Event, uint64, error) {
	lookCtx, cancel := context.WithCancel(ctx)
	cancel()
	events, index, err := watcher.Next(lookCtx)
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		err = nil
	}
	return events, index, err
}

// load reads all documents in pages, and returns the log index at which the last page was read.
func (i *Inventory) load(ctx context.Context, s *snapshot) (uint64, error) {
	var index uint64
	for n, prefix := range prefixes {
		start := []byte(prefix)
		for start != nil {
			var next []byte
			info, err := i.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
				var err error
				next, err = i.loadPage(r, s, kinds[n], prefix, start)
				return err
			})
			if err != nil {
				return 0, err
			}
			index, start = max(index, info.Index), next
		}
	}
	return index, nil
}

// loadPage reads one page of documents from start. It returns the key to continue from, or nil
// after the last page.
func (i *Inventory) loadPage(r storage.Reader, s *snapshot, kind storage.Kind, prefix string, start []byte) ([]byte, error) {
	var next []byte
	count := 0
	err := r.Scan(start, storage.PrefixEnd([]byte(prefix)), func(key, value []byte) (bool, error) {
		if count == pageSize {
			next = bytes.Clone(key)
			return false, nil
		}
		count++
		i.put(s, kind, string(key[len(prefix):]), value, time.Time{})
		return true, nil
	})
	return next, err
}

// applyAll applies changes and returns the names of the affected clusters.
func (i *Inventory) applyAll(s *snapshot, events []storage.Event) map[string]bool {
	touched, now := map[string]bool{}, time.Now()
	i.former.note(events)
	for _, e := range events {
		if e.Kind == storage.KindCluster || e.Kind == storage.KindClusterHealth {
			touched[e.Key] = true
		}
		if e.Type == storage.EventDelete {
			remove(s, e.Kind, e.Key)
		} else {
			i.put(s, e.Kind, e.Key, e.Document, now)
		}
	}
	return touched
}

// put adds a document to the snapshot. No release writes unreadable documents, but if one appears, it is logged and
// treated as absent so that the rest keeps working. now is when this node saw the change; it is zero for a document
// from the initial load, whose age is unknown.
func (i *Inventory) put(s *snapshot, kind storage.Kind, key string, document []byte, now time.Time) {
	if err := put(s, kind, key, document, now); err != nil {
		i.metrics.unreadable.Inc()
		i.logger.Error("document in the store cannot be read", "kind", kind, "key", key, "err", err)
		remove(s, kind, key)
	}
}

func put(s *snapshot, kind storage.Kind, key string, document []byte, now time.Time) error {
	switch kind {
	case storage.KindCluster:
		spec, err := model.ParseCluster(document)
		if err != nil {
			return err
		}
		entry := s.entry(key)
		spec.Name, entry.spec = key, &spec
		s.setCluster(key, entry)
	case storage.KindClusterHealth:
		health, err := model.ParseClusterHealth(document)
		if err != nil {
			return err
		}
		s.setCluster(key, s.entry(key).setHealth(&health, now))
	case storage.KindDeployment:
		var d storedPlacement // nothing else is decoded, because observed states change often
		if err := storage.DecodeFields(document, &d); err != nil {
			return fmt.Errorf("parse stored deployment: %w", err)
		}
		s.setClass(key, d.Package+"."+d.Class)
		s.setRules(key, d.rulesOf(key))
	case storage.KindUnit:
		unit, err := model.ParseUnit(document)
		if err != nil {
			return err
		}
		deployment, cluster, id, ok := splitUnit(key)
		if !ok {
			return fmt.Errorf("unit key %q does not have three parts", key)
		}
		needsUplink := unit.NeedsUplink != nil && unit.Phase != model.UnitDeleting
		s.setUnit(UnitRef{Deployment: deployment, Cluster: cluster, Unit: id, CRMID: unit.CRMID, Phase: unit.Phase, NeedsUplink: needsUplink, Ailment: unit.Ailment()})
	}
	return nil
}

func remove(s *snapshot, kind storage.Kind, key string) {
	switch kind {
	case storage.KindCluster:
		entry := s.entry(key)
		s.setCluster(key, clusterEntry{health: entry.health, noted: entry.noted})
	case storage.KindClusterHealth:
		s.setCluster(key, clusterEntry{spec: s.entry(key).spec})
	case storage.KindDeployment:
		s.setClass(key, "")
		s.setRules(key, nil)
	case storage.KindUnit:
		if deployment, cluster, unit, ok := splitUnit(key); ok {
			s.dropUnit(deployment, cluster, unit)
		}
	}
}

// splitUnit splits DEPLOYMENT/CLUSTER/UNIT into its parts.
func splitUnit(key string) (deployment, cluster, unit string, ok bool) {
	deployment, rest, ok := strings.Cut(key, "/")
	if !ok {
		return "", "", "", false
	}
	cluster, unit, ok = strings.Cut(rest, "/")
	return deployment, cluster, unit, ok
}
