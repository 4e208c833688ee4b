package cluster_test

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
)

// lagging is a cluster of three whose last node is away, behind a slow link, and needs a
// snapshot to come back.
type lagging struct {
	*testcluster.Cluster
	installScale
	link   *slowLink
	leader int
	away   int

	stopLoad context.CancelFunc
	load     sync.WaitGroup
	written  atomic.Int64
}

// installScale is how big the state is, how fast the link, and what the log keeps.
type installScale struct {
	documents, size     int
	rate                int64
	interval            time.Duration
	threshold, trailing uint64
	patience            time.Duration
}

var smallInstall = installScale{
	documents: 48, size: 32 << 10, rate: 2 << 20,
	interval: 20 * time.Millisecond, threshold: 32, trailing: 32, patience: time.Minute,
}

// fullInstall is 1 GiB at 10 MB/s, with the log kept as in production; for some minutes.
var fullInstall = installScale{
	documents: 2048, size: 512 << 10, rate: 10e6,
	interval: 5 * time.Second, threshold: 8192, trailing: 10240, patience: 15 * time.Minute,
}

// fullScaleEnv asks for fullInstall.
const fullScaleEnv = "OPRC_TEST_FULL_SCALE"

// newLagging fills the state while a node is away.
func newLagging(t *testing.T, scale installScale, change func(*cluster.Config), opts ...testcluster.Option) *lagging {
	t.Helper()
	l := &lagging{installScale: scale, link: newSlowLink(2), away: 2, stopLoad: func() {}}
	opts = append(opts, l.link.option(), testcluster.WithLogStore(cluster.LogStoreBolt), testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.SnapshotInterval, cfg.SnapshotThreshold, cfg.TrailingLogs = scale.interval, scale.threshold, scale.trailing
		// A snapshot that is held back is not to time out.
		cfg.IOTimeout = 30 * time.Second
		// A busy machine must not cost the leader its lease.
		cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = time.Second, time.Second, time.Second
		if scale == fullInstall {
			// Three nodes with a state of 1 GiB share this machine; the leader must not change.
			cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = 4*time.Second, 4*time.Second, 3*time.Second
		}
		change(cfg)
	}))
	l.Cluster = testcluster.New(t, 3, opts...)
	t.Cleanup(func() { l.stop() })
	if l.Leader(t) == l.away {
		testcluster.Wait(t, "another leader", func() error {
			return l.Node(0).TransferLeadership(ctxFor(t, 5*time.Second), l.Node(0).ID())
		})
	}
	l.Crash(l.away)
	l.leader = l.Leader(t)
	at := l.Node(l.leader).Status().AppliedIndex
	for i := range scale.documents {
		if err := putState(ctxFor(t, time.Minute), l.Node(l.leader), fmt.Sprint("s", i), incompressible(i, scale.size)); err != nil {
			t.Fatal(err)
		}
	}
	l.write(t, 4, 256)
	l.wait(t, "the log to be compacted", func() error {
		if first := l.Node(l.leader).FirstLogIndex(); first <= at+1 {
			return fmt.Errorf("it begins at %d", first)
		}
		return nil
	})
	l.stop()
	return l
}

// comeBack starts the node that was away, over the slow link and beside writers.
func (l *lagging) comeBack(t *testing.T, writers, size int) {
	l.link.slow(l.rate)
	l.write(t, writers, size)
	l.Restart(l.away)
	l.leader = l.Leader(t)
}

// wait is testcluster.Wait with the timeout of the scale.
func (l *lagging) wait(t *testing.T, what string, check func() error) {
	t.Helper()
	ctx := ctxFor(t, l.patience)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		err := check()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("waited for %s: %v", what, err)
		}
	}
}

// write loads the leader with documents of so many bytes, from several writers.
func (l *lagging) write(t *testing.T, writers, size int) {
	ctx, cancel := context.WithCancel(context.Background())
	l.stopLoad = cancel
	node := l.Node(l.leader)
	for w := range writers {
		value := incompressible(w, size)
		l.load.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				bounded, done := context.WithTimeout(ctx, time.Minute)
				err := putState(bounded, node, fmt.Sprintf("w%d-%d", w, i%8), value)
				done()
				if err != nil && ctx.Err() == nil && model.CodeOf(err) != model.CodeUnavailable {
					t.Errorf("write: %v", err)
					return
				}
				l.written.Add(1)
			}
		})
	}
}

func (l *lagging) stop() {
	l.stopLoad()
	l.load.Wait()
}

// behind returns by how many entries the returning node lags.
func (l *lagging) behind() uint64 {
	newest := uint64(0)
	for _, i := range l.Up() {
		newest = max(newest, l.Node(i).Status().CommitIndex)
	}
	return newest - min(newest, l.Node(l.away).Status().AppliedIndex)
}

// sent is how many snapshots were sent by whoever led.
func (l *lagging) sent() (sent uint64) {
	for _, i := range l.Up() {
		sent += l.Node(i).SnapshotsSent()
	}
	return sent
}

// joined waits until the node has caught up, beside the load.
func (l *lagging) joined(t *testing.T) {
	t.Helper()
	began, written := time.Now(), l.written.Load()
	l.wait(t, "the node to catch up beside the load", func() error {
		if behind := l.behind(); l.sent() == 0 || behind > 64 {
			return fmt.Errorf("%d snapshots were sent, it is %d entries behind", l.sent(), behind)
		}
		return nil
	})
	t.Logf("caught up with %d snapshots in %s, beside %d writes", l.sent(), time.Since(began), l.written.Load()-written)
}

// hold pauses a snapshot transfer at the halfway point until do returns.
func (l *lagging) hold(t *testing.T, do func()) {
	t.Helper()
	half := l.link.holdAfter(l.documents * l.size / 2)
	defer close(half.release)
	// A node abandons a transfer that stands still while no heartbeat comes for two heartbeat timeouts.
	// And if the snapshot is the first message after a restart, the next heartbeat waits behind it.
	away := l.Config(l.away)
	away.HeartbeatTimeout, away.ElectionTimeout = away.IOTimeout/2, away.IOTimeout/2
	l.Restart(l.away)
	select {
	case <-half.held:
	case <-ctxFor(t, l.patience).Done():
		t.Fatal("no snapshot is being sent")
	}
	do()
}

// writeUntil writes documents of so many bytes, one after the other, until done.
func (l *lagging) writeUntil(t *testing.T, what string, size int, done func() bool) {
	t.Helper()
	ctx := ctxFor(t, l.patience)
	for i := 0; !done(); i++ {
		if err := putState(ctx, l.Node(l.leader), fmt.Sprint("o", i%8), incompressible(i, size)); err != nil {
			t.Fatalf("wrote until %s: %v", what, err)
		}
	}
}

// compactedAway writes until the leader has deleted every entry that it has now.
func (l *lagging) compactedAway(t *testing.T) {
	t.Helper()
	node := l.Node(l.leader)
	at := node.Status().AppliedIndex
	l.writeUntil(t, "the log is compacted", 256, func() bool { return node.FirstLogIndex() > at })
}

// logIsKept writes until the leader would have deleted every entry that it has now, and reports
// whether it has kept some. That takes five snapshots: the first may have begun earlier, the log
// trails by the second and the third, and the fourth is compacted only when the fifth begins.
func (l *lagging) logIsKept(t *testing.T) bool {
	t.Helper()
	node := l.Node(l.leader)
	at, last, seen := node.Status().AppliedIndex, node.NewestSnapshot(), 0
	l.writeUntil(t, "five snapshots are taken", 256, func() bool {
		if newest := node.NewestSnapshot(); newest != last {
			last = newest
			seen++
		}
		return seen == 5
	})
	return node.FirstLogIndex() <= at
}

// The other nodes keep writing, so a snapshot transfer takes longer than the log reaches back. The
// node still joins with that snapshot. Without the guard it would need one snapshot after another
// as long as the writes continue.
//
// The log store is bbolt, because raft-wal keeps serving deleted entries from the segment (64 MiB)
// that it writes to.
func TestSnapshotInstallLoop(t *testing.T) {
	t.Run("without", func(t *testing.T) {
		l := newLagging(t, smallInstall, func(cfg *cluster.Config) { cfg.CatchUp.LogBytes = 0 })
		l.hold(t, func() { l.compactedAway(t) })
		l.needsAnother(t)
	})
	t.Run("with", func(t *testing.T) {
		l := newLagging(t, smallInstall, func(*cluster.Config) {})
		l.hold(t, func() {
			if !l.logIsKept(t) {
				t.Error("the log was compacted past what the node needs")
			}
			if l.Node(l.leader).CatchingUp() != 1 {
				t.Error("the leader keeps nothing for the node")
			}
		})
		l.joined(t)
		l.onlyOne(t)
		l.compactedAway(t) // nobody needs it any more
	})
	t.Run("beside writers", func(t *testing.T) {
		scale := smallInstall
		if os.Getenv(fullScaleEnv) != "" {
			scale = fullInstall
		}
		l := newLagging(t, scale, func(*cluster.Config) {})
		l.comeBack(t, 4, 256)
		l.joined(t) // whoever leads in the end
		l.stop()
	})
}

// needsAnother checks that the first snapshot was in vain.
func (l *lagging) needsAnother(t *testing.T) {
	t.Helper()
	l.WaitApplied(t, l.Node(l.leader).Status().AppliedIndex)
	// The leader counts a snapshot only when the node has answered, after it has applied it.
	l.wait(t, "another snapshot", func() error {
		if sent := l.sent(); sent < 2 {
			return fmt.Errorf("%d were sent", sent)
		}
		return nil
	})
}

// onlyOne checks that one snapshot was enough.
func (l *lagging) onlyOne(t *testing.T) {
	t.Helper()
	if sent := l.Node(l.leader).SnapshotsSent(); sent != 1 {
		t.Errorf("it took %d snapshots, want one", sent)
	}
}

// If the log may not grow as long as a node needs it, the node needs another snapshot.
func TestKeptLogIsBounded(t *testing.T) {
	t.Parallel()
	l := newLagging(t, smallInstall, func(cfg *cluster.Config) { cfg.CatchUp.LogBytes = 1 << 20 })
	l.hold(t, func() {
		node := l.Node(l.leader)
		l.writeUntil(t, "the kept log exceeds its bound", 16<<10, func() bool { return node.CatchingUp() == 0 })
		l.compactedAway(t)
	})
	l.needsAnother(t)
}

// A leader closes at once, also while it sends a snapshot.
func TestLeaderClosesWhileANodeCatchesUp(t *testing.T) {
	t.Parallel()
	l := newLagging(t, smallInstall, func(cfg *cluster.Config) {
		cfg.IOTimeout = time.Hour // only Close can end the transfer
	})
	l.hold(t, func() {
		leader := l.Node(l.leader)
		if leader.CatchingUp() == 0 {
			t.Fatal("no server catches up")
		}
		closed := make(chan error, 1)
		go func() { closed <- leader.Close() }()
		select {
		case err := <-closed:
			if err != nil {
				t.Error(err)
			}
		case <-ctxFor(t, time.Minute).Done():
			t.Fatal("it does not close")
		}
	})
}
