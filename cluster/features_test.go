package cluster_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// withNewField stores a document with a field that the previous release would ignore.
var withNewField = storage.Request{Command: storage.PutPackage{Name: "new", Document: []byte(`"name":"new","backup":{"enabled":false}`)}}

// If one server would mishandle a command, every node refuses it and names that server. This holds
// for voters and non-voters, while the server is down, and after the leader that knew it restarted.
// Once the server is upgraded or removed, the command is accepted.
func TestCommandNeedsFeatureOnEveryServer(t *testing.T) {
	t.Parallel()
	const old = 2
	c := testcluster.New(t, 3, testcluster.WithConfig(func(i int, c *cluster.Config) {
		if i == old {
			c.Level, c.Version = storage.PreviousLevel, "0.14.0"
		}
	}))
	refused := func(i int) {
		t.Helper()
		_, err := c.Node(i).Apply(t.Context(), withNewField)
		if model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-2") || !strings.Contains(err.Error(), "needs release 1.0") {
			t.Errorf("at node %d: %v, want failed_precondition with node-2 and the release", i, err)
		}
		if asked := c.Node(i).AllUpgraded(); model.CodeOf(asked) != model.CodeFailedPrecondition {
			t.Errorf("node %d, when asked: %v, want failed_precondition", i, asked)
		}
	}
	for i := range 3 {
		refused(i)
	}
	if _, err := c.Node(0).Apply(t.Context(), storage.Request{Command: storage.PutPackage{
		Mode: storage.Create, Name: "p", Document: []byte(`"name":"p"`)}}); err != nil {
		t.Errorf("a command that all know: %v", err)
	}

	c.Stop(old)
	refused(0)
	c.Stop(0)
	c.Start(0)
	c.WaitReady()
	refused(0)
	refused(1)

	cfg := c.Config(old)
	cfg.Level, cfg.Version = 0, "1.0.0"
	c.Start(old)
	testcluster.Wait(t, "the command to be taken", func() error {
		_, err := c.Node(1).Apply(t.Context(), withNewField)
		return err
	})
}

// A non-voter must support the command too. A removed server does not count.
func TestCommandNeedsFeatureOnNonVoter(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1, testcluster.WithConfig(func(i int, c *cluster.Config) {
		c.Autopilot.ServerStabilizationTime, c.Autopilot.DeadServerThreshold = time.Hour, 2*time.Hour // it stays without a vote
		if i == 1 {
			c.Level = storage.PreviousLevel
		}
	}))
	if _, err := c.Node(0).Apply(t.Context(), withNewField); err != nil {
		t.Fatal(err)
	}
	c.Add(1)
	c.Start(1)
	testcluster.Wait(t, "the second to be known", func() error {
		members, err := c.Node(0).Members(t.Context())
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(members, func(m storage.Member) bool { return m.Name == "node-1" && m.AppliedIndex > 0 }) {
			return fmt.Errorf("members are %+v", members)
		}
		return nil
	})
	if _, err := c.Node(0).Apply(t.Context(), withNewField); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-1") {
		t.Errorf("got %v, want failed_precondition with node-1", err)
	}
}

// Fault: A node has forgotten the release of a node that is down.
// Expected: That node counts as upgraded once the state has a format that the previous release can't open.
func TestTheFormatProvesTheLevelOfAnUnknownNode(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	c.Stop(2)
	c.Stop(0)
	if err := os.Remove(filepath.Join(c.Config(0).DataDir, "features.json")); err != nil {
		t.Fatal(err)
	}
	c.Start(0)
	c.WaitReady()
	if err := c.Node(0).AllUpgraded(); model.CodeOf(err) != model.CodeFailedPrecondition {
		t.Fatalf("in the first format: got %v, want failed_precondition", err)
	}
	for _, command := range []storage.Command{
		storage.PutPackage{Name: "p", Document: []byte(`"name":"p","classes":[{"key":"C"}]`), Classes: []string{"C"}},
		storage.PutDeployment{Key: "d", Document: []byte(`"key":"d","package_name":"p","class_key":"C"`), Package: "p", Class: "C"},
		storage.RecordUnitStatus{Deployment: "d", Generation: 1, Observed: &model.DeploymentObserved{Defaults: model.DeploymentDefaults{Safe: true}}},
	} {
		testcluster.Wait(t, "the write", func() error {
			_, err := c.Node(1).Apply(t.Context(), storage.Request{Command: command})
			return err
		})
	}
	testcluster.Wait(t, "the format to count", c.Node(0).AllUpgraded)
}

// Fault: A member comes back with a release before the previous one, and another such node tries to join.
// Expected: The member gets no entries, the other node is not added, and the rest goes on. Both take part once they
// have been upgraded.
func TestAnOutdatedNodeIsKeptOut(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	c.Stop(2)
	c.Add(1)
	outdated := []int{2, 3}
	for _, i := range outdated {
		c.Config(i).Level, c.Config(i).Version = storage.PreviousLevel-1, "0.13.0"
		c.Start(i)
	}
	for i := range 2 {
		for _, other := range outdated {
			testcluster.Wait(t, "the refusal", func() error {
				_, err := c.Node(i).DialModules(t.Context(), c.Node(other).Status().NodeID)
				if err == nil || !strings.Contains(err.Error(), "(release 0.13.0) cannot run beside release 1.0: upgrade all nodes to release 0.14 first") {
					return fmt.Errorf("node %d dials node %d: %w", i, other, cmp.Or(err, errors.New("it connects")))
				}
				return nil
			})
		}
	}
	testcluster.MustPut(t, c.Node(0), "p", "1")
	if peers, _ := c.Node(0).Peers(); len(peers) != 2 {
		t.Errorf("got the peers %+v, want no new one", peers)
	}
	if got, ahead := c.Node(2).Status().AppliedIndex, c.Node(0).Status().AppliedIndex; got >= ahead {
		t.Errorf("the outdated member has applied entry %d of %d", got, ahead)
	}
	for _, i := range outdated {
		c.Stop(i)
		c.Config(i).Level = storage.PreviousLevel
		c.Start(i)
	}
	c.WaitReady()
	for _, i := range outdated {
		testcluster.WantValue(t, c.Node(i), storage.ReadOptions{}, "p", "1")
	}
}
