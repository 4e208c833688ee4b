package fsm

import (
	"bytes"
	"cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) putPublications(c storage.PutPublications) (storage.Result, error) {
	key := storage.PublicationsKey(c.Deployment)
	present, unread := a.tx.Get(key)
	deployment, err := a.tx.Get(storage.DeploymentKey(c.Deployment))
	switch err = cmp.Or(err, unread); {
	case err != nil:
		return storage.Result{}, err
	case deployment == nil:
		return a.reject(model.CodeNotFound, "%s does not exist", subject{"deployment", c.Deployment})
	case !bytes.Equal(present, c.Before):
		return a.reject(model.CodeConflict, "the publications of %s changed meanwhile; try again", subject{"deployment", c.Deployment})
	}
	if _, err := a.raiseFormatTo(storage.PublicationsFormat); err != nil {
		return storage.Result{}, err
	}
	if err := a.keepEvents(c.Events); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.tx.Put(key, bytes.Clone(c.Document))
}

func (a *applier) removePublications(deployment string) error {
	if present, err := a.tx.Get(storage.PublicationsKey(deployment)); present == nil {
		return err
	}
	return a.tx.Delete(storage.PublicationsKey(deployment))
}
