package dispatch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// runStoreWatch watches the store and queues the deployments that change, until ctx ends. If the watch fails, a resync,
// which queues every deployment, makes up for the missed events.
func (r *run) runStoreWatch(ctx context.Context) {
	for ctx.Err() == nil {
		err := r.watchStore(ctx)
		if ctx.Err() != nil {
			return
		}
		if _, ok := errors.AsType[*storage.CompactedError](err); !ok {
			r.deps.Logger.Warn("watching changes failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMax/10)
		}
		// The next watch begins with a resync.
	}
}

func (r *run) watchStore(ctx context.Context) error {
	watcher, err := r.deps.Store.Watch(ctx, storage.WatchOptions{
		Kinds: []storage.Kind{storage.KindDeployment, storage.KindPackage, storage.KindRevision},
	})
	if err != nil {
		return fmt.Errorf("watch deployments and packages: %w", err)
	}
	defer watcher.Close()
	// A resync finds the changes from before the watch began.
	r.requestResync()
	disabled := map[string]bool{}
	for {
		events, _, err := watcher.Next(ctx)
		if err != nil {
			return fmt.Errorf("read changes: %w", err)
		}
		if err := r.queueChanged(ctx, events, disabled); err != nil {
			return err
		}
	}
}

// queueChanged queues the deployments affected by events. The deployments of changed packages are looked up in one read
// transaction, once per package, because thousands of packages may change at once. disabled holds the packages whose
// last event in this watch showed them disabled.
func (r *run) queueChanged(ctx context.Context, events []storage.Event, disabled map[string]bool) error {
	// The value is true if the package was removed, disabled or enabled. Nothing else concerns a pinned deployment.
	packages := map[string]bool{}
	for _, event := range events {
		switch {
		case event.Kind == storage.KindPackage:
			isSwitched := packages[event.Key] || disabled[event.Key] || event.Type != storage.EventPut
			delete(disabled, event.Key)
			if storage.IsDisabled(event.Document) {
				disabled[event.Key], isSwitched = true, true
			}
			packages[event.Key] = isSwitched
		case event.Kind == storage.KindRevision:
			if revision, err := model.ParseRevision(event.Document); err == nil && revision.LiftsWindows { // the API writes no other
				r.pacer.addEdited(revision.DeploymentKey)
			}
		default:
			if known, ours := r.records.recognize(event); !known {
				r.pacer.addEdited(event.Key)
			} else if !ours {
				r.queue.Add(event.Key)
			}
		}
	}
	if len(packages) == 0 {
		return nil
	}
	var keys []string
	_, err := r.view(ctx, func(reader storage.Reader) error {
		keys = nil
		for name, isSwitched := range packages {
			if err := storage.ByPackage.Scan(reader, name, "", func(key string) (bool, error) {
				document, err := reader.Get(storage.DeploymentKey(key))
				if isSwitched || storage.DeploymentGuards(document).Version == "" || bytes.Contains(document, disabledMark) {
					keys = append(keys, key)
				}
				return true, err
			}); err != nil {
				return fmt.Errorf("list deployments of package %s: %w", name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(keys)
	for _, key := range keys {
		r.pacer.addEdited(key)
	}
	return nil
}

// disabledMark is in the status of a deployment whose package is disabled, perhaps since before the watch began.
var disabledMark = []byte(`"reason":"` + plan.ReasonPackageDisabled + `"`)

func (r *run) requestResync() {
	wait.Wake(r.resyncNow)
}

// runResync queues every deployment, on request and periodically.
func (r *run) runResync(ctx context.Context) {
	timer := time.NewTimer(wait.Jitter(r.cfg.ResyncInterval, 0.1))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(wait.Jitter(r.cfg.ResyncInterval, 0.1))
		case <-r.resyncNow:
		}
		if err := r.resync(ctx); err != nil && ctx.Err() == nil {
			r.deps.Logger.Warn("resync failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMin)
			r.requestResync()
		}
	}
}

// resyncPage is the number of keys read per read transaction, so that no transaction stays open long.
const resyncPage = 1000

// resync queues every deployment.
func (r *run) resync(ctx context.Context) error {
	prefix := []byte(storage.DeploymentPrefix)
	start, end := prefix, storage.PrefixEnd(prefix)
	for {
		var keys []string
		_, err := r.view(ctx, func(reader storage.Reader) error {
			keys = keys[:0]
			return reader.Scan(start, end, func(key, _ []byte) (bool, error) {
				keys = append(keys, string(key[len(prefix):]))
				return len(keys) < resyncPage, nil
			})
		})
		if err != nil {
			return fmt.Errorf("list deployments: %w", err)
		}
		for _, key := range keys {
			r.queue.AddRoutine(key)
		}
		if len(keys) < resyncPage {
			return nil
		}
		start = append(storage.DeploymentKey(keys[len(keys)-1]), 0)
	}
}
