//go:build linux

package campaign

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// watcher follows all changes to packages, across servers and faults, and keeps them until they are
// checked.
type watcher struct {
	client *client.Client
	id     int
	// since is the Raft index at which the watch starts.
	since uint64

	mu sync.Mutex // guards what follows
	// seen holds the changes in order of arrival.
	seen []seen
	// restarts counts how often the watch had to start over because a server had already discarded the changes that
	// came next. The server reported that with CodeGone, so missing those changes does not fail the test.
	restarts int
	// isComplete is false if the watch has started over since the last check, and may therefore have missed changes.
	isComplete bool
	err        error
}

type seen struct {
	index uint64
	name  string
}

func newWatcher(c *cluster, id int, since uint64) (*watcher, error) {
	cfg := client.DefaultConfig()
	cfg.Servers = nil
	// Each watcher starts with a different server.
	for i := range c.servers {
		cfg.Servers = append(cfg.Servers, "http://"+c.servers[(id+i)%len(c.servers)].address(apiPort))
	}
	cfg.Timeout = writeRetryLimit
	// Use an HTTP client without a timeout, because a watch stream lasts longer than the timeout for single requests.
	cfg.HTTP = &http.Client{Transport: c.http.Transport}
	api, err := client.New(cfg)
	return &watcher{client: api, id: id, since: since, isComplete: true}, err
}

// run watches until ctx ends.
func (w *watcher) run(ctx context.Context) {
	since := w.since
	for ctx.Err() == nil {
		stream := w.client.Watch(ctx, since, storage.KindPackage)
		for {
			change, err := stream.Next()
			if err != nil {
				if ctx.Err() == nil {
					since = w.lost(err)
					wait.For(ctx, 100*time.Millisecond)
				}
				break
			}
			w.mu.Lock()
			w.seen = append(w.seen, seen{change.Index, change.Key})
			w.mu.Unlock()
		}
		stream.Close()
	}
}

// lost records why a stream ended, and returns the index to resume from.
func (w *watcher) lost(err error) (since uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if answered, ok := errors.AsType[*client.Error](err); ok && answered.Code == model.CodeGone {
		w.restarts++
		w.isComplete = false
		return answered.OldestIndex
	}
	w.err = errors.Join(w.err, fmt.Errorf("watcher %d: %w", w.id, err))
	return 0
}

// reached returns an error unless the watcher has seen a change to the named package.
func (w *watcher) reached(name string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return w.err
	}
	if !slices.ContainsFunc(w.seen, func(s seen) bool { return s.name == name }) {
		return fmt.Errorf("watcher %d has not seen %s", w.id, name)
	}
	return nil
}

// verify checks that the changes arrived in order, and that each write arrived exactly once. It then
// clears the changes.
func (w *watcher) verify(writes []ackedWrite) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.err
	times := map[seen]int{}
	var newest uint64
	for _, s := range w.seen {
		if s.index < newest {
			err = errors.Join(err, fmt.Errorf("watcher %d saw index %d after %d", w.id, s.index, newest))
		}
		newest = s.index
		if times[s]++; times[s] == 2 {
			err = errors.Join(err, fmt.Errorf("watcher %d saw the change of %s at index %d twice", w.id, s.name, s.index))
		}
	}
	for _, m := range writes {
		if w.isComplete && times[seen{m.index, m.name}] == 0 {
			err = errors.Join(err, fmt.Errorf("watcher %d did not see the change of %s to version %s at index %d", w.id, m.name, m.version, m.index))
		}
	}
	w.seen, w.isComplete = nil, true
	return err
}
