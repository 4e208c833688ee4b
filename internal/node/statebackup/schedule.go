package statebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// These are the reasons of the events that this package records.
const (
	ReasonBackupFailed    = model.EventBackupFailed
	ReasonBackupRecovered = model.EventBackupRecovered
	ReasonBackupVanished  = "BackupVanished"
	ReasonRestored        = "InitialRestore"
	ReasonNoBackup        = "NothingToRestore"
)

// clockSkew is how far the clocks of nodes may differ.
const clockSkew = time.Minute

// eventTimeout is the timeout for writing an event.
const eventTimeout = 10 * time.Second

// schedule is the Schedule currently in effect.
type schedule struct {
	Schedule
	// replaced is closed when another schedule replaces this one.
	replaced chan struct{}
}

// Reschedule changes the schedule and the retention limits, with immediate effect.
func (m *Manager) Reschedule(s Schedule) {
	if before := m.times.Swap(&schedule{s, make(chan struct{})}); before != nil {
		close(before.replaced)
	}
}

// Interval returns the time between scheduled backups, or 0 if they are off.
func (m *Manager) Interval() time.Duration {
	if len(m.deps.Destinations) == 0 {
		return 0
	}
	return m.times.Load().Interval
}

// mark returns the tag that the file names of this schedule's backups carry: "hourly" for the default schedule, and
// none for a configured schedule.
func (s *schedule) mark() destination.Trigger {
	if s.IsDefault {
		return destination.TriggerHourly
	}
	return destination.TriggerExplicit
}

// counts reports whether the backup f postpones the next scheduled backup. Hourly and revocation backups never postpone
// a schedule that an operator has configured, because their removal would leave a gap in that schedule.
func (s *schedule) counts(f destination.File) bool {
	return s.IsDefault || f.Trigger == destination.TriggerExplicit
}

// pause waits for d, but returns early if the schedule is replaced.
func (s *schedule) pause(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	wait.On(ctx, s.replaced)
}

// Lead creates the scheduled backups and the backups after revocations, until ctx ends. term is the Raft term in which
// this node is the leader.
func (m *Manager) Lead(ctx context.Context, term uint64) {
	if len(m.deps.Destinations) == 0 {
		return
	}
	var revocations sync.WaitGroup
	defer revocations.Wait()
	revocations.Go(func() { m.followRevocations(ctx, term) })
	m.followSchedule(ctx, term)
}

// followSchedule creates the scheduled backups. The first one is due an interval after the newest existing one.
func (m *Manager) followSchedule(ctx context.Context, term uint64) {
	defer m.metrics.newest.Store(0)
	failing, first := false, true
	for ctx.Err() == nil {
		times := m.times.Load()
		if times.Interval <= 0 {
			m.metrics.newest.Store(0)
			wait.On(ctx, times.replaced)
			continue
		}
		if times.IsDefault && m.awaitsDocuments(ctx) {
			m.metrics.newest.Store(0)
			times.pause(ctx, defaultScheduleCheckInterval)
			continue
		}
		m.metrics.newest.CompareAndSwap(0, m.deps.Now().UnixNano())
		due, pause, err := m.due(ctx, times)
		if times.IsDefault && len(due) > 0 {
			var unknown error
			due, _, unknown = m.safeDestinations(ctx, due)
			pause, err = defaultScheduleCheckInterval, cmp.Or(err, unknown)
		}
		if err == nil && len(due) == 0 {
			times.pause(ctx, pause)
			continue
		}
		if len(due) > 0 {
			// Write only to the destinations that are due. Otherwise, each retry for a failing destination would add a
			// backup at the healthy destinations, and their retention limits would soon remove all older backups.
			_, failed := m.runAt(ctx, due, times.mark(), false)
			err = errors.Join(err, failed)
		}
		if ctx.Err() != nil {
			return
		}
		if first && err == nil {
			// The previous leader may have reported a failure whose recovery has not been reported
			// yet.
			failing = m.hasReportedFailure(ctx)
		}
		first = false
		if (err != nil) != failing {
			failing = err != nil
			m.reportOutcome(ctx, term, err)
		}
		if err != nil {
			times.pause(ctx, wait.Jitter(min(m.cfg.Retry, times.Interval), 0.1))
		}
	}
}

// due returns the destinations whose next backup is due or, if there are none, the time until one
// is. The error covers the destinations that could not be listed; the others proceed without them.
//
// A backup made with a clock that was ahead is ignored. Otherwise no new backup would be created
// until its time has come, even if that takes years.
func (m *Manager) due(ctx context.Context, times *schedule) (due []destination.Destination, pause time.Duration, err error) {
	id, interval := m.deps.Store.Status().ClusterID, times.Interval
	now := m.deps.Now()
	oldest, known := now, true
	for _, d := range m.deps.Destinations {
		files, listed := d.List(ctx)
		if listed != nil {
			err, known = errors.Join(err, fmt.Errorf("%s: %w", d, listed)), false
			continue
		}
		m.warnIfVanished(ctx, d, files)
		var newest destination.File
		for _, f := range files {
			if f.ClusterID == id && times.counts(f) && !f.CreatedAt.After(now.Add(clockSkew)) && (newest.Name == "" || destination.NewestFirst(f, newest) < 0) {
				newest = f
			}
		}
		if newest.Name == "" || !now.Before(newest.CreatedAt.Add(interval)) {
			due = append(due, d)
		}
		if newest.Name == "" {
			known = false
			continue
		}
		if m.last.note(d, newest.Name); newest.CreatedAt.Before(oldest) {
			oldest = newest.CreatedAt
		}
	}
	if known {
		m.metrics.newest.Store(oldest.UnixNano())
	}
	return due, max(0, oldest.Add(interval).Sub(now)), err
}

// hasReportedFailure reports whether the newest event about scheduled backups is a failure.
func (m *Manager) hasReportedFailure(ctx context.Context) (failed bool) {
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	_, err := m.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		failed = false
		return storage.ListEvents(r, storage.EventQuery{Kind: model.EventAboutNode, NewestFirst: true}, func(e model.Event, _ []byte) (bool, error) {
			failed = e.Reason == ReasonBackupFailed
			return !failed && e.Reason != ReasonBackupRecovered, nil
		})
	})
	if err != nil {
		m.deps.Logger.Warn("cannot tell whether earlier backups failed", "err", err)
	}
	return failed
}

// reportOutcome records an event when backups start to fail, and when they recover.
func (m *Manager) reportOutcome(ctx context.Context, term uint64, failure error) {
	event := model.Event{Type: model.EventNormal, Reason: ReasonBackupRecovered, Message: "scheduled backups work again"}
	if failure != nil {
		event = model.Event{Type: model.EventAlarm, Reason: ReasonBackupFailed, Message: failure.Error()}
	}
	m.record(ctx, term, event)
}

// maxMessage limits the length of an error in an event, in bytes.
const maxMessage = 1024

func (m *Manager) record(ctx context.Context, term uint64, event model.Event) {
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	event.At, event.Kind, event.Name = m.deps.Now().UTC(), model.EventAboutNode, m.cfg.Node
	event.Message = strings.ToValidUTF8(event.Message[:min(len(event.Message), maxMessage)], "")
	_, err := m.deps.Store.Apply(ctx, storage.Request{LeaderTerm: term, Command: storage.RecordEvents{Events: []model.Event{event}}})
	if err != nil {
		m.deps.Logger.Warn("event was not recorded", "reason", event.Reason, "err", err)
	}
}
