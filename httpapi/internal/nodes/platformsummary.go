package nodes

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// platformSummary is the platform-wide state that belongs to no single document.
type platformSummary struct {
	Failover model.FailoverSummary `json:"failover"`
	Backup   model.BackupSummary   `json:"backup"`
}

// Summary returns an operator's overview of the whole platform.
func (h *Handlers) Summary(rq web.Request) error {
	var answer platformSummary
	err := rq.Read(func(r storage.Reader) error {
		answer.Failover = model.FailoverSummary{}
		newest, err := newestEvent(r, storage.EventQuery{Kind: model.EventAboutCluster, Name: model.AllClusters},
			model.EventFailoverBraked, model.EventFailoverResumed)
		if err == nil && newest != nil && newest.Reason == model.EventFailoverBraked {
			answer.Failover = model.FailoverSummary{Braked: true, Since: &newest.At, Message: newest.Message}
		}
		return err
	})
	if err != nil {
		return err
	}
	if answer.Backup, err = h.backups.get(rq.Node); err != nil {
		return err
	}
	return rq.AnswerValue(answer)
}

// newestEvent returns the newest event with one of the reasons, or nil.
func newestEvent(r storage.Reader, q storage.EventQuery, reasons ...string) (found *model.Event, err error) {
	q.NewestFirst = true
	err = storage.ListEvents(r, q, func(e model.Event, _ []byte) (bool, error) {
		for _, reason := range reasons {
			if e.Reason == reason {
				found = &e
				return false, nil
			}
		}
		return true, nil
	})
	return found, err
}

const (
	// backupSummaryTTL is how long the state of the backups is cached. Reading it means listing remote storage, and
	// many clients may ask.
	backupSummaryTTL = 30 * time.Second
	// backupListTimeout is the timeout for listing the backups at their destinations.
	backupListTimeout = 2 * time.Second
)

// backupSummaryCache caches the state of the backups.
type backupSummaryCache struct {
	mu   sync.Mutex
	at   time.Time
	last model.BackupSummary
}

// get returns the state of the backups. Concurrent callers wait for the running check and share
// its result.
func (b *backupSummaryCache) get(node *web.Node) (model.BackupSummary, error) {
	if node.Snapshots == nil {
		return model.BackupSummary{Destinations: []string{}}, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.at.IsZero() || time.Since(b.at) >= backupSummaryTTL {
		ctx, cancel := context.WithTimeout(node.Base, backupListTimeout)
		defer cancel()
		now, err := readBackupSummary(ctx, node)
		if err != nil {
			return now, err
		}
		b.at, b.last = time.Now(), now
	}
	seen := b.last
	seen.Running = node.Snapshots.Running() // never cached, because it changes constantly
	seen.LastError = cmp.Or(seen.LastError, node.Snapshots.Warning())
	return seen, nil
}

// forget invalidates the cache.
func (b *backupSummaryCache) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = time.Time{}
}

// summarizeBackups fills b with the time and size of this control plane's newest backup, and the time of the next
// scheduled one. list has all backups, newest first. Those of other control planes, which may use the same destination,
// are skipped. So are backups dated in the future: they come from a clock that was ahead, and the scheduler ignores
// them too.
func summarizeBackups(b *model.BackupSummary, list []model.StoredBackup, interval time.Duration) {
	newest, soon := map[string]time.Time{}, time.Now().Add(time.Minute)
	var oldest time.Time // the oldest among each destination's newest backup
	for _, stored := range list {
		if stored.ClusterID != b.ClusterID || stored.CreatedAt.After(soon) {
			continue
		}
		if b.NewestAt == nil {
			b.NewestAt, b.NewestBytes = &stored.CreatedAt, stored.Size
		}
		if _, known := newest[stored.Destination]; !known && !stored.OutsideSchedule {
			newest[stored.Destination], oldest = stored.CreatedAt, stored.CreatedAt
		}
	}
	if b.Scheduled && len(newest) > 0 && len(newest) == len(b.Destinations) {
		b.NextAt = new(oldest.Add(interval))
	}
}

func readBackupSummary(ctx context.Context, node *web.Node) (model.BackupSummary, error) {
	interval := node.Snapshots.Interval()
	seen := model.BackupSummary{
		Scheduled: interval > 0, Destinations: append([]string{}, node.Snapshots.Destinations()...), ClusterID: node.Store.Status().ClusterID,
	}
	list, err := node.Snapshots.List(ctx)
	switch {
	case err != nil && model.CodeOf(err) == model.CodeFailedPrecondition:
		return seen, nil // no destination is configured
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		seen.LastError = "the backup destination does not respond"
	case err != nil:
		seen.LastError = err.Error()
	default:
		summarizeBackups(&seen, list, interval)
	}
	// The timeout above was only for the backup destination. This read is local.
	_, err = node.Store.View(node.Base, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		event, err := newestEvent(r, storage.EventQuery{Kind: model.EventAboutNode}, model.EventBackupFailed, model.EventBackupRecovered)
		if err == nil && event != nil && event.Reason == model.EventBackupFailed && seen.Scheduled {
			seen.LastError, seen.FailingSince = event.Message, &event.At
		}
		return err
	})
	return seen, err
}
