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
	// scanInterval is how often all documents are scanned for references to modules. Between scans, only changed
	// packages and deployments are read, so the cost of a write does not grow with the number of documents. New
	// references in scripts and revisions can wait for the next scan: their modules are already on a majority of the
	// nodes, or were found earlier through a package.
	scanInterval = 10 * time.Minute
	// checkInterval is how often the local copy of a referenced module is checked against its hash, even if nobody
	// reads it.
	checkInterval = 24 * time.Hour
	// retryMin and retryMax bound the pause before a missing module is asked for again.
	retryMin, retryMax = time.Second, time.Minute
	// rescanDelay applies while this node lacks a needed module. It is the time from a change of a package or
	// deployment to the next full scan, which may show that the module is no longer needed.
	rescanDelay = 10 * time.Second
)

// Run fetches the modules that stored documents refer to, until ctx is done. It needs no quorum.
func (s *Store) Run(ctx context.Context, store storage.Store) {
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() { s.runFetches(ctx) })
	for {
		s.cfg.Folder.tidy()
		// follow returns when the next scan is due, and also when a backup is restored or a Raft snapshot is installed,
		// because that ends its watch. The next scan then finds the new documents.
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
	// Open the watch before the scan, so that no change is missed between them.
	watcher, err := store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindPackage, storage.KindDeployment, storage.KindRevision}})
	if err != nil {
		return err
	}
	defer watcher.Close()
	names, err := storage.Query(ctx, store, storage.ReadOptions{Consistency: storage.Stale}, ReadReferences)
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
				s.named.add(IDUnderBaseURL(s.cfg.BaseURL, url))
			}
		}
		if rescan == nil && len(s.MissingIDs()) > 0 {
			rescan = time.AfterFunc(rescanDelay, cancel)
			defer rescan.Stop()
		}
	}
}

// MissingIDs returns the sorted ids of the needed modules that this node lacks. A module is needed if a data grid may
// be unable to restart without it; see References.Needed. MissingIDs does no I/O.
func (s *Store) MissingIDs() (ids []string) {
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

// runFetches verifies each referenced module when its check is due, and fetches it if it is missing or damaged.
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
		file, _, err := s.OpenLocal(id)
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

// referencedSet holds the modules that stored documents refer to, and schedules the checks of their local copies.
type referencedSet struct {
	// changed signals that the check of some module has become due.
	changed chan struct{}

	mu sync.Mutex // guards the maps
	// due is when each module is checked next; the zero time means now.
	due map[string]time.Time
	// needed holds the ids that References.Needed returned, and absent holds the ids of the modules that this node was
	// found to lack.
	needed, absent map[string]bool
}

// found notes whether this node has an intact copy of a module.
func (n *referencedSet) found(id string, here bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; named && !here {
		n.absent[id] = true
	} else {
		delete(n.absent, id)
	}
}

func (n *referencedSet) has(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, named := n.due[id]
	return named
}

// replace sets the whole list of referenced modules. Modules that are new in the list, or whose file is not present,
// become due for a check.
func (n *referencedSet) replace(ids, needed []string, present map[string]int64) {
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

// add records a reference to a module. The module becomes due for a check if it is new, or if it is needed now and was
// not before.
func (n *referencedSet) add(id string, needed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; !named || needed && !n.needed[id] {
		n.due[id], n.needed[id] = time.Time{}, needed
		n.signal()
	}
}

// check makes a referenced module due for a check now, unless a check is already scheduled within retryMax. It is
// called when a request for the module finds no intact copy. Without the exception, two nodes with damaged copies would
// keep triggering each other's checks by asking each other for the module.
func (n *referencedSet) check(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Until(n.due[id]) > retryMax {
		n.due[id] = time.Time{}
		n.signal()
	}
}

// schedule sets the time of a module's next check, if a document still refers to the module.
func (n *referencedSet) schedule(id string, after time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, named := n.due[id]; named {
		n.due[id] = time.Now().Add(after)
	}
}

// next returns the module whose check is due first. If there is none, id is "" and due is checkInterval from now.
func (n *referencedSet) next() (id string, due time.Time) {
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

func (n *referencedSet) signal() {
	wait.Wake(n.changed)
}
