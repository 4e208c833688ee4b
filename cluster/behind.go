package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// heardAtStart collects the peers' responses when this node announced its start: how much of the
// log they saw it acknowledge, and which of them leads the cluster without it.
type heardAtStart struct {
	mark   progressMark
	leader string // the leader's server id
	// silent is true if some peer did not respond.
	silent bool
}

func (n *Node) heardOf(id string) (heard progressMark, leads bool) {
	return n.progress.heardOf(id), n.established() != 0
}

// behindError explains why a node cannot continue with its data directory.
type behindError struct {
	why string
	// led is true if the other nodes have a leader without this node.
	led bool
}

func (e *behindError) Error() string { return e.why }

const (
	// behindPause is the interval between checks whether the other nodes have a leader.
	behindPause = 250 * time.Millisecond
)

// trusted returns an error if the data directory holds less than this node has acknowledged,
// because the node must not vote then. If the other nodes have no leader yet, it waits for one:
// only they can supply the missing entries.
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
		"its vote could undo acknowledged writes", own.Term, own.Index, heard.mark.Index, heard.mark.Term)}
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

// startAnew finishes an Open that failed with err, after everything is closed. If the data
// directory is behind and the other nodes can supply what it lacks, it is moved aside. The node
// then starts as a new node next time, and catches up before it votes.
func (n *Node) startAnew(err, closing error) error {
	var behind *behindError
	if !errors.As(err, &behind) || closing != nil {
		return errors.Join(err, closing)
	}
	if !behind.led {
		return fmt.Errorf("%w; the other nodes have no leader without this one: start more of them, or see oprc-pm cluster recover", err)
	}
	if len(n.cfg.Join) == 0 { // a new node could not find the other nodes
		return &datadir.DamageError{File: n.cfg.DataDir, Err: err, Remedy: n.dir.RejoinRemedy()}
	}
	aside, aerr := datadir.Rejoin(n.cfg.DataDir, false)
	if aerr != nil {
		return errors.Join(err, aerr)
	}
	n.logger.Warn("data directory is behind and was moved aside", "to", aside.To, "err", err)
	return fmt.Errorf("%w; it was moved aside to %s, and the next start joins the cluster as a new node", err, aside.To)
}

// keepApplied refuses to delete applied entries. A leader only asks for that if a majority has lost
// them because their volumes were rolled back.
func (n *Node) keepApplied(from uint64) error {
	if from > n.fsm.AppliedIndex() {
		return nil
	}
	err := &datadir.DamageError{File: n.cfg.DataDir, Remedy: n.dir.RejoinRemedy(), Err: fmt.Errorf(
		"the entry that this node applied at index %d differs from the cluster's: its volume is from a different point in time than the other nodes' volumes", from)}
	n.onFault(err)
	return err
}
