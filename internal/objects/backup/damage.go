package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
)

// VerifyAndOpen verifies the checksum of a whole backup, and returns a function that streams the export from an intact
// copy. A damaged backup is thus rejected before its first object is used, and a restore needs no space on the node's
// disk. Each damaged copy that it finds gets a .damaged marker file.
func (a *Archive) VerifyAndOpen(ctx context.Context, b Backup) (export func(context.Context, io.Writer) error, err error) {
	for _, d := range b.destinations {
		folder := d.in(b.folder)
		if err = checkCopy(ctx, folder, b, io.Discard); err == nil {
			if b.marked { // a person has repaired it
				_ = folder.Remove(ctx, b.ID+damagedSuffix) // the next check tries again
			}
			return func(ctx context.Context, w io.Writer) error { return unpack(ctx, folder, b.dataName(), w) }, nil
		}
		err = a.explainCopy(ctx, d, b, err)
	}
	return nil, err
}

// explainCopy returns the error for users after checkCopy has failed, and marks a damaged copy.
func (a *Archive) explainCopy(ctx context.Context, d Destination, b Backup, err error) error {
	a.Logger.Warn("cannot read a backup of objects", "destination", d.in(b.folder).String(), "id", b.ID, "err", err)
	switch {
	case errors.Is(err, errDiffers):
		a.markDamaged(ctx, d, b)
		return model.Errorf(model.CodeConflict, "backup %s is damaged: its file at %s does not match its checksum; choose another backup", b.ID, d.SettingName)
	case destination.IsArchived(err):
		return model.Errorf(model.CodeConflict, "backup %s is in an archive of %s, such as Glacier; an operator must restore its files there first", b.ID, d.SettingName)
	}
	return d.failure(err)
}

// checkCopy copies a backup's compressed export to the writer to. It returns errDiffers if the export does not match
// the checksum in the backup's .sha256 file (the receipt).
func checkCopy(ctx context.Context, folder destination.Destination, b Backup, to io.Writer) error {
	var sum []byte
	err := read(ctx, folder, b.receiptName(), func(r io.Reader) (err error) {
		sum, err = io.ReadAll(io.LimitReader(r, int64(hex.EncodedLen(sha256.Size))))
		return err
	})
	if err != nil {
		return err
	}
	return verify(ctx, folder, b.dataName(), string(sum), to)
}

// markDamaged writes a .damaged marker file next to one copy of a backup, and records an event. The event also makes
// the leader list the backups again.
func (a *Archive) markDamaged(ctx context.Context, d Destination, b Backup) {
	const text = "This backup did not match its checksum. The mark goes when an export or import finds it intact.\n"
	if err := a.put(ctx, d, b.folder, b.ID+damagedSuffix, int64(len(text)), strings.NewReader(text)); err != nil {
		a.Logger.Warn("cannot mark a damaged backup of objects", "destination", d.in(b.folder).String(), "id", b.ID, "err", err)
	}
	if !b.marked {
		a.recordEvent(ctx, keyOf(b.folder), b.Cluster, model.EventWarning, model.ReasonObjectBackupDamaged, fmt.Sprintf("backup %s%s is damaged at %s", b.ID, ofCluster(b.Cluster), d.SettingName))
	}
}
