package health

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Limits for the number of clusters and events in one RecordClusterHealth command.
const (
	maxClusters = 256
	maxEvents   = 512
)

// Bounds of the backoff between attempts to write to the store.
const (
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
)

// runRecorder writes changes of cluster health, and their events, to the store until ctx ends or this node's term as
// the leader is over.
func (r *run) runRecorder(ctx context.Context) {
	for wait.On(ctx, r.record) {
		// Wait for further changes, because clusters often change together.
		wait.For(ctx, r.m.cfg.RecordDelay)
		for ctx.Err() == nil {
			command := r.batch()
			if command == nil {
				break
			}
			if len(command.Events) > 0 {
				r.keepOlderEvents(ctx)
			}
			if !r.commit(ctx, *command) {
				return
			}
			r.recorded(command.Clusters)
		}
	}
}

// keepOlderEvents tells the store to retain older events, if it needs to be told. Otherwise the many events that a
// large fleet causes when its clusters connect would push the older ones out of the store. After a failure, this is
// tried again with the next batch of events.
func (r *run) keepOlderEvents(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.m.cfg.StoreTimeout)
	defer cancel()
	needed, err := storage.Query(ctx, r.m.deps.Store, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) (bool, error) {
		return storage.NeedsOlderEvents(reader, r.m.now())
	})
	if err == nil && needed {
		_, err = r.m.deps.Store.Apply(ctx, storage.Request{Command: storage.KeepOlderEvents{}, LeaderTerm: r.term})
	}
	if err != nil {
		r.m.deps.Logger.Debug("older events cannot be kept yet", "err", err)
	}
}

// batch returns the next command, or nil if there is nothing to record.
func (r *run) batch() *storage.RecordClusterHealth {
	r.mu.Lock()
	defer r.mu.Unlock()
	var command storage.RecordClusterHealth
	take := min(len(r.events), maxEvents)
	command.Events = slices.Clone(r.events[:take])
	r.events = slices.Delete(r.events, 0, take)
	told := map[string]bool{}
	for _, event := range command.Events {
		told[event.Name] = true
	}
	obstacles := 0 // each is about as long as the rest of a record
	for name := range r.dirty {
		if len(command.Clusters)+obstacles >= maxClusters {
			break
		}
		delete(r.dirty, name)
		state := &r.entries[name].state
		// A cluster with an event is always written. Its status may have changed and then returned to the recorded one,
		// but the time at which the status began (Since) is new.
		if significant(state.recorded, state.health) || told[name] {
			command.Clusters = append(command.Clusters, storage.NamedHealth{Name: name, Health: state.health})
			obstacles += len(cmp.Or(state.health.OfflineStart, &model.OfflineStart{}).Obstacles)
		}
	}
	if len(command.Clusters) == 0 && len(command.Events) == 0 {
		return nil
	}
	slices.SortFunc(command.Clusters, func(a, b storage.NamedHealth) int { return strings.Compare(a.Name, b.Name) })
	return &command
}

// commit proposes a command until it is known to be applied. It always uses the same id, so the command is applied
// once. It returns false if ctx has ended or there is a newer leader, so that recording should stop.
func (r *run) commit(ctx context.Context, command storage.RecordClusterHealth) bool {
	req := storage.Request{Command: command, ID: rand.Text(), LeaderTerm: r.term}
	for retries := 0; ; retries++ {
		applyCtx, cancel := context.WithTimeout(ctx, r.m.cfg.StoreTimeout)
		// gofail: var healthBeforeRecord struct{}
		_, err := r.m.deps.Store.Apply(applyCtx, req)
		cancel()
		var refusal *model.Error
		switch {
		case err == nil:
			r.m.metrics.records.Inc()
			return true
		case ctx.Err() != nil:
			return false
		case errors.As(err, &refusal) && refusal.Code == model.CodeConflict:
			r.m.deps.Logger.Info("cluster health is recorded by a newer leader", "term", r.term, "err", err)
			return false
		case errors.As(err, &refusal) && refusal.Code == model.CodeInvalid:
			// A retry would be refused too.
			r.m.deps.Logger.Error("record of cluster health was refused", "clusters", len(command.Clusters), "err", err)
			return true
		}
		r.m.deps.Logger.Warn("cluster health could not be recorded yet", "clusters", len(command.Clusters), "err", err)
		wait.For(ctx, wait.Backoff(retries, retryMin, retryMax))
	}
}

// recorded remembers the health that was just written to the store. A cluster whose health has changed again meanwhile
// is marked dirty.
func (r *run) recorded(clusters []storage.NamedHealth) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, written := range clusters {
		e := r.entries[written.Name]
		if e == nil {
			continue
		}
		e.state.recorded = written.Health
		if significant(written.Health, e.state.health) {
			r.dirty[written.Name] = true
		}
	}
}
