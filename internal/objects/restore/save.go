package restore

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// After a restore has moved the data grid to a new claim (PersistentVolumeClaim), it backs up the objects on the old,
// replaced claim. unreadableClaimTimeout is how long it keeps trying if that claim can't be read. The class runs on the
// new claim meanwhile.
const unreadableClaimTimeout = 10 * time.Minute

// finish runs the step Saving: it backs up the replaced objects, and records the end of the restore. If the restore is
// part of a recovery of lost entries (f.Mends), finish continues with the step RestoreMending instead of ending it.
func (w *worker) finish(ctx context.Context, f *facts, site *kube.Restoration) error {
	claim := model.OtherClaim(f.Claim)
	old, err := site.Replaced(ctx, claim)
	if err != nil {
		return err
	}
	var message string
	switch {
	case old == nil:
		message = "nothing was saved, because claim " + claim + " is gone"
	case old.SavedAs != "":
		w.saved, message = old.SavedAs, "the replaced objects are in backup "+old.SavedAs
	case f.ending() != "" && w.saved == "":
		message = notSaved(f, f.ending())
	default:
		heir := ""
		if f.RestoresLoss() {
			heir = f.Backup.ID
		}
		if err = w.save(ctx, f, site, claim, heir); !w.isUnreadable(f, err) {
			return err // the next attempt finds the backup on the claim
		}
		message = notSaved(f, "they can't be read ("+w.explain(err)+")")
	}
	if err := site.Close(ctx); err != nil && !errors.Is(err, kube.ErrNotYet) {
		return err
	}
	if f.Mends && f.ending() == "" {
		return w.record(ctx, f, model.RestoreMending, message)
	}
	return w.record(ctx, f, model.RestoreDone, message)
}

// notSaved is the message of a restore that ends while the replaced objects are only on their claim.
func notSaved(f *facts, because string) string {
	return "the replaced objects were not saved, because " + because + "; they stay on claim " + model.OtherClaim(f.Claim) + ", and the next restore saves them first"
}

// isUnreadable reports whether the temporary data grid that reads the replaced claim has failed in every attempt for
// unreadableClaimTimeout. err is the result of the latest attempt. The time starts over while the unit itself is down,
// as after a power cut, because failures then say nothing about the claim.
func (w *worker) isUnreadable(f *facts, err error) bool {
	code := model.CodeOf(err)
	isOfGrid := errors.Is(err, kube.ErrNotYet) || code == model.CodeClusterFailed || code == model.CodeTooLarge
	switch {
	case !isOfGrid || f.newestUnit().Phase != model.UnitRunning:
		w.unreadableSince = time.Time{}
	case w.unreadableSince.IsZero():
		w.unreadableSince = time.Now()
	}
	return !w.unreadableSince.IsZero() && time.Since(w.unreadableSince) >= unreadableClaimTimeout
}

// save backs up the objects on a replaced claim, and annotates the claim with the new backup's id. heir is the id of
// the backup that was restored in place of those objects. Entries that are on the claim but not in heir then count as
// lost. If heir is "", a person has chosen to discard the objects.
func (w *worker) save(ctx context.Context, f *facts, site *kube.Restoration, claim, heir string) error {
	if w.saved == "" {
		grid, err := site.Open(ctx, claim, false)
		if err != nil {
			return err
		}
		if err := w.transfer(ctx, grid, "saving the replaced objects from claim "+claim, func(g *grids.Map) error { return w.backUp(ctx, f, g, heir) }); err != nil {
			return err
		}
	}
	return site.MarkSaved(ctx, claim, w.saved)
}

func (w *worker) backUp(ctx context.Context, f *facts, g *grids.Map, heir string) error {
	if w.failedTransfers == 0 { // a large backup compares for a minute before its first object; a repeated one only repeats that
		ctx = wait.OnProgress(ctx, w.progress.move)
	}
	b, err := w.Archive.SaveReplaced(ctx, &f.ObjectRestore, heir, func(ctx context.Context, to objects.Output) (int, error) {
		to.OnSlow = w.yieldSlotFunc()
		to.OnUnreadable = nil // the next restore deletes a claim that counts as saved
		return g.ExportAll(ctx, to, func() error { w.progress.add(1); return nil })
	})
	if err == nil {
		w.saved = b.ID
		w.OnBackup(w.key, b)
	}
	return err
}
