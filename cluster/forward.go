package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// tryForward sends the command to the leader. The receiver never forwards it again.
func (n *Node) tryForward(ctx context.Context, leader string, kind frameType, data []byte) (storage.Result, error) {
	n.metrics.forwarded.Inc()
	var span *tracing.Span
	if n.tracer != nil {
		span = spanOf(n.tracer, data, tracing.ChildSpan{Name: "forward", IsClient: true})
		span.SetString(tracing.Leader, n.serverName(leader))
	}
	answer, err := n.callLeader(ctx, leader, kind, data)
	span.End(err)
	var remote *remoteError
	switch {
	case err == nil:
	case errors.As(err, &remote):
		return storage.Result{}, fromRemote(remote)
	case errors.Is(err, errNotSent):
		return storage.Result{}, notProposed(err)
	default:
		return storage.Result{}, maybeProposed(err)
	}
	result, err := fsm.DecodeResult(answer)
	if err != nil {
		return storage.Result{}, maybeProposed(fmt.Errorf("decode result: %w", err))
	}
	return result, nil
}

var errLeaderMoved = errors.New("another node became the leader")

// callLeader calls the leader, and stops waiting for the response once another leader is known. The
// old leader may have died silently, and the request id makes it safe to retry with the new one.
func (n *Node) callLeader(ctx context.Context, leader string, kind frameType, data []byte) ([]byte, error) {
	before := n.leaderID()
	c := n.client.start(leader, trafficBulk, kind, data, nil)
	for {
		changed := n.changed.wait()
		if now := n.leaderID(); now != "" && now != before && now != leader {
			c.fail(errLeaderMoved)
		}
		select {
		case <-c.done:
			return c.answer, c.err
		case <-changed:
		case <-ctx.Done():
			c.fail(context.Cause(ctx))
			<-c.done
			return c.answer, c.err
		case <-n.ctx.Done():
			c.fail(context.Cause(n.ctx))
			<-c.done
			return c.answer, c.err
		}
	}
}

// servePropose handles a forwarded command. It proposes the command locally or refuses it.
func (n *Node) servePropose(ctx context.Context, peer string, payload []byte, respond respond) {
	// gofail: var forwardBeforeProposal struct{}
	if n.raft.State() != raft.Leader {
		respond(nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"})
		return
	}
	if err := n.admissible(payload); err != nil {
		respond(nil, n.withHint(err))
		return
	}
	pr, err := newProposal(payload, n.cfg.MaxEntryBytes, func(r storage.Result, err error) {
		if err != nil {
			respond(nil, n.withHint(err))
			return
		}
		n.progress.await(raft.ServerID(peer), r.Index)
		respond(fsm.AppendResult(nil, r), nil)
	})
	if err == nil {
		err = n.proposer.propose(ctx, pr, false)
	}
	if err != nil {
		respond(nil, n.withHint(err))
	}
}

// withHint adds the current leader to a refusal.
func (n *Node) withHint(err error) error {
	if failed, ok := errors.AsType[*attemptError](err); ok && !failed.proposed && failed.hint == "" {
		return &attemptError{err: failed.err, hint: n.leaderID()}
	}
	return err
}
