package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// servePromise answers an initiator.
func (n *Node) servePromise(ctx context.Context, peer string, payload []byte) ([]byte, error) {
	var request datadir.Promise
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, remoteErrorf(remoteInvalid, "decode promise: %v", err)
	}
	if request.Query {
		held := n.promises.Held()
		holds := held != nil && held.Initiator == n.id.serverID && held.ClusterID == request.ClusterID
		// If this node has Raft state, the bootstrap happened, regardless of the file.
		return json.Marshal(promiseAnswer{Granted: holds || n.hasState()})
	}
	if request.Initiator != peer {
		return nil, remoteErrorf(remoteInvalid, "server %s asks in the name of %s", peer, request.Initiator)
	}
	answer, err := n.grantPromise(ctx, request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// grantPromise decides whether this node takes part in a bootstrap.
func (n *Node) grantPromise(ctx context.Context, request datadir.Promise) (promiseAnswer, error) {
	n.promising.Lock()
	defer n.promising.Unlock()
	if reason := n.objection(ctx, request); reason != "" {
		n.logger.Info("bootstrap promise refused", "initiator", request.Initiator, "reason", reason)
		return promiseAnswer{Reason: reason}, nil
	}
	if err := n.promises.Save(request); err != nil {
		n.logger.Error("bootstrap promise was not saved", "initiator", request.Initiator, "err", err)
		return promiseAnswer{}, err
	}
	return promiseAnswer{Granted: true, Addr: n.id.advertise}, nil
}

// objection returns the reason why this node must not take part, or "".
func (n *Node) objection(ctx context.Context, request datadir.Promise) string {
	if n.hasState() {
		return "this node holds raft state"
	}
	if id := n.id.clusterID(); id != "" {
		return "this node belongs to cluster " + id
	}
	if request.Expect != n.cfg.BootstrapExpect {
		return fmt.Sprintf("this node expects %d nodes, the initiator %d", n.cfg.BootstrapExpect, request.Expect)
	}
	servers, err := n.founders()
	if err != nil {
		return err.Error()
	}
	if !slices.Equal(servers, request.Servers) {
		return "this node sees other members"
	}
	if held := n.promises.Held(); held != nil && held.Initiator != request.Initiator && n.stillHeld(ctx, held) {
		return fmt.Sprintf("this node gave its promise to %s", held.Initiator)
	}
	return ""
}

// stillHeld reports whether a promise to an initiator is still binding. It is, unless the initiator
// confirms that it dropped it. The initiator is called even if gossip does not know it: right after
// a restart this node knows no peers, and that must not make it forget the promise on its disk.
func (n *Node) stillHeld(ctx context.Context, held *datadir.Promise) bool {
	if held.Initiator == n.id.serverID {
		return false // this node has no state, so it did not bootstrap
	}
	query := *held
	query.Query = true
	payload, err := json.Marshal(query)
	if err != nil {
		return true
	}
	answer, err := n.askPromise(ctx, held.Initiator, payload)
	if err == nil {
		return answer.Granted
	}
	var remote *remoteError
	_, alive := n.gossip.member(held.Initiator)
	return alive || errors.As(err, &remote)
}

// releasePromise forgets a promise that is no longer binding.
func (n *Node) releasePromise(ctx context.Context) {
	held := n.promises.Held()
	if held == nil || held.Initiator == n.id.serverID || n.stillHeld(ctx, held) {
		return
	}
	n.promising.Lock()
	defer n.promising.Unlock()
	if now := n.promises.Held(); now == nil || now.ClusterID != held.ClusterID || n.hasState() {
		return
	}
	n.logger.Info("bootstrap promise released", "initiator", held.Initiator)
	if err := n.promises.Clear(); err != nil {
		n.logger.Warn("bootstrap promise was not removed", "err", err)
	}
}

// admit decides on a connection from another node, after the checks of its preamble. The first Raft
// connection with a cluster id makes a fresh node a member of that cluster.
func (n *Node) admit(p preamble) error {
	if p.protocol != protocolRaft || p.clusterID == "" {
		return nil
	}
	if n.id.clusterID() == "" {
		// Wait for a promise that is being decided, because it may be for another cluster.
		n.promising.Lock()
		defer n.promising.Unlock()
		if held := n.promises.Held(); held != nil && held.ClusterID != p.clusterID {
			return fmt.Errorf("this node promised to found cluster %s, the caller belongs to cluster %s", held.ClusterID, p.clusterID)
		}
		n.logger.Info("joining a cluster", "cluster_id", p.clusterID, "peer", p.serverID)
	}
	// Adopt the id even if it is already known, because the last write may have failed.
	return n.id.adopt(p.clusterID)
}
