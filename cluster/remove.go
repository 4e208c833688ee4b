package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
)

// askLeader calls the leader, which may be this node. It waits for a newly elected leader to become
// ready.
func (n *Node) askLeader(ctx context.Context, kind frameType, payload []byte) ([]byte, error) {
	for {
		b, err := n.askLeaderOnce(ctx, kind, payload)
		if err == nil {
			return b, nil
		}
		if remote, ok := errors.AsType[*remoteError](err); ok && remote.code != remoteNotLeader && remote.code != remoteBusy {
			return nil, unavailable(err, "the leader refused: %s", remote.message)
		}
		select {
		case <-time.After(retryMax):
		case <-ctx.Done():
			return nil, unavailable(errors.Join(ctx.Err(), err), "the leader did not answer in time")
		}
	}
}

func (n *Node) askLeaderOnce(ctx context.Context, kind frameType, payload []byte) ([]byte, error) {
	if n.raft.State() != raft.Leader {
		_, leader := n.raft.LeaderWithID()
		if leader == "" || string(leader) == n.id.serverID {
			return nil, errNoLeader
		}
		return n.client.call(ctx, string(leader), trafficQuick, kind, payload)
	}
	switch kind {
	case frameHealth:
		return n.serveHealth(ctx, n.id.serverID, payload)
	default:
		return n.serveDepart(ctx, n.id.serverID, payload)
	}
}

var errNoLeader = errors.New("no leader is known")

// Resolve finds the one server with an id or name.
func (n *Node) Resolve(ref string) (string, error) {
	var found []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		id := string(s.ID)
		if id == ref {
			return id, nil
		}
		if n.serverName(id) == ref {
			found = append(found, id)
		}
	}
	switch len(found) {
	case 0:
		return "", model.Errorf(model.CodeNotFound, "the cluster has no server with the id or name %q", ref)
	case 1:
		return found[0], nil
	}
	return "", model.Errorf(model.CodeConflict, "several servers have the name %q: give one of the ids %s", ref, strings.Join(found, ", "))
}

// Remove takes a server out of the cluster. A server that responds is asked to leave, and stops. A
// server that does not respond is removed from the configuration. Removing a known server that was
// already removed, in any way, is not an error. force skips the check whether its vote is needed.
// The last voter is never removed.
func (n *Node) Remove(ctx context.Context, ref string, force bool) error {
	ctx, cancel := n.bounded(ctx)
	defer cancel()
	id, err := n.Resolve(ref)
	if model.CodeOf(err) == model.CodeNotFound {
		switch leaders := n.resolveAtLeader(ctx, ref); {
		case leaders != "":
			id, err = leaders, nil
		case n.remembers(ref):
			return nil
		}
	}
	if err != nil {
		return err
	}
	if id == n.id.serverID {
		if n.otherVoters() == 0 {
			return lastVoter(n.serverName(id))
		}
		return n.Leave(ctx, force)
	}
	if n.answers(ctx, id) {
		return n.askToLeave(ctx, id, force)
	}
	payload, err := json.Marshal(departRequest{ID: id, Remove: true, Force: force})
	if err != nil {
		return fmt.Errorf("encode removal: %w", err)
	}
	for {
		err = n.askToPart(ctx, payload)
		switch model.CodeOf(err) {
		case model.CodeNotFound:
			return nil // this node had not heard yet that the leader removed it meanwhile
		case model.CodeUnavailable:
		default:
			return err
		}
		select {
		case <-time.After(retryMax):
		case <-ctx.Done():
			return err
		}
	}
}

// resolveAtLeader is Resolve with the leader's knowledge. A node that joined recently never learned
// the names of the servers that were already gone.
func (n *Node) resolveAtLeader(ctx context.Context, ref string) string {
	state, err := n.Health(ctx)
	if err != nil {
		return ""
	}
	for _, s := range state.Servers {
		if s.ID == ref || s.Name == ref {
			n.names.learn(s.ID, s.Name) // so that a repeated removal finds it done
			return s.ID
		}
	}
	return ""
}

// remembers reports whether a server with this id or name ever existed.
func (n *Node) remembers(ref string) bool {
	for id, name := range n.names.all() {
		if id == ref || name == ref {
			return true
		}
	}
	return false
}

func (n *Node) askToLeave(ctx context.Context, id string, force bool) error {
	payload := []byte{0}
	if force {
		payload[0] = 1
	}
	b, err := n.client.call(ctx, id, trafficQuick, frameLeave, payload)
	if err != nil {
		return unavailable(err, "server %s did not confirm that it leaves", id)
	}
	return decodeAdminAnswer(b)
}

// gonePatience is how long to wait for a server before it counts as gone, during a leave or a
// removal. A busy server may need more than memberTimeout, and a wrong guess cannot be undone: a
// running server would be removed and soon rejoin, or other servers would not be allowed to leave.
// A closed port is detected at once. Two such waits fit into one request.
const gonePatience = 4 * time.Second

func (n *Node) answers(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, gonePatience)
	defer cancel()
	_, err := n.askStatus(ctx, id)
	return err == nil
}

func lastVoter(name string) error {
	return model.Errorf(model.CodeFailedPrecondition, "%s is the last voter: without it there is no cluster", name)
}

// removeHere is Remove on the leader, for a server that did not respond to the requesting node.
func (n *Node) removeHere(ctx context.Context, id string, force bool) error {
	if err := n.mayLose(ctx, id, force); err != nil {
		return err
	}
	return n.removeServer(id)
}

// demote turns a voter into a non-voter.
func (n *Node) demote(ctx context.Context, id string, force bool) error {
	if err := n.mayLose(ctx, id, force); err != nil {
		return err
	}
	if s, ok := n.configured(id); !ok || s.Suffrage != raft.Voter {
		return nil
	}
	if err := n.change(configChange{what: "demote to non-voter", id: id, demote: true}).Error(); err != nil {
		return unavailable(err, "%s was not demoted to a non-voter", id)
	}
	return nil
}

func (n *Node) removeServer(id string) error {
	if _, ok := n.configured(id); !ok {
		return nil
	}
	// Gossip may still report it alive for a while.
	n.departing.add(id)
	if err := n.change(configChange{what: "remove server", id: id, remove: true}).Error(); err != nil {
		n.departing.drop(id)
		return unavailable(err, "server %s was not removed", id)
	}
	return nil
}

func (n *Node) configured(id string) (raft.Server, bool) {
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// mayLose returns an error if the cluster could not commit without this server: it is the last
// voter, or the other responding voters are not a majority. The change itself is committed by a
// majority of the remaining voters.
func (n *Node) mayLose(ctx context.Context, id string, force bool) error {
	target, ok := n.configured(id)
	if !ok {
		return model.Errorf(model.CodeNotFound, "the cluster has no server %s", id)
	}
	if target.Suffrage != raft.Voter {
		return nil
	}
	var others []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && string(s.ID) != id {
			others = append(others, string(s.ID))
		}
	}
	if len(others) == 0 {
		return lastVoter(n.serverName(id))
	}
	if force {
		return nil
	}
	if alive := n.countAlive(ctx, others); alive < quorum(len(others)) {
		return model.Errorf(model.CodeFailedPrecondition,
			"of the %d other voters %d answer, which is no majority: without %s nothing could be written",
			len(others), alive, n.serverName(id))
	}
	return nil
}

// countAlive calls the servers and counts the responses, until a majority has responded.
func (n *Node) countAlive(ctx context.Context, ids []string) (alive int) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	answers := make(chan bool, len(ids))
	for _, id := range ids {
		wg.Go(func() { answers <- n.answers(ctx, id) })
	}
	for range ids {
		if <-answers {
			alive++
		}
		if alive >= quorum(len(ids)) {
			break
		}
	}
	return alive
}
