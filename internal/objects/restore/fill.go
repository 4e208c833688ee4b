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

// mostFills is how often the objects are written before a difference ends the restore. A power cut explains one.
const mostFills = 3

// filling is how far this leader has come with the first step. A new leader begins again, and finds most objects
// written.
type filling struct {
	// export reads the backup, once that was found intact.
	export func(context.Context, io.Writer) error
	// writtenBy is the process of the data grid that has taken all objects, and digest is theirs.
	writtenBy string
	digest    objects.Digest
	// spools means that some objects reach the files only when the data grid's pod starts anew.
	spools bool
	// isCleared means that the claim which was in the way is saved, or was given up.
	isCleared bool
	// isCompared means that a later process has returned the same objects, from the volume with volumeID.
	isCompared bool
	volumeID   string
	spoilt     int
}

var errRestarting error = &kube.Error{Kind: kube.ErrNotYet, Message: "the isolated data grid restarts, so that its files are on the disk"}

// fill writes the backup to the new claim, compares it, and records the switch.
func (w *worker) fill(ctx context.Context, f *facts, site *kube.Restoration) error {
	if !w.filling.isCompared {
		err := w.fillClaim(ctx, f, site)
		if errors.Is(err, objects.ErrNotWritten) {
			w.filling.writtenBy = ""
			w.filling.spoilt++
		}
		if refusal, isFinal := errors.AsType[finalError](err); isFinal || w.filling.spoilt >= mostFills {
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
	// The live data grid would have to wait for the claim.
	if err := site.Close(ctx); err != nil {
		return err
	}
	return w.record(ctx, f, model.RestoreSwitching, "")
}

// finalError is an error that no further attempt can mend.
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
		if err := w.transfer(ctx, grid, "writing the objects to claim "+f.Claim, func(g *grids.Map) error { return w.writeWithinRoom(ctx, site, g) }); err != nil {
			return err
		}
		w.filling.writtenBy = grid.Process
	}
	if grid.Process == w.filling.writtenBy {
		// The platform syncs its files only when it opens them.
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
	if err := w.takeTurn(ctx); err != nil {
		return err
	}
	b, err := w.Archive.Find(ctx, w.key, f.Folder, f.Backup)
	if err == nil {
		w.filling.export, err = w.Archive.Check(ctx, b)
	}
	if code := model.CodeOf(err); code == model.CodeNotFound || code == model.CodeConflict {
		return finalError{err}
	}
	return err
}

// unsavedError is why the objects on a claim that is in the way can't be saved.
type unsavedError struct {
	error
	advice string
}

func (e unsavedError) Unwrap() error { return e.error }

// clearName saves the objects on a claim that is about to be deleted. It does that even if an earlier restore has, because
// a missing disk may have returned under that claim. Only a person may give up objects that were never saved.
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
	case time.Since(w.unreadableSince) < patienceForDisk:
		return unsavedError{err, fmt.Sprintf("claim %s was saved before, so the restore goes on after ten minutes, or after %s", f.Claim, kubectl)}
	}
	w.saved, w.filling.isCleared = "", true
	return nil
}

// roomInterval is how often the free space is checked while objects are written.
const roomInterval = 3 * time.Second

// writeWithinRoom stops before the disk is full, because the classes that serve may write to it too.
func (w *worker) writeWithinRoom(ctx context.Context, site *kube.Restoration, g *grids.Map) error {
	lack := site.CheckRoom(ctx)
	if lack != nil {
		return lack
	}
	ctx, stop := context.WithCancel(ctx)
	var checking sync.WaitGroup
	checking.Go(func() {
		for lack == nil && wait.For(ctx, roomInterval) {
			lack = site.CheckRoom(ctx)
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
	w.filling.digest, w.filling.spools, err = g.Fill(ctx, export, w.progress.add)
	if model.CodeOf(err) == model.CodeInvalid {
		return finalError{err}
	}
	return err
}

func (w *worker) compare(ctx context.Context, g *grids.Map) error {
	if w.filling.spools {
		if err := g.RequireMarks(ctx); err != nil {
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
