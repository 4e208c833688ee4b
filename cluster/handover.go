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

// The library has a transfer of leadership of its own, and while one is under way it
// refuses writes. One whose target hangs may never end: then the node refuses them in
// every later term that it leads, too, until it is started again (hashicorp/raft#696).
//
// So the transfer is made here, of the same steps: nothing new is written, the successor
// has all that was, and is told to stand for election. The library knows nothing of it,
// and nothing of it can be left in there. Writes wait meanwhile, and are sent to whoever
// leads then.

const (
	// handoverShare, in election timeouts, is how long writes are held back at most.
	handoverShare = 4
	// handoverPause is between two looks at a successor that catches up.
	handoverPause = 2 * time.Millisecond
)

// transferHere stops this node's leader run first, so that it has ended before
// the successor's begins, and takes it up again when the transfer fails.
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

// successor is the voter id, or with an empty id the most caught-up one, if it answers:
// for one that hangs no write has to wait.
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

// handOver returns when this node does not lead in term any more.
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
	// A change of the configuration may still come in between. Then the successor is not
	// elected, and another server is.
	if err := n.awaitMatch(ctx, to, term); err != nil {
		return err
	}
	told := make(chan error, 1)
	n.lateWG.Go(func() { // may take longer than anybody waits here
		told <- n.transport.TimeoutNow(to, "", &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id.serverID), Addr: []byte(n.id.advertise),
		}}, &raft.TimeoutNowResponse{})
	})
	return n.awaitEnd(ctx, term, edge, told)
}

// awaitEnd waits until this node does not lead in term any more, and its runs have seen
// that, for which edge was the last: only then is none of them started again. told is how
// the successor took it.
func (n *Node) awaitEnd(ctx context.Context, term, edge uint64, told <-chan error) error {
	for {
		changed := n.changed.wait()
		if now, leading, _ := n.leader.wanted(); (!leading || now != edge) && !n.leadsIn(term) {
			return nil
		}
		select {
		case err := <-told:
			if err != nil {
				return fmt.Errorf("tell the successor: %w", err)
			}
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("nobody else was elected: %w", context.Cause(ctx))
		}
	}
}

// leadsIn reports whether Raft leads in term.
func (n *Node) leadsIn(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// awaitMatch waits until a server has the log that this leader has now.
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
