package control

import (
	"context"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// fenceIdentity is how CRMs identify a control plane. self is its name, and termBase is an offset that is added to its
// Raft term before the term is sent to any CRM.
type fenceIdentity struct {
	self     string
	termBase uint64
}

// ownTerm returns this control plane's name, and the term to send to a CRM that has seen no other control plane.
func (c *Control) ownTerm(term uint64) (self string, own uint64) {
	s := c.identity.Load()
	return s.self, s.termBase + term
}

// fence returns the fencing token to send to a cluster's CRM: the Raft term plus two offsets. A CRM refuses any term
// below the highest that it has seen, and it may have seen a higher one for two reasons. First, our state may have been
// restored from a Raft cluster with higher terms; termBase covers that. Second, the CRM may have obeyed another control
// plane; the offset for that is recorded in the cluster's health. This second offset is added for this cluster only, so
// that no CRM can affect the terms sent to other CRMs.
func (c *Control) fence(cluster string, term uint64) uint64 {
	_, own := c.ownTerm(term)
	if view, known := c.deps.Inventory.Cluster(cluster); known && view.Health.Fence != nil {
		own += view.Health.Fence.Base
	}
	return own
}

// readIdentity reads this control plane's identity from the current state. It retries until ctx ends, and reports
// whether it succeeded. Reading once per Run is enough, because restoring a backup starts a new Run.
func (c *Control) readIdentity(ctx context.Context) bool {
	for {
		err := c.tryReadIdentity(ctx)
		if err == nil {
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		c.deps.Logger.Warn("reading the fence for CRMs failed, will retry", "err", err)
		wait.For(ctx, registerPause)
	}
}

func (c *Control) tryReadIdentity(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var now fenceIdentity
	_, err := c.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		if now.termBase, err = storage.TermBase(r); err != nil {
			return err
		}
		now.self, err = storage.Incarnation(r)
		return err
	})
	if err == nil {
		c.identity.Store(&now)
	}
	return err
}
