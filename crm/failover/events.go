package failover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Reasons of the events that failover records. Events about deployments (Evicted, NoFit, Failback)
// come from the dispatcher, which knows the result of a decision.
const (
	// ReasonBraked means that evictions have stopped because most clusters look lost, and ReasonResumed that they
	// continue. Both events have AllClusters as their subject.
	ReasonBraked  = model.EventFailoverBraked
	ReasonResumed = model.EventFailoverResumed
	// ReasonStarted means that deployments begin to leave a lost cluster. ReasonDropped means that the cluster returned
	// before all of them had left. There are no such reasons for drains: the store itself records an event when a drain
	// is started or canceled.
	ReasonStarted = "FailoverStarted"
	ReasonDropped = "FailoverDropped"
)

// AllClusters takes the place of a cluster's name in events that are about all clusters together.
const AllClusters = model.AllClusters

func (r *run) event(kind model.EventType, cluster, reason, format string, args ...any) model.Event {
	return model.Event{
		At: r.deps.Now().UTC(), Type: kind, Kind: model.EventAboutCluster, Name: cluster, Reason: reason,
		Message: fmt.Sprintf(format, args...), Cluster: cluster,
	}
}

// record queues events and writes all queued events. Events that cannot be written now stay queued:
// a decision must not go unreported because the store was busy.
func (r *run) record(ctx context.Context, events ...model.Event) {
	for _, event := range events {
		r.deps.Logger.Info("failover decided", "reason", event.Reason, "cluster", event.Name, "message", event.Message)
	}
	r.unwritten = append(r.unwritten, events...)
	if len(r.unwritten) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	if r.requestID == "" {
		r.requestID = rand.Text()
		r.sending = len(r.unwritten)
	}
	// A repeated request carries what it carried before, or its id would be
	// refused.
	// gofail: var failoverBeforeRecord struct{}
	_, err := r.deps.Store.Apply(ctx, storage.Request{
		ID: r.requestID, LeaderTerm: r.term, Command: storage.RecordEvents{Events: r.unwritten[:r.sending:r.sending]},
	})
	if err != nil {
		r.figures.failures.Inc()
		if ctx.Err() == nil {
			r.deps.Logger.Warn("recording events failed, will retry", "events", r.sending, "err", err)
		}
		return
	}
	r.unwritten = append([]model.Event(nil), r.unwritten[r.sending:]...)
	r.requestID = ""
}

// newest returns the newest event about a cluster for which accept returns true, and whether there
// is one.
func newest(ctx context.Context, store Store, cluster string, accept func(model.Event) bool) (found model.Event, exists bool, err error) {
	_, err = store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		query := storage.EventQuery{Kind: model.EventAboutCluster, Name: cluster, NewestFirst: true}
		return storage.ListEvents(reader, query, func(event model.Event, _ []byte) (bool, error) {
			if accept(event) {
				found, exists = event, true
			}
			return !exists, nil
		})
	})
	return found, exists, err
}

// restoreMemory rebuilds from the store the Memory that a new leader starts with. The newest ReasonBraked or
// ReasonResumed event shows whether evictions are stopped (Brake). The evictions of the last minute are deducted from
// the rate limit for moves (Budget).
func (r *run) restoreMemory(ctx context.Context) (Memory, error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	event, exists, err := newest(ctx, r.deps.Store, AllClusters, func(e model.Event) bool {
		return e.Reason == ReasonBraked || e.Reason == ReasonResumed
	})
	if err != nil {
		return Memory{}, fmt.Errorf("find out whether the brake is on: %w", err)
	}
	_, placed := r.known.concerned(nil)
	moved := r.known.recentMoves(r.deps.Now().Add(-time.Minute))
	return Memory{
		Brake:  Brake{On: exists && event.Reason == ReasonBraked},
		Budget: Budget{Moves: max(0, r.cfg.burst(placed)-float64(moved)), At: time.Now()},
	}, nil
}

// hasRecordedEvent reports whether this or an earlier leader has recorded an event with the given reason about a
// cluster since begin.
func (r *run) hasRecordedEvent(ctx context.Context, cluster, reason string, begin time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	_, exists, err := newest(ctx, r.deps.Store, cluster, func(e model.Event) bool {
		return e.Reason == reason && !e.At.Before(begin)
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		r.deps.Logger.Warn("events cannot be read", "err", err)
	}
	return exists
}
