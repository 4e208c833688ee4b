package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// onFault stops the node: its state can no longer be trusted. It is called on
// the library's own goroutine and so must not wait.
func (n *Node) onFault(err error) {
	n.faultOnce.Do(func() {
		n.logger.Error("node stopped because of a fault", "err", err)
		n.fault = err
		close(n.done)
		n.serving.Store(false)
		n.cancel(fmt.Errorf("node stopped: %w", err))
		n.stopRaft() // only signals
	})
}

// stopRaft asks Raft to stop and returns the future to wait on. Only the first call to the library
// returns a future that really waits, so that future is kept.
func (n *Node) stopRaft() raft.Future {
	r := n.raftRef.Load()
	if r == nil {
		return nil
	}
	n.downOnce.Do(func() { n.down = r.Shutdown() })
	return n.down
}

// Shutdown stops the node gracefully: it hands over leadership, leaves gossip, and closes. ctx
// limits the handover, and the work that only speeds up the next start. The node remains a member,
// because it is expected back.
func (n *Node) Shutdown(ctx context.Context) error {
	if n.opened.Load() && n.Err() == nil {
		if n.raft.State() == raft.Leader && n.otherVoters() > 0 {
			if err := n.TransferLeadership(ctx, ""); err != nil {
				n.logger.Warn("leadership was not handed over", "err", err)
			}
		}
		n.sayGoodbye(ctx)
		n.leaving.Store(true)
	}
	return n.closeWithin(ctx)
}

func (n *Node) otherVoters() int {
	servers := n.raft.GetConfiguration().Configuration().Servers
	return len(slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == n.id.serverID
	}))
}

// Close stops the node at once and waits for everything it started. Writes in flight are decided
// first, if a majority is reachable. Close may be called more than once.
func (n *Node) Close() error { return n.closeWithin(context.Background()) }

func (n *Node) closeWithin(ctx context.Context) error {
	n.openMu.Lock()
	defer n.openMu.Unlock()
	return n.closeLocked(ctx)
}

func (n *Node) closeLocked(ctx context.Context) error {
	if n.closed {
		return n.closeErr
	}
	n.closed = true
	n.opened.Store(false)
	n.serving.Store(false)
	n.closeErr = n.close(ctx)
	n.waits("nothing")
	return n.closeErr
}

// Closing returns what Close is currently waiting for.
func (n *Node) Closing() string {
	what, _ := n.closing.Load().(string)
	return what
}

func (n *Node) waits(what string) {
	n.closing.Store(what)
	n.logger.Debug("closing", "waits_for", what)
}

// close works from the outside in: first the callers, then Raft, then the files.
func (n *Node) close(ctx context.Context) error {
	var errs []error
	n.waits("gossip")
	n.cancel(ErrClosed) // waiting callers, leader runs, all loops
	if n.gossip != nil && n.gossip.list != nil {
		if n.leaving.Load() {
			n.gossip.leave()
		}
		n.gossip.close()
	}
	n.waits("the node's own work")
	n.wg.Wait()
	n.waits("a transfer of leadership")
	// A transfer ends with the node's context.
	n.transferMu.Lock()
	defer n.transferMu.Unlock()
	if n.proposer != nil {
		n.waits("writes in flight")
		// Without a majority Raft steps down after the lease and answers then.
		patience := 2*n.cfg.LeaderLeaseTimeout + n.cfg.IOTimeout
		if n.Err() != nil {
			patience = time.Second // Raft is down, so pending futures will never complete
		}
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		errs = append(errs, n.proposer.stop(ctx))
		cancel()
	}
	n.waits("Raft")
	down := n.stopRaft()
	if n.mux != nil && n.mux.listener != nil {
		n.mux.shut() // nothing waits for a peer any more
	}
	if down != nil {
		errs = append(errs, down.Error())
	}
	if n.transport != nil {
		n.transport.CloseStreams()
		errs = append(errs, n.transport.Close())
	}
	n.waits("calls of peers")
	n.cancelLate()
	if n.mux != nil && n.mux.listener != nil {
		n.client.close()
		n.mux.wait()
	}
	n.lateWG.Wait()
	return errors.Join(append(errs, n.closeFiles(ctx))...)
}

func (n *Node) closeFiles(ctx context.Context) error {
	var errs []error
	if n.fsm != nil {
		n.waits("the state file to be synced")
		ctx, cancel := part(ctx, 4)
		errs = append(errs, n.fsm.CloseWithin(ctx))
		cancel()
	}
	if n.stores != nil {
		n.waits("the log to close")
		errs = append(errs, n.stores.Close())
	}
	if n.dir != nil {
		n.dir.Close()
	}
	return errors.Join(errs...)
}

// part returns a context that gets 1/of of the time remaining in ctx.
func part(ctx context.Context, of int) (context.Context, context.CancelFunc) {
	until, bounded := ctx.Deadline()
	if !bounded {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(until)/time.Duration(of))
}
