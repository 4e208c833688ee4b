package web

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// starter is a store that is not usable immediately after it is opened. Starting returns the reason
// until the store is usable, and "" forever after. It must not block.
type starter interface{ Starting() string }

// Started refuses requests that this node can serve only after it has started. Clients can use
// other nodes, and should not wait for this one until their deadline. A node that was serving and
// lost its leader holds requests instead, because an election finishes sooner than a client
// retries.
func (n *Node) Started() error {
	if n.starting == nil {
		return nil
	}
	if why := n.starting.Starting(); why != "" {
		return model.Errorf(model.CodeUnavailable, "this node is starting: %s; nothing was changed", why)
	}
	return nil
}

// startedFor is like Started, for a read. A stale read of the local state is always possible.
func (n *Node) startedFor(opts storage.ReadOptions) error {
	if opts.Consistency == storage.Stale {
		return nil
	}
	return n.Started()
}
