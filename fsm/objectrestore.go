package fsm

import (
	"bytes"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// putObjectRestore needs no deployment, because the leader cleans up after a restore whose deployment is gone.
func (a *applier) putObjectRestore(c storage.PutObjectRestore) (storage.Result, error) {
	key := storage.ObjectRestoreKey(c.Deployment, c.Cluster)
	present, err := a.tx.Get(key)
	switch {
	case err != nil:
		return storage.Result{}, err
	case !bytes.Equal(present, c.Before):
		return a.reject(model.CodeConflict, "the restore of %s in %s changed meanwhile; try again", subject{"deployment", c.Deployment}, subject{"cluster", c.Cluster})
	case len(c.Document) == 0:
		return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.tx.Delete(key)
	}
	if _, err := a.raiseFormatTo(storage.PinnedClassFormat); err != nil {
		return storage.Result{}, err
	}
	if err := a.keepEvents(c.Events); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.tx.Put(key, bytes.Clone(c.Document))
}
