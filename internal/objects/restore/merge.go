package restore

import (
	"context"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// merge makes the backup of a restore to a time, which the request has only previewed, and records that it exists. It
// does not wait for an offline site, because the changes might expire meanwhile.
//
// This is the beginning of the step Filling, and no step of its own, so that programs see the steps that they know.
func (w *worker) merge(ctx context.Context, f *facts) error {
	if err := w.acquireSlot(ctx); err != nil {
		return err
	}
	w.progress.restart("merging backup " + f.Merge.Base + " with the later changes")
	w.hasBegunTransfer = true
	_, err := w.Archive.MergePreviewed(wait.OnProgress(ctx, w.progress.move), &f.deployment, f.Folder, f.Backup, *f.Merge)
	if isLasting(err) {
		return w.record(ctx, f, model.RestoreCanceling, w.explain(err))
	}
	if err != nil {
		return err
	}
	w.progress.begin()
	return w.advance(ctx, f, func(_ *facts, next *storage.ObjectRestore) ([]model.Event, error) {
		next.Merge = nil
		return nil, nil
	})
}

// isLasting reports whether an error of the archive means that a file is gone or damaged, so that no retry can help.
func isLasting(err error) bool {
	code := model.CodeOf(err)
	return code == model.CodeNotFound || code == model.CodeConflict
}
