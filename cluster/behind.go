package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// heardAtStart is what the others told this node when it presented itself: how far they
// have heard of it, and who of them leads the cluster without it.
type heardAtStart struct {
	mark   progressMark
	leader string // its server id
	// silent: not all of them answered.
	silent bool
}

func (n *Node) heardOf(id string) (heard progressMark, leads bool) {
	return n.progress.heardOf(id), n.established() != 0
}

// behindError is why a node does not go on with the directory that it has.
type behindError struct {
	why string
	// led: the others can do without it.
	led bool
}

func (e *behindError) Error() string { return e.why }

const (
	// behindPause is between two looks whether the others have a leader.
	behindPause = 250 * time.Millisecond
)

// trusted reports why this node must not vote with what its directory holds: it was more
// that it acknowledged. Where the others have no leader yet it waits for one, as only they
// can give back what is missing.
func (n *Node) trusted(ctx context.Context, heard heardAtStart) (err error) {
	if heard.silent { // they may have been started at the same time
		now, taken := n.presentTo(n.lastPeers())
		if taken != nil {
			return taken
		}
		if heard.leader = now.leader; now.mark.compare(heard.mark) > 0 {
			heard.mark = now.mark
		}
	}
	var own progressMark
	if own.Term, own.Index, err = n.stores.Position(); err != nil {
		return err
	}
	if own.compare(heard.mark) >= 0 {
		return nil
	}
	behind := &behindError{why: fmt.Sprintf("the data directory is older than what the cluster has heard of this node: it ends in term %d at index %d, and the node acknowledged index %d in term %d; "+
		"a vote of it could undo what was acknowledged", own.Term, own.Index, heard.mark.Index, heard.mark.Term)}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DefaultTimeout)
	defer cancel()
	for heard.leader == "" {
		select {
		case <-time.After(behindPause):
		case <-ctx.Done():
			return behind
		}
		now, taken := n.presentTo(n.lastPeers())
		if taken != nil {
			return taken
		}
		heard.leader = now.leader
	}
	behind.led = true
	return behind
}

// startAnew is the end of an Open that failed with err, when everything is closed. A
// directory that is behind is moved aside where the others can give back what it lacks:
// the next start is that of a new node, which learns before it votes.
func (n *Node) startAnew(err, closing error) error {
	var behind *behindError
	if !errors.As(err, &behind) || closing != nil {
		return errors.Join(err, closing)
	}
	if !behind.led {
		return fmt.Errorf("%w; without it the others have no leader: start more of them, or see oprc-pm cluster recover", err)
	}
	if len(n.cfg.Join) == 0 { // it would not find them
		return &datadir.DamageError{File: n.cfg.DataDir, Err: err, Remedy: n.dir.RejoinRemedy()}
	}
	aside, aerr := datadir.Rejoin(n.cfg.DataDir, false)
	if aerr != nil {
		return errors.Join(err, aerr)
	}
	n.logger.Warn("data directory is behind and was moved aside", "to", aside.To, "err", err)
	return fmt.Errorf("%w; it was moved aside to %s, and the next start joins the cluster anew", err, aside.To)
}

// keepApplied refuses to delete entries that are applied. A leader asks for that only if a majority
// has forgotten them, because its volumes were put back.
func (n *Node) keepApplied(from uint64) error {
	if from > n.fsm.AppliedIndex() {
		return nil
	}
	err := &datadir.DamageError{File: n.cfg.DataDir, Remedy: n.dir.RejoinRemedy(), Err: fmt.Errorf(
		"this node has applied another entry at index %d than the cluster has: its volume is from another moment than the others", from)}
	n.onFault(err)
	return err
}
