package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Access records are stored as they are, and are not announced to watchers, because a watcher may
// not be allowed to see them. The access index tells code that made an authorization decision
// whether it must decide again. Changes of the index are announced to the watchers that ask for
// them.

func (a *applier) putAccess(c storage.PutAccess) (storage.Result, error) {
	if rejected, err := a.checkSeen(c.Seen); rejected != nil || err != nil {
		return deref(rejected), err
	}
	result := storage.Result{Index: a.index, Outcome: storage.Unchanged}
	guarded, err := storage.HoldsAccess(a.tx)
	if err != nil {
		return storage.Result{}, err
	}
	rights := false
	if slices.ContainsFunc(c.Records, storage.AccessRecord.IsProject) {
		if err := a.beginCounting(); err != nil {
			return storage.Result{}, err
		}
	}
	for _, r := range c.Records {
		key := []byte(storage.AccessPrefix + r.Key)
		present, err := a.tx.Get(key)
		if err != nil {
			return storage.Result{}, err
		}
		if bytes.Equal(present, r.Document) {
			continue
		}
		switch {
		case present != nil:
			result.Outcome = storage.Updated
		case result.Outcome == storage.Unchanged:
			result.Outcome = storage.Created
		}
		// A new token has no rights until it gets a grant.
		rights = rights || present != nil || !storage.IsTokenRecord(r.Key)
		if err := a.tx.Put(key, bytes.Clone(r.Document)); err != nil {
			return storage.Result{}, err
		}
		if r.IsProject() {
			if _, err := a.raiseFormatTo(storage.ProjectsFormat); err != nil {
				return storage.Result{}, err
			}
		}
	}
	if rights || !guarded && result.Outcome != storage.Unchanged {
		return result, a.rightsChanged()
	}
	return result, nil
}

func (a *applier) deleteAccess(c storage.DeleteAccess) (storage.Result, error) {
	if rejected, err := a.checkSeen(c.Seen); rejected != nil || err != nil {
		return deref(rejected), err
	}
	for _, key := range c.Keys {
		if rejected, err := a.checkProjectRemoval(key); rejected != nil || err != nil {
			return deref(rejected), err
		}
	}
	result := storage.Result{Index: a.index, Outcome: storage.Unchanged}
	for _, name := range c.Keys {
		key := []byte(storage.AccessPrefix + name)
		present, err := a.tx.Get(key)
		if err != nil {
			return storage.Result{}, err
		}
		if present == nil {
			continue
		}
		result.Outcome = storage.Deleted
		if project, is := storage.ProjectOfRecord(name); is {
			if err := a.emptyProject(project); err != nil {
				return storage.Result{}, err
			}
		}
		if err := a.tx.Delete(key); err != nil {
			return storage.Result{}, err
		}
	}
	if result.Outcome == storage.Unchanged {
		return result, nil
	}
	return result, a.rightsChanged()
}

// emptyProject removes what is left in a deleted project. Another team may reuse the name, and must
// find the project empty.
func (a *applier) emptyProject(project string) error {
	for _, remove := range []func(project string) error{a.removeStates, a.removeScripts, a.removeTokens, a.closeEvents} {
		if err := remove(project); err != nil {
			return err
		}
	}
	return nil
}

// removeTokens removes the tokens of a project. They lose their roles in all projects.
func (a *applier) removeTokens(project string) error {
	tokens, err := storage.ListTokens(a.tx)
	for _, t := range tokens {
		if err == nil && t.Project == project {
			err = a.tx.Delete([]byte(storage.AccessPrefix + storage.TokenRecord(t.ID)))
		}
	}
	return err
}

// checkSeen requires that a sender who changes rights has seen the last change of rights, which may
// have revoked the sender's own.
func (a *applier) checkSeen(seen uint64) (*storage.Result, error) {
	index, err := storage.AccessIndex(a.tx)
	if err != nil || index == seen {
		return nil, err
	}
	return a.rejection(model.CodeConflict, "who may do what was changed meanwhile (at index %d); look and try again", index), nil
}

func (a *applier) rightsChanged() error {
	a.events = append(a.events, storage.RightsChanged(a.index))
	return a.tx.Put(storage.AccessIndexKey, strconv.AppendUint(nil, a.index, 10))
}

// takesAccess reports whether a restore includes the backup's access records. It never does if the
// cluster has its own, because a revoked token would become valid again.
func (a *applier) takesAccess(c storage.CommitRestore) (bool, error) {
	guarded, err := storage.HoldsAccess(a.tx)
	if err != nil || guarded || !c.Access || c.Format < storage.AccessFormat {
		return false, err
	}
	return true, a.rightsChanged()
}

// appendAccess is appendCommand for the commands that change access records or move packages.
func appendAccess(b []byte, command storage.Command) (kind, []byte) {
	switch c := command.(type) {
	case storage.DeleteAccess:
		return kindDeleteAccess, appendTexts(binary.AppendUvarint(b, c.Seen), c.Keys)
	case storage.MovePackages:
		return kindMovePackages, appendText(appendTexts(b, c.Names), c.Project)
	}
	c, _ := command.(storage.PutAccess)
	b = binary.AppendUvarint(b, c.Seen)
	b = binary.AppendUvarint(b, uint64(len(c.Records)))
	for _, r := range c.Records {
		b = appendText(appendText(b, r.Key), r.Document)
	}
	return kindPutAccess, b
}

// access decodes what appendAccess encoded.
func (d *decoder) access(k kind) storage.Command {
	if k == kindDeleteAccess {
		return storage.DeleteAccess{Seen: d.uvarint(), Keys: d.texts()}
	}
	c := storage.PutAccess{Seen: d.uvarint()}
	for n := d.count(2); n > 0 && d.err == nil; n-- {
		c.Records = append(c.Records, storage.AccessRecord{Key: string(d.text()), Document: d.text()})
	}
	return c
}
