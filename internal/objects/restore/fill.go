package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A restore writes a backup's objects to a new claim (PersistentVolumeClaim), and then compares them with the backup.
// maxFillAttempts is how many times it tries before a mismatch cancels the restore. A single mismatch can be caused by
// a power cut.
const maxFillAttempts = 3

// filling is this leader's progress in the step Filling. It is not stored: a new leader starts the step again, and
// finds most objects already written.
type filling struct {
	// export writes the backup's objects to a writer. It is nil until the backup was verified.
	export func(context.Context, io.Writer) error
	// writtenBy identifies the data grid process that has accepted all objects, and digest is the digest of those
	// objects.
	writtenBy string
	digest    objects.Digest
	// spools means that some objects could not be written through the data grid's API. They wait in a folder on the
	// volume (the spool), and are added to the data grid's files only when its pod is recreated.
	spools bool
	// isCleared concerns an old claim that has the name that the new claim needs. It means that the old claim may be
	// deleted, because its objects were backed up, or were given up as unreadable.
	isCleared bool
	// isCompared means that the data grid, after a restart, returned the same objects as were written. volumeID
	// identifies the volume that it read them from.
	isCompared bool
	volumeID   string
	mismatches int
}

var errRestarting error = &kube.Error{Kind: kube.ErrNotYet, Message: "the isolated data grid restarts, so that its files are on the disk"}

// fill writes the backup to the new claim, verifies the result, and advances the record to the step Switching.
func (w *worker) fill(ctx context.Context, f *facts, site *kube.Restoration) error {
	if !w.filling.isCompared {
		err := w.fillClaim(ctx, f, site)
		if errors.Is(err, objects.ErrNotWritten) {
			w.filling.writtenBy = ""
			w.filling.mismatches++
		}
		if refusal, isFinal := errors.AsType[finalError](err); isFinal || w.filling.mismatches >= maxFillAttempts {
			w.Archive.Logger.Warn("restore of objects is canceled", "deployment", w.key, "cluster", w.cluster, "err", err, "cause", errors.Unwrap(err))
			if isFinal {
				err = refusal.error
			}
			return w.record(ctx, f, model.RestoreCanceling, w.explain(err))
		}
		if err != nil {
			return err
		}
	}
	// Remove the temporary, isolated data grid that has filled the new claim. Otherwise the unit's own data grid would
	// have to wait for that claim when it moves there.
	if err := site.Close(ctx); err != nil {
		return err
	}
	return w.record(ctx, f, model.RestoreSwitching, "")
}

// finalError is an error that no retry can fix.
type finalError struct{ error }

func (w *worker) fillClaim(ctx context.Context, f *facts, site *kube.Restoration) error {
	if err := w.checkBackup(ctx, f); err != nil {
		return err
	}
	if err := w.clearName(ctx, f, site); err != nil {
		return err
	}
	if err := site.CreateClaim(ctx); err != nil {
		return err
	}
	grid, err := site.Open(ctx, f.Claim, w.filling.spools && w.filling.writtenBy != "")
	if err != nil {
		return err
	}
	if w.filling.writtenBy == "" {
		if err := w.transfer(ctx, grid, "writing the objects to claim "+f.Claim, func(g *grids.Map) error { return w.writeCheckingSpace(ctx, site, g) }); err != nil {
			return err
		}
		w.filling.writtenBy = grid.Process
	}
	if grid.Process == w.filling.writtenBy {
		// Restart the data grid before the comparison, because it syncs its files to disk only when it opens them.
		if err := site.Restart(ctx, grid); err != nil {
			return err
		}
		return errRestarting
	}
	return w.transfer(ctx, grid, "comparing the objects with the backup", func(g *grids.Map) error { return w.compare(ctx, g) })
}

// checkBackup reads the whole backup once, before anything changes in the cluster.
func (w *worker) checkBackup(ctx context.Context, f *facts) error {
	if w.filling.export != nil {
		return nil
	}
	if err := w.acquireSlot(ctx); err != nil {
		return err
	}
	b, err := w.Archive.Find(ctx, w.key, f.Folder, f.Backup)
	if err == nil {
		w.filling.export, err = w.Archive.VerifyAndOpen(ctx, b)
	}
	if isLasting(err) {
		return finalError{err}
	}
	return err
}

// unsavedError says why the objects on an old claim, which the restore must delete, can't be backed up.
type unsavedError struct {
	error
	advice string
}

func (e unsavedError) Unwrap() error { return e.error }

// If an old claim has the name that the new claim needs, the restore must delete the old one. clearName first backs up
// its objects. It does so even if an earlier restore has already backed up that claim, because a disk that was missing
// then may have returned since. If the objects were never backed up and can't be read, only a person may give them up.
func (w *worker) clearName(ctx context.Context, f *facts, site *kube.Restoration) error {
	old, err := site.Replaced(ctx, f.Claim)
	if err != nil || old == nil || w.filling.isCleared {
		w.saved = ""
		return err
	}
	heir := old.SavedAs
	if heir == "" && f.Previous.OfLoss {
		heir = f.Previous.Backup
	}
	w.unreadableSince = cmp.Or(w.unreadableSince, time.Now())
	kubectl := fmt.Sprintf("kubectl -n %s delete pvc %s", site.Namespace(), f.Claim)
	switch err := w.save(ctx, f, site, f.Claim, heir); {
	case err == nil:
	case old.SavedAs == "":
		return unsavedError{err, fmt.Sprintf("no backup has the objects on claim %s; to go on without them, run %s", f.Claim, kubectl)}
	case time.Since(w.unreadableSince) < unreadableClaimTimeout:
		return unsavedError{err, fmt.Sprintf("claim %s was saved before, so the restore goes on after ten minutes, or after %s", f.Claim, kubectl)}
	}
	w.saved, w.filling.isCleared = "", true
	return nil
}

// spaceCheckInterval is how often the free space is checked while objects are written.
const spaceCheckInterval = 3 * time.Second

// writeCheckingSpace writes the backup's objects, but stops before the disk is full, because running classes may write
// to the same disk.
func (w *worker) writeCheckingSpace(ctx context.Context, site *kube.Restoration, g *grids.Map) error {
	lack := site.CheckDiskSpace(ctx)
	if lack != nil {
		return lack
	}
	ctx, stop := context.WithCancel(ctx)
	var checking sync.WaitGroup
	checking.Go(func() {
		for lack == nil && wait.For(ctx, spaceCheckInterval) {
			lack = site.CheckDiskSpace(ctx)
		}
		stop()
	})
	err := w.write(ctx, g)
	stop()
	checking.Wait()
	return cmp.Or(lack, err)
}

func (w *worker) write(ctx context.Context, g *grids.Map) (err error) {
	var reading sync.WaitGroup
	defer reading.Wait()
	export, pipe := io.Pipe()
	defer func() { _ = export.Close() }() // it ends the reading
	reading.Go(func() { pipe.CloseWithError(w.filling.export(ctx, pipe)) })
	w.filling.digest, w.filling.spools, err = g.LoadExport(ctx, export, w.progress.add)
	if model.CodeOf(err) == model.CodeInvalid {
		return finalError{err}
	}
	return err
}

func (w *worker) compare(ctx context.Context, g *grids.Map) error {
	if w.filling.spools {
		if err := g.RequireGuard(ctx); err != nil {
			return err
		}
	}
	found, err := g.Digest(ctx, w.progress.add)
	if err != nil {
		return err
	}
	w.filling.volumeID = g.VolumeID()
	if w.filling.isCompared = found == w.filling.digest; !w.filling.isCompared {
		return &model.Error{Code: model.CodeConflict, Message: "the objects on the new claim differ from the backup after a restart", Err: objects.ErrNotWritten}
	}
	return nil
}
