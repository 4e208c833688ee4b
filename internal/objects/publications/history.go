package publications

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A publication is a named file of objects that is delivered to sites, and its last versions are kept. An undo
// publishes the objects of such an earlier version as a new version, so the sites receive it like any other.

// Undo publishes the objects of the version with the given number again. If number is 0, it chooses the last version
// before the current objects were published. Call Request.Check first.
func (s *State) Undo(ctx context.Context, rq *Request, number uint64) (none model.PublishResult, _ error) {
	present := s.find(rq.Name)
	if present == nil {
		return none, errNoPublication(rq.Name)
	}
	if number == 0 && s.isSuspended(present) {
		return none, model.Errorf(model.CodeConflict, "the control plane was restored, so the history may lack the last versions; publish the present file, or name a version with --to-version")
	}
	kept := present.Kept()
	at, err := chooseVersion(kept, number)
	if err != nil {
		return none, err
	}
	var f *file
	if err := rq.Archive.ReadPublicationFile(ctx, s.key, present.At(kept[at]), func(export io.Reader) (err error) {
		f, err = readFile(export, rq.Deployment)
		return err
	}); err != nil {
		return none, model.Errorf(model.CodeOf(err), "version %d: %s", kept[at].Version, backup.ViewerMessage(err))
	}
	for _, later := range kept[at+1:] {
		if err := rq.read(ctx, present.At(later), f.clearOthers); err != nil {
			rq.Warn(fmt.Sprintf("the entries that version %d has added may stay: %s", later.Version, backup.ViewerMessage(err)))
		}
	}
	return s.publish(ctx, rq, f, kept[at].Version)
}

// chooseVersion returns the index in kept of the version that an undo returns to. If number is 0, each further undo
// goes back one more version.
func chooseVersion(kept []storage.PublishedVersion, number uint64) (int, error) {
	present := len(kept) - 1
	if at := versionIndex(kept, number); at >= 0 {
		return at, nil
	}
	if number != 0 {
		return 0, model.Errorf(model.CodeNotFound, "version %d is not kept; the history has the versions %d to %d", number, kept[0].Version, kept[present].Version)
	}
	origin := present
	for origin >= 0 && kept[origin].ReturnsTo != 0 {
		origin = versionIndex(kept, kept[origin].ReturnsTo)
	}
	for at := origin - 1; at >= 0; at-- {
		if kept[at].Sum != kept[origin].Sum { // some versions change only the selector
			return at, nil
		}
	}
	return 0, model.Errorf(model.CodeConflict, "no earlier version with other objects is kept; publish the right file, or see --history")
}

// versionIndex returns the index in kept of the version with the given number, or -1 if that version is not kept.
func versionIndex(kept []storage.PublishedVersion, number uint64) int {
	return slices.IndexFunc(kept, func(v storage.PublishedVersion) bool { return v.Version == number })
}

// clearOthers finds the file's object with the same id as o, and adds a null for each entry that only o has. An undo
// uses it to erase the entries that later versions added.
func (f *file) clearOthers(o model.Object) {
	if at, isCommon := f.find(o); isCommon && !bytes.Equal(f.lines[at].text, f.lineOf(o).text) {
		f.clear(at, o.Entries, func(model.ObjectValue) bool { return true })
	}
}

// withVersion appends next to the history in kept, and drops the oldest versions beyond the limit. Each version has a
// count of its numbers that are zero (Zeros), which later helps to decide whether zeros in a new file are normal. If
// next is an undo, the undone versions get the counts of the version that next returns to, so that the zeros of a wrong
// file don't make later zeros look normal.
func withVersion(kept []storage.PublishedVersion, next storage.PublishedVersion) []storage.PublishedVersion {
	if at := versionIndex(kept, next.ReturnsTo); at >= 0 {
		for later := at + 1; later < len(kept); later++ {
			kept[later].Zeros = kept[at].Zeros
		}
	}
	return append(kept[max(0, len(kept)+1-model.KeptPublicationVersions):], next)
}
