package publications

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// requestTimeout limits the steps of a delivery that transfer no objects. A session with a guard (the sidecar in
	// the data grid's pod that receives the objects) has its own timeouts.
	requestTimeout = 2 * time.Minute
	// maxSkippedIndexes limits what a site's volume records about the objects that a delivery has skipped. All of them
	// are counted, but only this many are recorded with their index in the published file.
	maxSkippedIndexes = 10
)

// errOutdated ends a delivery that is no longer wanted. It is no failure.
var errOutdated = errors.New("the publication or the site has changed")

// delivery is one attempt to bring one version of a publication (a named file of objects, such as a price list) to one
// site.
type delivery struct {
	Deps
	key string
	p   *storage.Publication
	at  site
	// onProgress is called with the number of the file's objects that the site has so far. onLedger is called with each
	// ledger (the list of published versions on the volume) that the guard reports.
	onProgress func(objects int)
	onLedger   func(ledger string)

	subject backup.Subject
	guard   *grids.GuardSession
}

func (d *delivery) run(ctx context.Context) error {
	if err := d.connect(ctx); err != nil {
		return err
	}
	defer d.guard.Close()
	d.onLedger(d.guard.Ledger)
	if d.at.ledger = guarded.ParseLedger(d.guard.Ledger); d.at.has(d.p) || d.at.isAhead(d.p) {
		return nil // only the unit's record was behind, and the class's later writes must stay
	}
	mark := guarded.LedgerEntry{ID: d.at.markID(d.p), Stamp: d.p.Stamp, Name: d.p.Name, Version: d.p.Version}
	if d.at.ledger.HighestStamp == 0 {
		if err := d.Archive.PinIfEmptied(ctx, &d.subject, d.at.Cluster, sync.OnceValues(func() (int, error) { return d.count(ctx) })); err != nil {
			return err
		}
	}
	if err := d.Archive.ReadPublicationFile(ctx, d.key, d.p, func(export io.Reader) error {
		if err := d.begin(ctx); err != nil {
			return err
		}
		return d.write(ctx, export, &mark)
	}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := d.guard.CheckNotRestarted(ctx); err != nil { // a data grid that has restarted may have lost a batch
		return err
	}
	return d.note(d.guard.Client.FinishDelivery(ctx, mark))
}

func (d *delivery) note(ledger string, err error) error {
	if err == nil {
		d.onLedger(ledger)
	}
	return err
}

func (d *delivery) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := d.Archive.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		document, err := r.Get(storage.DeploymentKey(d.key))
		if document == nil {
			return cmp.Or(err, errOutdated)
		}
		if d.subject.Deployment, err = model.ParseDeployment(bytes.Clone(document)); err == nil {
			d.subject.Owner, err = backup.OwnerOf(r, d.subject.Project)
		}
		return err
	})
	if err == nil {
		d.guard, err = d.Grids.ConnectToGuard(ctx, &d.subject.Deployment, d.at.UnitStatus)
	}
	return err
}

// count returns the number of objects on the site's volume. It opens a separate session with the guard, because
// unreadable data files end a session and must not block the delivery. If the files are unreadable, count returns a
// huge number, so that the volume does not count as emptied. It is then left to the next backup to decide which older
// backups must be pinned (kept from deletion).
func (d *delivery) count(ctx context.Context) (all int, _ error) {
	own := *d
	if err := own.connect(ctx); err != nil {
		return 0, err
	}
	defer own.guard.Close()
	for _, shard := range own.guard.Shards {
		digest, err := own.guard.Client.Digest(ctx, shard, guarded.Span{}, func(int) {})
		if errors.Is(err, guarded.ErrUnreadable) {
			return math.MaxInt / 2, nil
		}
		if all += digest.Count; err != nil {
			return 0, err
		}
	}
	return all, nil
}

// begin starts the delivery at the guard, if the version is still wanted. A guard refuses a leader whose state is older
// than what its volume has seen, but a new volume has seen nothing, and so would accept a deposed leader. Therefore
// begin reads the newest replicated state, and does so only after the session is attached to the volume.
//
// begin also tells the guard which ledger entries to keep: only those of versions that the site should still have. The
// reason is that a publication whose selector no longer matches the site may share object ids with the one being
// delivered, which then overwrites its objects.
func (d *delivery) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := storage.Query(ctx, d.Archive.Store, storage.ReadOptions{}, func(r storage.Reader) (*State, error) { return ReadState(r, d.key, d.at.Cluster) })
	if err != nil || len(s.sites) == 0 {
		return cmp.Or(err, errOutdated)
	}
	var keep []string
	var reason model.DeliveryReason
	for _, p := range s.wantedAt(s.sites[0]) {
		switch {
		case p.Stamp == d.p.Stamp:
			reason, _ = s.cause(p, s.sites[0])
		case d.at.isAhead(p):
			keep = append(keep, d.at.ledger.EntryFor(p.Name).ID)
		case !s.isSuspended(p): // the ids of a suspended one were not compared
			keep = append(keep, d.at.markID(p))
		}
	}
	if reason != model.DeliveryUnderway {
		return errOutdated
	}
	return d.note(d.guard.Client.BeginDelivery(ctx, s.record.Stamp, keep))
}

// write sends the objects of the export to the guard, and records the skipped objects in mark. If the data grid refuses
// an object, write still delivers all the others.
func (d *delivery) write(ctx context.Context, export io.Reader, mark *guarded.LedgerEntry) (refused error) {
	passed := 0
	_, err := objects.WriteInBatches(export, func(batch []model.Object, _ objects.Digest) (none model.ImportResult, _ error) {
		name := grids.ShardName{Collection: batch[0].Collection, Partition: batch[0].Partition}
		shard, exists := d.guard.Shards[name]
		if !exists {
			return none, model.Errorf(model.CodeConflict, "the data grid lacks partition %d of collection %s; wait for the rollout that adds it, or publish the file again", name.Partition, name.Collection)
		}
		result, err := d.guard.Client.Deliver(ctx, shard, batch)
		for _, f := range result.Failed {
			switch {
			case f.Reason == model.ImportHidden:
				if mark.Skipped++; mark.Skipped <= maxSkippedIndexes {
					mark.SkippedIndexes = append(mark.SkippedIndexes, passed+slices.IndexFunc(batch, func(o model.Object) bool { return o.ID == f.ID }))
				}
			case refused == nil: // the message names no object, because viewers read it
				refused = &model.Error{Code: model.CodeConflict, Message: "the data grid refuses an object, or the class has overwritten it at once; the leader's log names it", Err: errors.New(f.ID + ": " + f.Message)}
			}
		}
		if passed += len(batch); err == nil && refused == nil {
			d.onProgress(passed)
		}
		return none, err
	})
	return cmp.Or(err, refused)
}
