package modules

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// scanInterval is how often all documents are read. Between scans only changed packages and
	// deployments are, so the cost of a write does not grow with the fleet. Scripts and revisions
	// wait for the scan: a majority has their modules, or a package named them before.
	scanInterval = 10 * time.Minute
	// checkInterval is how often the hash of a module that nobody reads is verified.
	checkInterval = 24 * time.Hour
	// retryMin and retryMax bound the pause before a missing module is asked for again.
	retryMin, retryMax = time.Second, time.Minute
	// rescanDelay is how soon a change leads to a scan while a module is missing. It may no longer be needed.
	rescanDelay = 10 * time.Second
)

// Run fetches the modules that stored documents name, until ctx is done. It needs no quorum.
func (s *Store) Run(ctx context.Context, store storage.Store) {
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() { s.runFetches(ctx) })
	for {
		s.cfg.Folder.tidy()
		// A restore or a snapshot also ends the watch, and the next scan sees what it brought.
		err := s.follow(ctx, store)
		s.deps.Logger.Debug("the documents are scanned for modules again", "cause", err)
		if !wait.For(ctx, retryMin) {
			return
		}
	}
}

// follow scans all documents, and then watches them until the next scan is due.
func (s *Store) follow(ctx context.Context, store storage.Store) error {
	ctx, cancel := context.WithTimeout(ctx, scanInterval)
	defer cancel()
	// The watch comes first, so that no change falls between the two.
	watcher, err := store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindPackage, storage.KindDeployment}})
	if err != nil {
		return err
	}
	defer watcher.Close()
	names, err := storage.Query(ctx, store, storage.ReadOptions{Consistency: storage.Stale}, Read)
	if err != nil {
		return err
	}
	present, _ := s.Sizes() // if the folder cannot be read, each check says why
	s.named.replace(names.All(), names.Needed(s.cfg.BaseURL), present)
	var rescan *time.Timer
	for {
		events, _, err := watcher.Next(ctx)
		if err != nil {
			return err
		}
		for _, event := range events {
			for _, url := range URLsIn(event.Document) {
				s.named.add(IDAt(s.cfg.BaseURL, url))
			}
		}
		if rescan == nil && len(s.Lacking()) > 0 {
			rescan = time.AfterFunc(rescanDelay, cancel)
			defer rescan.Stop()
		}
	}
}

// Lacking returns the sorted ids of the needed modules that this node lacks; see Names.Needed. It does
// no I/O.
func (s *Store) Lacking() (ids []string) {
	n := &s.named
	n.mu.Lock()
	defer n.mu.Unlock()
	for id := range n.absent {
		if n.needed[id] {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// runFetches checks each named module when it is due, and fetches it if it is missing or damaged.
func (s *Store) runFetches(ctx context.Context) {
	pauses := map[string]time.Duration{} // of the modules that could not be fetched
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		id, due := s.named.next()
		if timer.Reset(time.Until(due)); time.Now().Before(due) {
			select {
			case <-timer.C:
			case <-s.named.changed:
			case <-ctx.Done():
			}
			continue
		}
		file, _, err := s.OpenHere(id)
		if err == nil {
			err = file.Close()
		} else {
			err = s.fetch(ctx, id, err)
		}
		if s.named.found(id, err == nil); err == nil {
			delete(pauses, id)
			s.named.schedule(id, checkInterval)
			continue
		}
		before := pauses[id]
		pauses[id] = min(max(2*before, retryMin), retryMax)
		s.named.schedule(id, pauses[id])
		if before < retryMax && pauses[id] == retryMax { // once, and not while nodes merely start
			s.deps.Logger.Warn("this node lacks a module that a document names, and keeps asking for it", "module", id, "err", err)
		}
	}
}

// namedSet holds the modules that stored documents name.
type namedSet struct {
	// changed signals that a module became due.
	changed chan struct{}

	mu sync.Mutex // guards the maps
	// due is when each module is checked next; the zero time means now.
	due map[string]time.Time
	// needed holds those of Names.Needed, and absent those that this node was found to lack.
	needed, absent map[string]bool
}

// found notes whether this node has an intact copy of a module.
func (n *namedSet) found(id string, here bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; named && !here {
		n.absent[id] = true
	} else {
		delete(n.absent, id)
	}
}

func (n *namedSet) has(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, named := n.due[id]
	return named
}

// replace sets all named modules. Those that are new or not present become due.
func (n *namedSet) replace(ids, needed []string, present map[string]int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	due, absent := make(map[string]time.Time, len(ids)), map[string]bool{}
	for _, id := range ids {
		_, here := present[id]
		if due[id] = (time.Time{}); here {
			due[id] = n.due[id]
		}
		if !here || n.absent[id] {
			absent[id] = true
		}
	}
	n.due, n.absent, n.needed = due, absent, map[string]bool{}
	for _, id := range needed {
		n.needed[id] = true
	}
	n.signal()
}

// add notes a module. A new one becomes due, and so does one that was not needed before.
func (n *namedSet) add(id string, needed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; !named || needed && !n.needed[id] {
		n.due[id], n.needed[id] = time.Time{}, needed
		n.signal()
	}
}

// check makes a module due, if it is named and no check is near. Two nodes with damaged
// copies would otherwise keep waking each other.
func (n *namedSet) check(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Until(n.due[id]) > retryMax {
		n.due[id] = time.Time{}
		n.signal()
	}
}

// schedule sets the next check of a module, if it is still named.
func (n *namedSet) schedule(id string, after time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; named {
		n.due[id] = time.Now().Add(after)
	}
}

// next returns the module that is due first. If there is none, the time is far away.
func (n *namedSet) next() (id string, due time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	due = time.Now().Add(checkInterval)
	for other, at := range n.due {
		if at.Before(due) {
			id, due = other, at
		}
	}
	return id, due
}

func (n *namedSet) signal() {
	wait.Wake(n.changed)
}
