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

func isSite(key []byte) bool { return bytes.HasPrefix(key, []byte(storage.SitePrefix)) }

// keepSitesFormat raises the format after a restore, which keeps the records of sites but may bring the format
// of a backup without any.
func (a *applier) keepSitesFormat() error {
	found := false
	err := storage.ScanPrefix(a.tx, []byte(storage.SitePrefix), func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	if err == nil && found {
		_, err = a.raiseFormatTo(storage.SitesFormat)
	}
	return err
}
