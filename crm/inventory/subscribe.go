package inventory

import (
	"reflect"
	"slices"
	"strings"
)

// Change describes a cluster that was added or removed, or whose document or recorded health
// changed. Adding or removing units is not a Change.
type Change struct {
	Cluster string
	// Before is nil for an added cluster, and After for a removed one. A cluster that was removed
	// and added again has both, with different CreatedAt.
	Before, After *ClusterView
}

type subscriber struct{ fn func(Change) }

// Subscribe calls fn with every change from now on, in order, from Run's goroutine. Each call comes
// after readers can see the change and before WaitFor returns for it. fn must not block or call
// WaitFor. The first load counts as a change of every cluster. A later subscriber should call
// Clusters after subscribing, and may then get changes that it has already seen. After cancel, fn
// is not called again, but a call in progress may finish.
func (i *Inventory) Subscribe(fn func(Change)) (cancel func()) {
	s := &subscriber{fn: fn}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.subscribers = append(slices.Clip(i.subscribers), s)
	return func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.subscribers = slices.DeleteFunc(slices.Clone(i.subscribers), func(other *subscriber) bool { return other == s })
	}
}

// publish makes a snapshot current and notifies the subscribers of changes. touched names the
// clusters that may have changed; nil means any.
func (i *Inventory) publish(s *snapshot, index uint64, touched map[string]bool) {
	before := i.current.Swap(s)
	changes := differences(before, s, touched)
	i.mu.Lock()
	subscribers := i.subscribers
	i.mu.Unlock()
	for _, change := range changes {
		for _, sub := range subscribers {
			sub.fn(change)
		}
	}
	select {
	case <-i.ready:
	default:
		close(i.ready)
	}
	i.include(index)
}

// differences returns the clusters that differ between two snapshots, sorted by name.
func differences(before, after *snapshot, touched map[string]bool) []Change {
	if touched == nil {
		touched = map[string]bool{}
		note := func(name string, _ *clusterEntry) bool {
			touched[name] = true
			return true
		}
		before.clusters.Scan(note)
		after.clusters.Scan(note)
	}
	var changes []Change
	for name := range touched {
		had, has := before.visible(name), after.visible(name)
		if had == nil && has == nil || reflect.DeepEqual(had, has) {
			continue
		}
		change := Change{Cluster: name}
		if had != nil {
			view := before.view(name, had)
			change.Before = &view
		}
		if has != nil {
			view := after.view(name, has)
			change.After = &view
		}
		changes = append(changes, change)
	}
	slices.SortFunc(changes, func(a, b Change) int { return strings.Compare(a.Cluster, b.Cluster) })
	return changes
}

// visible returns the entry of an existing cluster, or nil.
func (s *snapshot) visible(name string) *clusterEntry {
	if entry, known := s.clusters.Get(name); known && entry.spec != nil {
		return entry
	}
	return nil
}
