package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// A leader whose disk stalls keeps leading: it sends heartbeats in parallel with the hung write, so
// no other node is elected and nothing commits (hashicorp/raft#503). The library cannot recover,
// because the hung goroutine is the one that would hand over or step down. So the watchdog silences
// the node: its leader run stops, it sends no more Raft messages, and the other nodes elect a new
// leader. When the write returns, the node learns that it was deposed and becomes a follower.

// watchdogSteps is how many times per stall timeout the watchdog checks whether a stall is over.
// Outside a stall, it checks when the current write would count as stalled, or a whole stall
// timeout later if there is no write.
const watchdogSteps = 10

// oldestWrite returns how long the current write has taken, and its directory: that of the log and
// vote, or that of the state. The state matters because a leader that cannot apply committed
// entries answers no client, and keeps accepting entries until the library's queue is full.
func (n *Node) oldestWrite() (age time.Duration, dir string) {
	logged, applied := n.stores.WriteAge(), n.fsm.WriteAge()
	if applied > logged {
		return applied, n.dir.File(datadir.StateDir)
	}
	return logged, n.dir.File("raft")
}

// runWatchdog monitors the current write until ctx is done.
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

// stall handles the start of a stall.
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

// unstall handles the end of a stall.
func (n *Node) unstall() {
	n.stalled.Store(false)
	if n.silenced.CompareAndSwap(true, false) {
		n.stream.unmute()
		n.leader.resume()
	}
	n.logger.Info("disk writes again")
}

// fallSilent makes the other nodes elect a new leader: it stops this node's leader run, and blocks
// its Raft messages until unstall.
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

// writable returns an error if this leader must not accept writes.
func (n *Node) writable() error {
	if n.stalled.Load() {
		return notProposed(fmt.Errorf("the disk of %s has stalled", n.cfg.NodeName))
	}
	return n.refuseFull()
}

// scrubPause is the interval for polling until the node is ready.
const scrubPause = 500 * time.Millisecond

// runScrub reads the whole state once after startup. That is the only way to detect corruption from
// the node's downtime before it does harm.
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
