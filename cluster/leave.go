package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
)

// departureMemory is how long a leader will not re-add a server that left or was removed. If gossip
// lost the server in between, the server counts as returned and is added.
const departureMemory = 30 * time.Second

// departures remembers the servers that left or were removed.
type departures struct {
	mu sync.Mutex // guards at
	at map[string]*departure
}

type departure struct {
	at time.Time
	// lost is true if the server was missing from gossip for a while.
	lost bool
}

func (d *departures) add(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.at == nil {
		d.at = make(map[string]*departure)
	}
	d.at[id] = &departure{at: time.Now()}
}

func (d *departures) drop(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.at, id)
}

// observe checks the departures against gossip. A server that was lost and reappears has returned.
func (d *departures) observe(alive map[string]memberMeta) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, one := range d.at {
		_, here := alive[id]
		switch {
		case here && one.lost:
			delete(d.at, id)
		case !here:
			one.lost = true
		}
	}
}

func (d *departures) has(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.at[id] != nil
}

func (d *departures) recent(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	one := d.at[id]
	return one != nil && time.Since(one.at) < departureMemory
}

// isLeaving reports whether a server asked to be removed. Such a server is neither added nor
// promoted.
func (n *Node) isLeaving(id string) bool {
	m, alive := n.gossip.member(id)
	return alive && m.Leaving || n.departing.recent(id)
}

// Left is closed when this node has permanently given up its vote. The program must then shut the
// node down, which removes it from the configuration.
func (n *Node) Left() <-chan struct{} { return n.left }

// Leave takes this node out of the cluster. When it returns nil, the node is no longer a voter but
// still serves requests; Left is closed, and Shutdown removes the node. After a restart, the node
// stays out until Join is called. The last voter cannot leave, nor can a voter that is needed for a
// majority, unless force is set. The last voter then remains a voter and only stops.
func (n *Node) Leave(ctx context.Context, force bool) error { return n.leave(ctx, force, true) }

// LeaveUntilStart is like Leave, but the node rejoins the cluster when it is restarted. To remove
// it permanently, keep it stopped.
func (n *Node) LeaveUntilStart(ctx context.Context) error { return n.leave(ctx, false, false) }

func (n *Node) leave(ctx context.Context, force, stayAway bool) error {
	ctx, cancel := n.bounded(ctx)
	defer cancel()
	if !n.serving.Load() {
		return unavailable(ErrClosed, "this node is not running")
	}
	if n.away.Load() {
		n.leaveNow()
		return nil
	}
	if n.otherVoters() == 0 {
		if !force {
			return model.Errorf(model.CodeFailedPrecondition, "this node is the last voter: without it there is no cluster")
		}
		n.leaveNow()
		return nil
	}
	n.goodbye.Store(true)
	n.tellGossip()
	if err := n.depart(ctx, departRequest{ID: n.id.serverID, Force: force}); err != nil {
		n.goodbye.Store(false)
		n.tellGossip()
		return err
	}
	n.logger.Info("this node gave up its vote and leaves the cluster", "stays_away", stayAway)
	if err := n.id.dir.SaveAway(stayAway); err != nil {
		n.logger.Warn("could not record that this node left; it will rejoin after a restart", "err", err)
	}
	n.awaitDemotion(ctx)
	n.leaveNow()
	return nil
}

// awaitDemotion waits briefly until this node has learned that it is no longer a voter. Otherwise
// it would stand for election after a restart.
func (n *Node) awaitDemotion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, demotionPatience)
	defer cancel()
	tick := time.NewTicker(demotionLook)
	defer tick.Stop()
	for {
		if s, ok := n.configured(n.id.serverID); !ok || s.Suffrage != raft.Voter {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

const (
	demotionPatience = 2 * time.Second
	demotionLook     = 5 * time.Millisecond
)

func (n *Node) leaveNow() { n.leftOnce.Do(func() { close(n.left) }) }

// depart hands over leadership if this node has it, and sends the request to the leader. It retries
// if the leader changes.
func (n *Node) depart(ctx context.Context, request departRequest) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode departure: %w", err)
	}
	for {
		if n.raft.State() == raft.Leader {
			err = n.transferHere(ctx, "")
		} else if err = n.askToPart(ctx, payload); model.CodeOf(err) != model.CodeUnavailable {
			return err
		}
		select {
		case <-time.After(retryMax):
		case <-ctx.Done():
			return unavailable(errors.Join(ctx.Err(), err), "no leader approved this node's departure in time")
		}
	}
}

// askToPart asks the leader to demote or remove a server. It fails with unavailable if the leader
// lost its leadership in the process. On a retry, the new leader makes the change if it is still
// needed.
func (n *Node) askToPart(ctx context.Context, payload []byte) error {
	b, err := n.askLeader(ctx, frameDepart, payload)
	if err != nil {
		return err
	}
	return decodeAdminAnswer(b)
}

// sayGoodbye is called at shutdown. If the node has left, it is now removed from the configuration,
// since it no longer serves requests. If that fails, the leader notices that the node is gone and
// removes it.
func (n *Node) sayGoodbye(ctx context.Context) {
	if !n.goodbye.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.IOTimeout)
	defer cancel()
	if err := n.depart(ctx, departRequest{ID: n.id.serverID, Remove: true}); err != nil {
		n.logger.Warn("this node was not removed from the configuration; the leader will do so", "err", err)
	}
}

// departRequest asks the leader to demote or remove a server.
type departRequest struct {
	ID     string `json:"id"`
	Remove bool   `json:"remove,omitempty"`
	Force  bool   `json:"force,omitempty"`
}

// adminAnswer is an outcome that is passed unchanged to the caller's client.
type adminAnswer struct {
	Code    model.Code `json:"code,omitempty"`
	Message string     `json:"message,omitempty"`
}

func encodeAdminAnswer(err error) ([]byte, error) {
	var refused *model.Error
	switch {
	case err == nil:
		return json.Marshal(adminAnswer{})
	case errors.As(err, &refused):
		return json.Marshal(adminAnswer{Code: refused.Code, Message: refused.Message})
	default:
		return nil, err
	}
}

func decodeAdminAnswer(b []byte) error {
	var a adminAnswer
	if err := json.Unmarshal(b, &a); err != nil {
		return fmt.Errorf("decode answer: %w", err)
	}
	if a.Code != "" {
		return &model.Error{Code: a.Code, Message: a.Message}
	}
	return nil
}

// serveDepart is the leader's side of Leave.
func (n *Node) serveDepart(ctx context.Context, peer string, payload []byte) ([]byte, error) {
	var request departRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, remoteErrorf(remoteInvalid, "decode departure: %v", err)
	}
	if n.established() == 0 {
		return nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"}
	}
	if request.Remove && request.ID != peer {
		return encodeAdminAnswer(n.removeHere(ctx, request.ID, request.Force))
	}
	if request.ID != peer {
		return nil, remoteErrorf(remoteInvalid, "server %s asks in the name of %s", peer, request.ID)
	}
	n.departing.add(peer)
	if request.Remove {
		return encodeAdminAnswer(n.removeServer(peer))
	}
	err := n.demote(ctx, peer, request.Force)
	if err != nil {
		n.departing.drop(peer)
	}
	return encodeAdminAnswer(err)
}

// serveLeave makes this node leave, on an operator's request to another node.
func (n *Node) serveLeave(ctx context.Context, _ string, payload []byte) ([]byte, error) {
	return encodeAdminAnswer(n.Leave(ctx, len(payload) == 1 && payload[0] == 1))
}

// Join contacts the nodes at addrs (their gossip addresses, HOST[:PORT]) now. The usual rules
// decide which node adds which. If this node has left, it asks to be added again from now on.
func (n *Node) Join(_ context.Context, addrs []string) error {
	if !n.serving.Load() {
		return unavailable(ErrClosed, "this node is not running")
	}
	full := make([]string, len(addrs))
	for i, addr := range addrs {
		full[i] = withPort(addr)
	}
	met, err := n.gossip.list.Join(full)
	if met == 0 {
		return unavailable(err, "no node was reached at %v", full)
	}
	if foreign := n.foreignMembers(); foreign != "" {
		return model.Errorf(model.CodeConflict, "%s", foreign)
	}
	n.logger.Info("met other nodes", "addrs", full, "count", met)
	if err := n.id.dir.SaveAway(false); err != nil {
		return unavailable(err, "could not record that this node rejoins its cluster")
	}
	if n.away.Swap(false) {
		n.logger.Info("this node was asked to rejoin its cluster")
		n.tellGossip()
	}
	return nil
}
