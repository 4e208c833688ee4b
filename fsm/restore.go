package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

func (a *applier) stageRestore(c storage.StageRestore) (storage.Result, error) {
	if len(c.Data) == 0 || len(c.Data) > storage.RestorePartBytes {
		return a.reject(model.CodeInvalid, "a part of a restore has 1 to %d bytes, this one %d", storage.RestorePartBytes, len(c.Data))
	}
	if c.Part == 0 {
		ofAnother := func(key, _ []byte) (bool, error) { return !bytes.HasPrefix(key, storage.RestorePartsOf(c.ID)), nil }
		if err := a.deleteWhere([]byte(storage.RestorePrefix), ofAnother); err != nil {
			return storage.Result{}, err
		}
	}
	return storage.Result{Index: a.index, Outcome: storage.Created}, a.tx.Put(storage.RestorePartKey(c.ID, c.Part), c.Data)
}

func (a *applier) abortRestore(c storage.AbortRestore) (storage.Result, error) {
	return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.deleteAll(storage.RestorePartsOf(c.ID))
}

func (a *applier) commitRestore(c storage.CommitRestore) (storage.Result, error) {
	last, restored, err := storage.ReadRestored(a.tx)
	if err != nil {
		return storage.Result{}, err
	}
	if restored && last.ID == c.ID {
		return storage.Result{Index: last.Index, Outcome: storage.Updated, Duplicate: true}, nil
	}
	header, rejected, err := a.checkRestore(c)
	if rejected != nil || err != nil {
		return deref(rejected), err
	}
	base, err := storage.TermBase(a.tx)
	if err != nil {
		return storage.Result{}, err
	}
	takes, err := a.takesAccess(c)
	if err != nil {
		return storage.Result{}, err
	}
	if err := a.replaceState(c, takes); err != nil {
		return storage.Result{}, err
	}
	if err := a.keepProjects(); err != nil {
		return storage.Result{}, err
	}
	if err := a.keepFormat(); err != nil {
		return storage.Result{}, err
	}
	note, err := json.Marshal(storage.Restored{ID: c.ID, Index: a.index, FromCluster: header.ClusterID, FromIndex: header.Index})
	if err != nil {
		return storage.Result{}, err
	}
	if err := a.tx.Put(storage.RestoredKey, note); err != nil {
		return storage.Result{}, err
	}
	base = storage.RestoredTermBase(base, header.TermBase, header.Term)
	if err := a.tx.Put(storage.TermBaseKey, strconv.AppendUint(nil, base, 10)); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.deleteAll([]byte(storage.RestorePrefix))
}

// checkRestore runs all checks before the first write: the file is intact, is the intended one, and
// may replace the current state.
func (a *applier) checkRestore(c storage.CommitRestore) (backup.Header, *storage.Result, error) {
	for part := range c.Parts {
		data, err := a.tx.Get(storage.RestorePartKey(c.ID, part))
		if err != nil {
			return backup.Header{}, nil, err
		}
		if data == nil {
			return backup.Header{}, a.rejection(model.CodeConflict,
				"part %d of %d of the restore is not staged: another restore began, or this one was given up", part, c.Parts), nil
		}
	}
	sum := sha256.New()
	header, err := backup.Inspect(io.TeeReader(backup.StagedFile(a.tx, c.ID, c.Parts), sum))
	if backup.Refused(err) {
		return header, a.rejection(model.CodeInvalid, "%v", err), nil
	}
	if err != nil {
		return header, nil, err
	}
	if !bytes.Equal(sum.Sum(nil), c.Sha256[:]) {
		return header, a.rejection(model.CodeInvalid, "what is staged is another backup than the one that was to be restored"), nil
	}
	if header.Format > max(c.Format, storage.ContentFormat) {
		return header, a.rejection(model.CodeInvalid, "the backup has format %d, which the restore does not say", header.Format), nil
	}
	if a.index <= header.Index {
		return header, a.rejection(model.CodeFailedPrecondition,
			"the backup is of index %d and this cluster at %d: versions would run backwards", header.Index, a.index), nil
	}
	if c.Force {
		return header, nil, nil
	}
	what, err := storage.HoldsDocuments(a.tx)
	if err != nil || what == "" {
		return header, nil, err
	}
	return header, a.rejection(model.CodeConflict, "the cluster holds %s: force the restore to replace all that it holds", what), nil
}

// replaceState writes the differences between the state and the staged backup, which is already
// checked. It walks both in key order.
func (a *applier) replaceState(c storage.CommitRestore, takesAccess bool) error {
	stays := func(key []byte) bool {
		return clustersOwn(key) || !takesAccess && bytes.HasPrefix(key, []byte(storage.AccessPrefix))
	}
	old := &stateCursor{tx: a.tx, stays: func(key []byte) bool { return stays(key) || isKept(key) }}
	_, err := backup.Read(backup.StagedFile(a.tx, c.ID, c.Parts), func(key, value []byte) error {
		if stays(key) {
			return nil
		}
		if err := old.until(key, a.change); err != nil {
			return err
		}
		present, err := a.tx.Get(key)
		if err != nil || bytes.Equal(present, value) || present != nil && isKept(key) {
			return err
		}
		return a.change(bytes.Clone(key), present, bytes.Clone(value))
	})
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return old.until(nil, a.change)
}

// keptRecords are those that a backup only adds to, because a present one is newer. That of a site may say that a
// token is revoked, and that of a restore of objects says what is left to clean up in its cluster.
var keptRecords = []struct {
	prefix string
	format int
}{{storage.SitePrefix, storage.SitesFormat}, {storage.ObjectRestorePrefix, storage.PinnedClassFormat}}

func isKept(key []byte) bool {
	for _, kind := range keptRecords {
		if bytes.HasPrefix(key, []byte(kind.prefix)) {
			return true
		}
	}
	return false
}

// keepFormat raises the format after a restore, which may bring that of a backup without keptRecords.
func (a *applier) keepFormat() error {
	for _, kind := range keptRecords {
		found, err := storage.HoldsPrefix(a.tx, []byte(kind.prefix))
		if err == nil && found {
			_, err = a.raiseFormatTo(kind.format)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// change makes one change of a restore and announces it.
func (a *applier) change(key, old, value []byte) error {
	if event, ok := storage.EventOf(a.index, storage.Change{Key: key, Old: old, Value: value}); ok {
		if err := event.FindProject(a.tx); err != nil {
			return err
		}
		a.events = append(a.events, event)
	}
	if value == nil {
		return a.tx.Delete(key)
	}
	return a.tx.Put(key, value)
}

// clustersOwn reports whether a restore leaves a key alone: the cluster's own keys, and the staged
// backup itself.
func clustersOwn(key []byte) bool {
	return bytes.HasPrefix(key, []byte(storage.RestorePrefix)) ||
		slices.ContainsFunc(storage.OwnKeys, func(own []byte) bool { return bytes.Equal(key, own) })
}

// stateCursor walks over the existing keys during a restore. It reads them in batches, so that they
// can be changed meanwhile.
type stateCursor struct {
	tx storage.Tx
	// stays reports whether a key is left alone.
	stays func(key []byte) bool
	keys  [][]byte
	// from is where the next batch begins; done is true if there is none.
	from []byte
	done bool
}

// cursorStep is how many keys are read at once.
const cursorStep = 512

// until removes every key before end (nil: every key that is left) and moves past
// end itself.
func (c *stateCursor) until(end []byte, change func(key, old, value []byte) error) error {
	for {
		if len(c.keys) == 0 {
			if c.done {
				return nil
			}
			if err := c.fill(); err != nil {
				return err
			}
			continue
		}
		key := c.keys[0]
		order := -1
		if end != nil {
			order = bytes.Compare(key, end)
		}
		if order > 0 {
			return nil
		}
		c.keys = c.keys[1:]
		if order == 0 {
			return nil
		}
		old, err := c.tx.Get(key)
		if err != nil {
			return err
		}
		if err := change(key, old, nil); err != nil {
			return err
		}
	}
}

func (c *stateCursor) fill() error {
	start, seen := c.from, 0
	c.done = true
	return c.tx.Scan(start, nil, func(key, _ []byte) (bool, error) {
		if seen++; seen > cursorStep {
			c.done = false
			return false, nil
		}
		c.from = append(bytes.Clone(key), 0)
		if !c.stays(key) {
			c.keys = append(c.keys, bytes.Clone(key))
		}
		return true, nil
	})
}
