package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// A leader whose disk stalls goes on leading: its heartbeats are sent beside the
// write that hangs, so nobody else is elected and nothing commits (hashicorp/raft#503). The library
// cannot help itself, because the goroutine that hangs is the one that would hand
// over or step down. So the watchdog silences it: its leader run ends, nothing of
// Raft leaves this node any more, and the others elect one of themselves. When the
// write returns the node finds itself deposed and follows.

// watchdogSteps is how often in a stall timeout the watchdog looks whether a stall is
// over. Before that it looks when the write that is going on would have stalled: without
// one, a whole stall timeout later.
const watchdogSteps = 10

// oldestWrite is how long the write has taken that is going on, and where: to log and
// vote, or to the state. A leader that cannot apply what is committed answers nobody,
// and goes on taking entries until the library's queue is full.
func (n *Node) oldestWrite() (age time.Duration, dir string) {
	logged, applied := n.stores.WriteAge(), n.fsm.WriteAge()
	if applied > logged {
		return applied, n.dir.File(datadir.StateDir)
	}
	return logged, n.dir.File("raft")
}

// runWatchdog looks at the write that is going on until ctx ends.
func (n *Node) runWatchdog(ctx context.Context) {
	timeout := n.cfg.Disk.StallTimeout
	next := time.NewTimer(timeout)
	defer next.Stop()
	stalled := false
	for {
		select {
		case <-next.C:
		case <-ctx.Done():
			if stalled {
				n.unstall()
			}
			return
		}
		age, dir := n.oldestWrite()
		switch {
		case !stalled && age >= timeout:
			stalled = true
			n.stall(ctx, age, dir)
		case stalled && age < timeout:
			stalled = false
			n.unstall()
		}
		wait := timeout - age
		if stalled {
			wait = timeout / watchdogSteps
		}
		next.Reset(max(wait, time.Millisecond))
	}
}

// stall is the begin of a stall.
func (n *Node) stall(ctx context.Context, age time.Duration, dir string) {
	n.metrics.diskStalls.Inc()
	n.stalled.Store(true)
	leads := n.raft.State() == raft.Leader
	n.logger.Error("disk has stalled: a write does not return", "dir", dir, "since", age.Round(time.Millisecond), "leads", leads)
	if !leads || n.otherVoters() == 0 {
		return
	}
	n.silenced.Store(true)
	n.logger.Warn("stepping down because the disk has stalled")
	n.fallSilent(ctx)
}

// unstall is the end of a stall.
func (n *Node) unstall() {
	n.stalled.Store(false)
	if n.silenced.CompareAndSwap(true, false) {
		n.stream.unmute()
		n.leader.resume()
	}
	n.logger.Info("disk writes again")
}

// fallSilent makes the others elect one of themselves: this node's leader run ends, and
// nothing of Raft leaves it any more until unstall.
func (n *Node) fallSilent(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	if err := n.leader.suspend(ctx); err != nil {
		n.logger.Warn("the leader's work did not stop in time", "err", err)
	}
	n.stream.mute()
	n.transport.CloseStreams()
	n.changed.broadcast()
}

// writable is the error of a write that this leader must not take, or nil.
func (n *Node) writable() error {
	if n.stalled.Load() {
		return notProposed(fmt.Errorf("the disk of %s has stalled", n.cfg.NodeName))
	}
	return n.refuseFull()
}

// scrubPause is how often a node that is not ready yet is asked again.
const scrubPause = 500 * time.Millisecond

// runScrub reads the whole state once, when the node has come up:
// what the disk changed while the node was down shows in no other way
// before it does harm.
func (n *Node) runScrub(ctx context.Context) {
	tick := time.NewTicker(scrubPause)
	defer tick.Stop()
	for n.readyAt.Load() == 0 {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
	begun := time.Now()
	if err := n.fsm.Scrub(ctx, n.dir.RebuildRemedy()); err == nil {
		n.logger.Debug("state was verified", "dur", time.Since(begun))
	}
}
