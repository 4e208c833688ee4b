package cluster_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// smallSegments lets a few writes fill a segment of the log.
func smallSegments() testcluster.Option {
	return testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.LogStore, cfg.LogSegmentBytes, cfg.Disk.Interval = cluster.LogStoreWAL, 64<<10, 10*time.Millisecond
	})
}

// noRoom matches what takes room for the log.
func noRoom(op, path string) bool { return op == "allocate" && strings.Contains(path, "/raft/wal/") }

// waitSpare waits until a node has the room for its next segment.
func waitSpare(t *testing.T, c *testcluster.Cluster, node int) {
	t.Helper()
	testcluster.Wait(t, "room for the next segment", func() error {
		info, err := os.Stat(filepath.Join(c.Config(node).DataDir, "raft", "wal", "spare"))
		if err == nil && info.Size() < int64(c.Config(node).LogSegmentBytes) {
			err = fmt.Errorf("it has %d bytes", info.Size())
		}
		return err
	})
}

// TestFullDiskStopsOnlyWrites: the disk has no room for the next segment of the log. Writes
// are refused while there is still room for what is under way, reads go on, and with room
// so do writes, without a restart; later starts find nothing wrong.
//
// Fault: The disk is full to the last byte, whoever filled it.
// Expected: Log and state write only where they have room: writes are refused, a follower falls
// behind, nothing is lost.
func TestFullDiskStopsOnlyWrites(t *testing.T) {
	t.Parallel()
	disk := &faultyDisk{}
	c := testcluster.New(t, 1, smallSegments(), withFault(disk, 0))
	node := c.Node(0)
	value := strings.Repeat("v", 10_000)
	mustPut(t, node, "kept", value)
	waitSpare(t, c, 0)
	disk.arm(syscall.ENOSPC, func(op, path string) bool {
		return noRoom(op, path) || op == "write" && strings.HasSuffix(path, "fsm/state.db")
	})
	written := 0
	err := error(nil)
	for ; err == nil && written < 100; written++ {
		_, err = node.Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put(fmt.Sprintf("p%d", written), value)})
	}
	if model.CodeOf(err) != model.CodeDiskFull || !strings.Contains(err.Error(), "the disk is full") {
		t.Fatalf("write %d ended with %v, want %s", written, err, model.CodeDiskFull)
	}
	if written < 3 {
		t.Errorf("only %d writes were taken while there was room", written-1)
	}
	holdsFor(t, 200*time.Millisecond, func() error {
		if err := put(t, node, "w"); model.CodeOf(err) != model.CodeDiskFull {
			return fmt.Errorf("write: %w", err)
		}
		return nil
	})
	wantValue(t, node, storage.ReadOptions{}, "kept", value)
	disk.arm(nil, nil)
	_ = waitPut(t, node, "")
	if err := node.Err(); err != nil {
		t.Fatalf("the node stopped: %v", err)
	}
	for range 2 {
		c.Stop(0)
		if report := testcluster.MustCheck(t, c.Config(0).DataDir); len(report.Problems) > 0 {
			t.Errorf("problems: %+v", report.Problems)
		}
		c.StartAlone(0)
		c.WaitReady()
		wantValue(t, c.Node(0), storage.ReadOptions{}, "kept", value)
		wantValue(t, c.Node(0), storage.ReadOptions{}, fmt.Sprintf("p%d", written-2), value)
	}
}

// TestFollowerWithoutRoomFollowsLater: if a follower has no room for its log, the other nodes
// continue. Once it has room, it catches up without a restart.
func TestFollowerWithoutRoomFollowsLater(t *testing.T) {
	t.Parallel()
	disk := &faultyDisk{}
	c := testcluster.New(t, 3, calm, smallSegments(), withFault(disk, 0)) // the node without room is not to lead
	testcluster.Wait(t, "another node than the first to lead", func() error {
		if leader := c.Leader(t); leader == 0 {
			return errors.Join(errors.New("it leads"), c.Node(0).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(1).ID()))
		}
		return nil
	})
	mustPut(t, c.Node(1), "before", "1")
	waitSpare(t, c, 0)
	disk.arm(syscall.ENOSPC, noRoom)
	var last uint64
	for i := range 30 {
		last = mustPut(t, c.Node(1), fmt.Sprintf("p%d", i), strings.Repeat("v", 10_000)).Index
	}
	testcluster.Wait(t, "the log of the follower to be full", func() error {
		if disk.hits.Load() < 3 {
			return fmt.Errorf("it asked for room %d times", disk.hits.Load())
		}
		return nil
	})
	if applied := c.Node(0).Status().AppliedIndex; applied >= last {
		t.Errorf("the follower has applied entry %d without room for it", applied)
	}
	disk.arm(nil, nil)
	c.WaitApplied(t, last)
	if err := c.Node(0).Err(); err != nil {
		t.Errorf("the follower stopped: %v", err)
	}
}
