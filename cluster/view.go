package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// SettledRights cheaply returns the index at which anyone's rights last changed; see
// fsm.FSM.SettledRights.
func (n *Node) SettledRights() uint64 { return n.fsm.SettledRights() }

// View implements storage.Store.
func (n *Node) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	if !n.serving.Load() {
		return storage.ReadInfo{}, unavailable(ErrClosed, "this node is not running")
	}
	index := opts.MinIndex
	switch opts.Consistency {
	case storage.Stale:
	case storage.Linearizable, storage.Lease:
		if readIndex, ok := n.reads.fast(); ok {
			n.metrics.readFast.Inc()
			index = max(index, readIndex)
			break
		}
		readIndex, err := n.readIndex(ctx)
		if err != nil {
			return storage.ReadInfo{}, err
		}
		index = max(index, readIndex)
	}
	if n.fsm.AppliedIndex() < index {
		if err := n.waitApplied(ctx, index); err != nil {
			return storage.ReadInfo{}, err
		}
	}
	seen, err := n.fsm.View(fn)
	return storage.ReadInfo{Index: seen, LastContact: n.lastContact()}, err
}

// readIndex gets a read index, and retries until the deadline while there is no leader. Thousands
// of readers wait here at once, so it derives no context, and sets a timer only if the caller has
// no deadline.
func (n *Node) readIndex(ctx context.Context) (uint64, error) {
	var expired <-chan time.Time
	if _, ok := ctx.Deadline(); !ok {
		timer := time.NewTimer(n.cfg.DefaultTimeout)
		defer timer.Stop()
		expired = timer.C
	}
	for retries := 0; ; retries++ {
		changed := n.changed.wait()
		index, over, err := n.readIndexOnce(ctx, expired)
		if err == nil {
			return index, nil
		}
		if !over {
			timer := time.NewTimer(wait.Backoff(retries, retryMin, retryMax))
			select {
			case <-changed:
			case <-timer.C:
			case <-ctx.Done():
				over = true
			case <-n.ctx.Done():
				over = true
			case <-expired:
				over = true
			}
			timer.Stop()
		}
		if over {
			return 0, unavailable(err, "no leader confirmed a read index in time")
		}
	}
}

// readIndexOnce makes one attempt. over reports that there is no time for another: ctx is done, the
// node closed or expired fired.
func (n *Node) readIndexOnce(ctx context.Context, expired <-chan time.Time) (index uint64, over bool, err error) {
	w := indexWaits.Get().(*indexWait)
	if n.raft.State() == raft.Leader {
		n.reads.onLeader(w.tell)
	} else {
		n.reads.follow.join(w.tell)
	}
	// Rounds end by their own timeout, and when the node closes. A reader with enough time for the
	// current round and the next need not watch its deadline, which costs more than the wait.
	if until, ok := ctx.Deadline(); ok && time.Until(until) > 2*n.roundTimeout() {
		a := <-w.done
		indexWaits.Put(w)
		return a.index, false, a.err
	}
	select { // w may still be notified later, so it is not reused
	case a := <-w.done:
		return a.index, false, a.err
	case <-ctx.Done():
		return 0, true, context.Cause(ctx)
	case <-n.ctx.Done():
		return 0, true, context.Cause(n.ctx)
	case <-expired:
		return 0, true, context.DeadlineExceeded
	}
}

// indexWait is one reader's wait for a read index.
type indexWait struct {
	done chan indexAnswer
	tell readWaiter
}

type indexAnswer struct {
	index uint64
	err   error
}

// indexWaits pools the waits that can no longer be notified.
var indexWaits = sync.Pool{New: func() any {
	w := &indexWait{done: make(chan indexAnswer, 1)}
	w.tell = func(index uint64, err error) { w.done <- indexAnswer{index, err} }
	return w
}}

// waitApplied waits until this node has applied index.
func (n *Node) waitApplied(ctx context.Context, index uint64) error {
	ctx, cancel := n.bounded(ctx)
	defer cancel()
	if err := n.fsm.WaitApplied(ctx, index); err != nil {
		if errors.Is(err, storage.ErrClosed) {
			return unavailable(err, "this node is shutting down")
		}
		return unavailable(err, "index %d is not applied on this node yet, it is at %d", index, n.fsm.AppliedIndex())
	}
	return nil
}

// lastContact is the time since the last contact with the leader: 0 on the leader, negative if
// there has been none.
func (n *Node) lastContact() time.Duration {
	if n.raft.State() == raft.Leader {
		return 0
	}
	last := n.raft.LastContact()
	if last.IsZero() {
		return -1
	}
	return time.Since(last)
}

// Watch implements storage.Store.
func (n *Node) Watch(_ context.Context, opts storage.WatchOptions) (storage.Watcher, error) {
	if !n.serving.Load() {
		return nil, storage.ErrClosed
	}
	return n.fsm.Watch(opts)
}
