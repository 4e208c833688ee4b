package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// promiseAnswer grants a promise (or confirms it, for a query), or gives the reason for refusing.
type promiseAnswer struct {
	Granted bool   `json:"granted"`
	Reason  string `json:"reason,omitempty"`
	// Addr is the granter's advertised address, for the configuration.
	Addr string `json:"addr,omitempty"`
}

// runBootstrap bootstraps a cluster or waits for one, until this node has Raft state and knows its
// cluster id.
func (n *Node) runBootstrap(ctx context.Context) {
	tick := time.NewTicker(n.cfg.MembershipInterval)
	defer tick.Stop()
	var said string
	for {
		if n.hasState() {
			if n.settle() {
				return
			}
		} else {
			n.releasePromise(ctx)
			if err := n.tryBootstrap(ctx); err != nil && err.Error() != said && ctx.Err() == nil {
				said = err.Error()
				level := slog.LevelInfo
				var refused *bolt.DiskError
				if errors.As(err, &refused) { // retrying will not help
					level = slog.LevelError
				}
				n.logger.Log(ctx, level, "not bootstrapping", "reason", said)
			}
		}
		// A tick also notices state that a leader gave to this node.
		select {
		case <-tick.C:
		case <-n.gossipChanged.wait():
		case <-ctx.Done():
			return
		}
	}
}

// hasState reports whether this node holds Raft state of any kind.
func (n *Node) hasState() bool {
	return n.raft.LastIndex() > 0 || n.raft.CurrentTerm() > 0
}

// settle is called once this node has Raft state, which either fulfills or voids its promise. It
// reports whether the bootstrap is finished.
func (n *Node) settle() bool {
	// Save the promised cluster id in node.json first. Otherwise it would be unknown after a
	// restart.
	if own := n.id.clusterID(); own != "" {
		if err := n.id.adopt(own); err != nil {
			if n.mux.quiet.allow("settle") {
				n.logger.Warn("cluster id was not saved", "cluster_id", own, "err", err)
			}
			return false
		}
	}
	n.promising.Lock()
	err := n.promises.Clear()
	n.promising.Unlock()
	if err != nil {
		n.logger.Warn("bootstrap promise was not removed", "err", err)
	}
	n.tellGossip()
	minted := n.fsm.ClusterID()
	if minted == "" {
		return false
	}
	if err := n.id.adopt(minted); err != nil {
		n.onFault(fmt.Errorf("applied state is of cluster %s: %w", minted, err))
	}
	return true
}

// resume completes a bootstrap that was interrupted after writing Raft's files and before writing
// node.json.
func (n *Node) resume() error {
	held := n.promises.Held()
	if held == nil || held.Initiator != n.id.serverID || n.id.clusterID() != "" || !n.hasState() {
		return nil
	}
	return n.id.adopt(held.ClusterID)
}

// tryBootstrap makes one attempt. The error explains what blocks the bootstrap.
func (n *Node) tryBootstrap(ctx context.Context) error {
	expect := n.cfg.BootstrapExpect
	if n.id.clusterID() != "" {
		return fmt.Errorf("this node was added to cluster %s and waits for its log", n.id.clusterID())
	}
	if expect == 1 {
		if err := n.mayFoundAlone(ctx); err != nil {
			return err
		}
		request := datadir.Promise{Initiator: n.id.serverID, ClusterID: randomID(), Servers: []string{n.id.serverID}, Expect: 1}
		if err := n.promises.Save(request); err != nil {
			return err
		}
		return n.found(request, map[string]string{n.id.serverID: n.id.advertise})
	}
	servers, err := n.founders()
	if err != nil {
		return err
	}
	if servers[0] != n.id.serverID {
		return fmt.Errorf("server %s has the lowest id and bootstraps", servers[0])
	}
	request := datadir.Promise{Initiator: n.id.serverID, ClusterID: randomID(), Servers: servers, Expect: expect}
	addrs, err := n.collectPromises(ctx, request)
	if err != nil {
		n.metrics.bootstrapRefused.Inc()
		return errors.Join(err, n.dropProposal(request))
	}
	return n.found(request, addrs)
}

// founders returns the sorted ids of the nodes that may bootstrap a cluster. There must be as many
// as expected, all fresh, and all expecting the same number. If there are more, the lowest ids
// bootstrap and then add the rest. Each founder must see the same set, so two sets can only form if
// two groups do not know of each other.
func (n *Node) founders() ([]string, error) {
	alive := n.gossip.alive()
	for _, id := range slices.Sorted(maps.Keys(alive)) {
		switch m := alive[id]; {
		case m.ClusterID != "":
			return nil, fmt.Errorf("member %s (%s) belongs to cluster %s", id, m.Name, m.ClusterID)
		case m.HasState:
			return nil, fmt.Errorf("member %s (%s) holds raft state", id, m.Name)
		case m.Expect != n.cfg.BootstrapExpect:
			return nil, fmt.Errorf("member %s (%s) expects %d nodes, this node %d", id, m.Name, m.Expect, n.cfg.BootstrapExpect)
		}
	}
	if len(alive)+1 < n.cfg.BootstrapExpect {
		return nil, fmt.Errorf("%d of %d expected nodes are here", len(alive)+1, n.cfg.BootstrapExpect)
	}
	servers := append(slices.Collect(maps.Keys(alive)), n.id.serverID)
	slices.Sort(servers)
	return servers[:n.cfg.BootstrapExpect], nil
}

// collectPromises asks every founder, this node first. It returns their
// addresses when all of them promised.
func (n *Node) collectPromises(ctx context.Context, request datadir.Promise) (map[string]string, error) {
	own, err := n.grantPromise(ctx, request)
	if err != nil {
		return nil, err
	}
	if !own.Granted {
		return nil, errors.New(own.Reason)
	}
	addrs := map[string]string{n.id.serverID: n.id.advertise}
	payload, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encode promise: %w", err)
	}
	for _, id := range request.Servers {
		if id == n.id.serverID {
			continue
		}
		answer, err := n.askPromise(ctx, id, payload)
		if err != nil {
			return nil, fmt.Errorf("ask %s for its promise: %w", id, err)
		}
		if !answer.Granted {
			return nil, fmt.Errorf("server %s refuses: %s", id, answer.Reason)
		}
		addrs[id] = answer.Addr
	}
	return addrs, nil
}

func (n *Node) askPromise(ctx context.Context, id string, payload []byte) (promiseAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.IOTimeout)
	defer cancel()
	b, err := n.client.call(ctx, id, trafficQuick, framePromise, payload)
	if err != nil {
		return promiseAnswer{}, err
	}
	var answer promiseAnswer
	if err := json.Unmarshal(b, &answer); err != nil {
		return promiseAnswer{}, fmt.Errorf("decode promise: %w", err)
	}
	return answer, nil
}

// dropProposal withdraws this node's own proposal, so that the nodes that promised can learn that
// it is canceled.
func (n *Node) dropProposal(request datadir.Promise) error {
	n.promising.Lock()
	defer n.promising.Unlock()
	if held := n.promises.Held(); held == nil || held.ClusterID != request.ClusterID {
		return nil
	}
	return n.promises.Clear()
}

// found writes the first Raft configuration. Meanwhile this node grants no promise. If it has
// granted another promise since it collected these, they are void and found fails. As soon as Raft
// has state, this node reports that it belongs to the new cluster. That distinguishes the cluster
// from any other that the remaining founders may form without this node.
func (n *Node) found(request datadir.Promise, addrs map[string]string) error {
	n.promising.Lock()
	defer n.promising.Unlock()
	if held := n.promises.Held(); held == nil || held.ClusterID != request.ClusterID {
		return errors.New("this node took part in another bootstrap")
	}
	var configuration raft.Configuration
	for _, id := range request.Servers {
		configuration.Servers = append(configuration.Servers, raft.Server{
			Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(addrs[id]),
		})
	}
	if !n.id.claim(request.ClusterID) {
		return fmt.Errorf("this node belongs to cluster %s", n.id.clusterID())
	}
	n.logger.Info("bootstrapping a new cluster", "cluster_id", request.ClusterID, "servers", len(request.Servers))
	// gofail: var foundBeforeBootstrap struct{}
	if err := n.raft.BootstrapCluster(configuration).Error(); err != nil {
		if !n.hasState() {
			n.id.unclaim()
		}
		return fmt.Errorf("bootstrap: %w", err)
	}
	if err := n.id.adopt(request.ClusterID); err != nil {
		return err
	}
	return n.electAtOnce()
}
