package datadir_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Two of three disks are lost for good. The third is refused a recovery while
// nobody vouches for the others' logs, says so without touching anything, and
// then leads alone; the others come back empty and are voters again.
//
// Fault: Most voters are lost for good.
// Expected: cluster recover: says first, copies first, refuses when logs differ.
func TestRecoverLostQuorum(t *testing.T) {
	for _, store := range []string{datadir.LogStoreBolt, datadir.LogStoreWAL} {
		t.Run(store, func(t *testing.T) { testRecoverLostQuorum(t, store) })
	}
}

func testRecoverLostQuorum(t *testing.T, store string) {
	c := testcluster.New(t, 3, testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.LogStore = store }))
	res := testcluster.MustPut(t, c.Node(0), "p", "1")
	c.WaitApplied(t, res.Index)
	survivor := 0
	for _, i := range []int{2, 1} {
		c.Crash(i)
		if err := os.RemoveAll(c.Config(i).DataDir); err != nil {
			t.Fatal(err)
		}
	}
	id, dir := c.Node(survivor).ID(), c.Config(survivor).DataDir
	if _, err := datadir.Recover(datadir.RecoverOptions{DataDir: dir}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("recover a running node: %v, want it refused", err)
	}
	c.Crash(survivor)

	report, err := datadir.Recover(datadir.RecoverOptions{DataDir: dir, Do: true})
	if !errors.Is(err, datadir.ErrObjections) || len(report.Objections) != 2 || report.Done || report.Backup != "" {
		t.Fatalf("recover with unknown others = %+v, %v, want two objections", report, err)
	}
	report, err = datadir.Recover(datadir.RecoverOptions{DataDir: dir, AcceptDataLoss: true})
	if err != nil || report.Done || report.Backup != "" || len(report.Before) != 3 || len(report.After) != 1 || report.After[0].ID != id {
		t.Fatalf("dry run = %+v, %v", report, err)
	}
	if report.LastIndex < res.Index {
		t.Errorf("the log ends at %d, want at least %d", report.LastIndex, res.Index)
	}
	c.Config(survivor).BootstrapExpect = 1
	c.StartAlone(survivor)
	testcluster.HoldsFor(t, 500*time.Millisecond, func() error {
		if role := c.Node(survivor).Status().Role; role == storage.RoleLeader {
			return fmt.Errorf("it is %s after a dry run", role)
		}
		return nil
	})
	c.Crash(survivor)

	report, err = datadir.Recover(datadir.RecoverOptions{DataDir: dir, AcceptDataLoss: true, Do: true})
	if err != nil || !report.Done {
		t.Fatalf("recover = %+v, %v", report, err)
	}
	if _, err := os.Stat(filepath.Join(report.Backup, "stable.db")); err != nil {
		t.Errorf("the backup lacks the stable store: %v", err)
	}
	c.StartAlone(survivor)
	c.WaitReady()
	c.WaitVoters(t, 1)
	testcluster.WantValue(t, c.Node(survivor), storage.ReadOptions{}, "p", "1")
	for _, i := range []int{1, 2} {
		c.Start(i)
	}
	c.WaitVoters(t, 3)
	testcluster.MustPut(t, c.Node(1), "p", "2")
	three := func() error {
		members, err := c.Node(c.Leader(t)).Members(t.Context())
		if err == nil && len(members) != 3 {
			err = fmt.Errorf("%d members, want 3", len(members))
		}
		return err
	}
	testcluster.Wait(t, "three members", three)
	testcluster.HoldsFor(t, 500*time.Millisecond, three)
}

// Differing logs are detected, whichever is ahead. Equal logs are accepted.
func TestRecoverComparesLogs(t *testing.T) {
	c := testcluster.New(t, 2)
	position := func(i int) datadir.Position {
		t.Helper()
		p, err := datadir.PositionOf(c.Config(i).DataDir)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	leader, behind := 0, 0
	testcluster.Wait(t, "a leader appends what nobody else ever gets", func() error {
		for i := range c.Size() {
			if !slices.Contains(c.Up(), i) {
				c.Restart(i)
			}
		}
		c.WaitApplied(t, testcluster.MustPut(t, c.Node(0), "p", "1").Index)
		leader = c.Leader(t)
		behind = 1 - leader
		c.Crash(behind)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if _, err := c.Node(leader).Apply(ctx, storage.Request{Command: testcluster.Put("p", "2")}); err == nil {
			t.Fatal("a write without a majority was acknowledged")
		}
		c.Crash(leader)
		if position(leader).LastIndex == position(behind).LastIndex {
			return errors.New("it stopped leading before it had a turn")
		}
		return nil
	})
	for _, tt := range []struct {
		on, with int
		says     string
	}{{behind, leader, "holds more"}, {leader, behind, "holds less"}} {
		report, err := datadir.Recover(datadir.RecoverOptions{DataDir: c.Config(tt.on).DataDir, Others: []datadir.Position{position(tt.with)}, Do: true})
		if !errors.Is(err, datadir.ErrObjections) || len(report.Objections) != 1 || !strings.Contains(report.Objections[0], tt.says) || report.Done {
			t.Errorf("recover node %d = %+v, %v, want an objection that the other %s", tt.on, report, err, tt.says)
		}
	}
	equal := position(behind)
	equal.ServerID = position(leader).ServerID
	report, err := datadir.Recover(datadir.RecoverOptions{DataDir: c.Config(behind).DataDir, Others: []datadir.Position{equal}})
	if err != nil || len(report.Objections) != 0 {
		t.Errorf("recover with equal logs = %+v, %v, want no objection", report, err)
	}
	equal.ClusterID = "another"
	report, err = datadir.Recover(datadir.RecoverOptions{DataDir: c.Config(behind).DataDir, Others: []datadir.Position{equal}})
	if !errors.Is(err, datadir.ErrObjections) {
		t.Errorf("recover with another cluster's log = %+v, %v, want an objection", report, err)
	}
	if _, err := datadir.Recover(datadir.RecoverOptions{DataDir: t.TempDir()}); err == nil {
		t.Error("an empty directory was recovered")
	}
}

// A state file that holds more than the log is not opened: the node would vote
// without entries that it acknowledged. The error says how to go on.
func TestStateAheadOfLogIsRefused(t *testing.T) {
	c := testcluster.New(t, 1)
	testcluster.MustPut(t, c.Node(0), "p", "1")
	c.Crash(0)
	dir := c.Config(0).DataDir
	old := filepath.Join(t.TempDir(), "raft")
	if err := os.CopyFS(old, os.DirFS(filepath.Join(dir, "raft"))); err != nil {
		t.Fatal(err)
	}
	c.StartAlone(0)
	c.WaitReady()
	testcluster.MustPut(t, c.Node(0), "p", "2")
	c.Crash(0)
	if err := os.RemoveAll(filepath.Join(dir, "raft")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(dir, "raft"), os.DirFS(old)); err != nil {
		t.Fatal(err)
	}
	node := cluster.New(*c.Config(0), cluster.Deps{})
	err := node.Open(t.Context())
	if err == nil {
		if cerr := node.Close(); cerr != nil {
			t.Error(cerr)
		}
		t.Fatal("the node opened a state that is ahead of its log")
	}
	for _, want := range []string{"state file has applied index", "log and snapshots end at index", "oprc-pm cluster rejoin"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not say %q", err, want)
		}
	}
	if model.CodeOf(err) == model.CodeUnavailable {
		t.Errorf("code of %v = unavailable", err)
	}
}
