package fsm

import (
	"bytes"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) putSite(c storage.PutSite) (storage.Result, error) {
	cluster, err := a.tx.Get(storage.ClusterKey(c.Cluster))
	if err != nil {
		return storage.Result{}, err
	}
	present, err := a.tx.Get(storage.SiteKey(c.Cluster))
	switch {
	case err != nil:
		return storage.Result{}, err
	case cluster == nil:
		return a.reject(model.CodeNotFound, "%s does not exist", subject{"cluster", c.Cluster})
	case !bytes.Equal(present, c.Before):
		return a.reject(model.CodeFailedPrecondition, "the agent or the token of %s changed meanwhile; try again", subject{"cluster", c.Cluster})
	case bytes.Equal(present, c.Document):
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	if _, err := a.raiseFormatTo(storage.SitesFormat); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.tx.Put(storage.SiteKey(c.Cluster), bytes.Clone(c.Document))
}

// revokeSite empties the record of a deleted cluster's site. If the record were removed, a restore would make
// its token valid again.
func (a *applier) revokeSite(cluster string) error {
	present, err := a.tx.Get(storage.SiteKey(cluster))
	if err != nil || present == nil {
		return err
	}
	return a.tx.Put(storage.SiteKey(cluster), []byte("{}"))
}
