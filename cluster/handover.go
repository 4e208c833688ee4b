package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
)

// The library has its own leadership transfer, and refuses writes while one is in progress. If the
// target hangs, that transfer may never finish. The node then also refuses writes in every later
// term that it leads, until it is restarted (hashicorp/raft#696).
//
// So the transfer is implemented here, with the same steps: stop new writes, wait until the
// successor has the whole log, and tell it to stand for election. The library is not involved, so
// no transfer state can get stuck in it. Writes wait meanwhile, and then go to whichever node is
// the leader.

const (
	// handoverShare is the longest time that writes are held back, in election timeouts.
	handoverShare = 4
	// handoverPause is the interval for polling a successor that is catching up.
	handoverPause = 2 * time.Millisecond
)

// transferHere first stops this node's leader run, so that it never overlaps with the successor's.
// If the transfer fails, it resumes the run.
func (n *Node) transferHere(ctx context.Context, id string) error {
	n.transferMu.Lock() // one at a time; Close waits for it
	defer n.transferMu.Unlock()
	if n.ctx.Err() != nil {
		return unavailable(context.Cause(n.ctx), "this node is shutting down")
	}
	if id == n.id.serverID {
		return nil
	}
	if id != "" && n.peerAddr(id) == "" {
		return model.Errorf(model.CodeNotFound, "no server %s is known", id)
	}
	ctx, cancel := n.untilClosed(ctx)
	defer cancel()
	edge, _, _ := n.leader.wanted()
	defer n.leader.resume()
	if err := n.leader.suspend(ctx); err != nil {
		return unavailable(err, "the leader's work did not stop in time")
	}
	term := n.raft.CurrentTerm()
	successor, err := n.successor(ctx, id, term)
	if err == nil {
		err = n.handOver(ctx, successor, term, edge)
	}
	if errors.Is(err, ErrLeadershipLost) {
		err = n.awaitEnd(ctx, term, edge, nil)
	}
	if err != nil {
		return unavailable(err, "leadership was not transferred")
	}
	return nil
}

// successor returns the voter id, or the most caught-up voter if id is empty. The voter must
// respond, so that writes are not held back for a node that hangs.
func (n *Node) successor(ctx context.Context, id string, term uint64) (raft.ServerID, error) {
	candidates := []string{id}
	if id != "" && !slices.Contains(n.voters(), id) {
		return "", fmt.Errorf("%s has no vote", cmp.Or(n.memberName(id), id))
	}
	if id == "" {
		candidates = slices.DeleteFunc(n.voters(), func(id string) bool { return id == n.id.serverID })
		slices.SortStableFunc(candidates, func(a, b string) int {
			return cmp.Compare(n.progress.matched(raft.ServerID(b), term), n.progress.matched(raft.ServerID(a), term))
		})
	}
	errs := []error{errors.New("no other voter answers")}
	for _, id := range candidates {
		question, cancel := context.WithTimeout(ctx, n.roundTimeout())
		_, err := n.askStatus(question, id)
		cancel()
		if err == nil {
			return raft.ServerID(id), nil
		}
		errs = append(errs, fmt.Errorf("%s does not answer: %w", cmp.Or(n.memberName(id), id), err))
	}
	return "", errors.Join(errs...)
}

// handOver returns once this node no longer leads in term.
func (n *Node) handOver(ctx context.Context, to raft.ServerID, term, edge uint64) error {
	ctx, cancel := context.WithTimeout(ctx, handoverShare*n.roundTimeout())
	defer cancel()
	if err := n.awaitMatch(ctx, to, term); err != nil {
		return err
	}
	release, err := n.proposer.hold(ctx)
	if err != nil {
		return fmt.Errorf("hold writes back: %w", err)
	}
	defer release()
	// A configuration change may still slip in. Then another server is elected instead of the
	// successor.
	if err := n.awaitMatch(ctx, to, term); err != nil {
		return err
	}
	told := make(chan error, 1)
	n.lateWG.Go(func() { // may outlast the caller's wait
		told <- n.transport.TimeoutNow(to, "", &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id.serverID), Addr: []byte(n.id.advertise),
		}}, &raft.TimeoutNowResponse{})
	})
	return n.awaitEnd(ctx, term, edge, told)
}

// awaitEnd waits until this node no longer leads in term and the leader runs have noticed that, so
// that no run is restarted. edge is the last edge that they saw before. told delivers the
// successor's response.
func (n *Node) awaitEnd(ctx context.Context, term, edge uint64, told <-chan error) error {
	for {
		changed := n.changed.wait()
		if now, leading, _ := n.leader.wanted(); (!leading || now != edge) && !n.leadsIn(term) {
			return nil
		}
		select {
		case err := <-told:
			if err != nil {
				return fmt.Errorf("notify the successor: %w", err)
			}
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("no other node was elected: %w", context.Cause(ctx))
		}
	}
}

// leadsIn reports whether this node is the Raft leader in term.
func (n *Node) leadsIn(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// awaitMatch waits until a server has this leader's current log.
func (n *Node) awaitMatch(ctx context.Context, id raft.ServerID, term uint64) error {
	tick := time.NewTicker(handoverPause)
	defer tick.Stop()
	for last := n.raft.LastIndex(); ; {
		if !n.leadsIn(term) {
			return ErrLeadershipLost
		}
		has := n.progress.matched(id, term)
		if has >= last {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("the successor is at index %d of %d: %w", has, last, context.Cause(ctx))
		}
	}
}
