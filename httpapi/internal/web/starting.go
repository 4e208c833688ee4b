package web

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// starter is a store that is not usable immediately after it is opened. Starting returns why the store is not usable
// yet. Once the store is usable, Starting always returns "". It must not block.
type starter interface{ Starting() string }

// CheckStarted returns an "unavailable" error while this node's store is still starting, so that clients try another
// node instead of waiting until their deadline. In contrast, a node that has started and then loses its leader makes
// requests wait, because an election finishes sooner than a client retries.
func (n *Node) CheckStarted() error {
	if n.starting == nil {
		return nil
	}
	if why := n.starting.Starting(); why != "" {
		return model.Errorf(model.CodeUnavailable, "this node is starting: %s; nothing was changed", why)
	}
	return nil
}

// startedFor is like CheckStarted, for a read. It never refuses a stale read, which needs only the local state.
func (n *Node) startedFor(opts storage.ReadOptions) error {
	if opts.Consistency == storage.Stale {
		return nil
	}
	return n.CheckStarted()
}
