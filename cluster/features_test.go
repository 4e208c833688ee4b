package cluster_test

import (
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

// If one server could not decode a command, every node refuses it and names that server. This holds
// for voters and non-voters, while the server is down, and after the leader that knew it restarted.
// Once the server is upgraded or removed, the command is accepted.
func TestCommandNeedsFeatureOnEveryServer(t *testing.T) {
	t.Parallel()
	const old = 2
	c := testcluster.New(t, 3, testcluster.WithConfig(func(i int, c *cluster.Config) {
		if i == old {
			c.Features, c.Version = 1, "0.1.7"
		}
	}))
	staged := storage.Request{Command: storage.StageRestore{ID: "r", Data: []byte("part")}}
	refused := func(i int) {
		t.Helper()
		_, err := c.Node(i).Apply(t.Context(), staged)
		if model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-2") || !strings.Contains(err.Error(), "0.2") {
			t.Errorf("at node %d: %v, want failed_precondition with node-2 and the release", i, err)
		}
		if asked := c.Node(i).KnowFields("0.7"); model.CodeOf(asked) != model.CodeFailedPrecondition {
			t.Errorf("node %d, of new fields: %v, want failed_precondition", i, asked)
		}
		if asked := c.Node(i).Understood(staged.Command); model.CodeOf(asked) != model.CodeFailedPrecondition {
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
	cfg.Features, cfg.Version = 0, "0.2.0"
	c.Start(old)
	testcluster.Wait(t, "the command to be taken", func() error {
		_, err := c.Node(1).Apply(t.Context(), staged)
		return err
	})
}

// A non-voter must support the command too. A removed server does not count.
func TestCommandNeedsFeatureOnNonVoter(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1, testcluster.WithConfig(func(i int, c *cluster.Config) {
		c.Autopilot.ServerStabilizationTime, c.Autopilot.DeadServerThreshold = time.Hour, 2*time.Hour // it stays without a vote
		if i == 1 {
			c.Features = 1
		}
	}))
	staged := storage.Request{Command: storage.StageRestore{ID: "r", Data: []byte("part")}}
	if _, err := c.Node(0).Apply(t.Context(), staged); err != nil {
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
	if _, err := c.Node(0).Apply(t.Context(), staged); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-1") {
		t.Errorf("got %v, want failed_precondition with node-1", err)
	}
}

// While releases are mixed, every node stores deployments as the earlier releases do. After that,
// deployments stay with their packages.
func TestDeploymentsAreStoredWhileReleasesAreMixed(t *testing.T) {
	t.Parallel()
	const old = 2
	c := testcluster.New(t, 3, testcluster.WithConfig(func(i int, c *cluster.Config) {
		if i == old {
			c.Features, c.Version = 1, "0.1.7"
		}
	}))
	for _, name := range []string{"p", "q"} {
		put := storage.PutPackage{Name: name, Document: []byte(`"name":"` + name + `","classes":[{"key":"C"}]`), Classes: []string{"C"}}
		if _, err := c.Node(0).Apply(t.Context(), storage.Request{Command: put}); err != nil {
			t.Fatal(err)
		}
	}
	put := func(i int, pkg string, keep bool) error {
		document := fmt.Sprintf(`"key":"d","package_name":%q,"class_key":"C","target_envs":["n%d"]`, pkg, i)
		_, err := c.Node(i).Apply(t.Context(), storage.Request{Command: storage.PutDeployment{
			Key: "d", Document: []byte(document), Package: pkg, Class: "C", KeepOwner: keep}, From: storage.From{RequestID: "r"}})
		return err
	}
	for i := range 3 {
		if err := put(i, "p", true); err != nil {
			t.Errorf("at node %d: %v", i, err)
		}
	}
	c.Stop(old)
	cfg := c.Config(old)
	cfg.Features, cfg.Version = 0, "0.4.0"
	c.Start(old)
	testcluster.Wait(t, "deployments to stay with their packages", func() error {
		if err := put(0, "p", false); err != nil {
			return err
		}
		if err := put(1, "q", true); model.CodeOf(err) != model.CodeConflict {
			return fmt.Errorf("another package got the deployment: %w", err)
		}
		return nil
	})
}

// The other nodes know that a node of release 0.7 copies no modules and lacks the fields of 0.8,
// until it is upgraded.
func TestPeersKnowWhoCopiesModules(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, testcluster.WithConfig(func(i int, c *cluster.Config) {
		if i == 2 {
			c.Features = 15
		}
	}))
	peers, voter := c.Node(0).Peers()
	if !voter || len(peers) != 2 {
		t.Fatalf("got %+v, %t, want two peers of a voter", peers, voter)
	}
	for _, p := range peers {
		if p.Older != strings.HasPrefix(p.Name, "node-2") {
			t.Errorf("got %+v", p)
		}
	}
	if err := c.Node(0).KnowModules(); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-2") {
		t.Errorf("got %v, want failed_precondition with node-2", err)
	}
	if err := c.Node(0).KnowFields("0.7"); err != nil {
		t.Errorf("fields of 0.7: %v", err)
	}
	if err := c.Node(0).KnowFields("0.8"); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "node-2") {
		t.Errorf("fields of 0.8: got %v, want failed_precondition with node-2", err)
	}
	c.Stop(2)
	c.Config(2).Features = 0
	c.Start(2)
	testcluster.Wait(t, "the upgrade to be known", c.Node(0).KnowModules)
	if err := c.Node(0).KnowFields("0.8"); err != nil {
		t.Errorf("fields of 0.8 after the upgrade: %v", err)
	}
}

// Fault: A site joins, or a backup with sites is restored, while a node of release 0.8 runs.
// Expected: Both are refused, because that node would stop at the entry.
func TestSitesNeedEveryNodeUpgraded(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, c *cluster.Config) { c.Features = 16 }))
	for _, command := range []storage.Command{storage.PutSite{Cluster: "edge", Document: []byte("{}")}, storage.CommitRestore{ID: "r", Format: storage.SitesFormat}} {
		if err := c.Node(0).Understood(command); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "needs release 0.9") {
			t.Errorf("%T: got %v", command, err)
		}
	}
}

// Fault: A class is to be pinned, or a backup with one is restored, while a node of release 0.9 runs.
// Expected: Both are refused.
func TestAPinnedClassNeedsEveryNodeUpgraded(t *testing.T) {
	t.Parallel()
	node := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, c *cluster.Config) { c.Features = 18 })).Node(0)
	for _, err := range []error{node.KnowFields("0.10"), node.Understood(storage.CommitRestore{ID: "r", Format: storage.PinnedClassFormat})} {
		if model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "needs release 0.10") {
			t.Errorf("got %v", err)
		}
	}
}

// Fault: Older events are to be kept, or a backup with them is restored, while a node of release 0.10 runs.
// Expected: Both are refused, because that node would drop them.
func TestOlderEventsNeedEveryNodeUpgraded(t *testing.T) {
	t.Parallel()
	node := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, c *cluster.Config) { c.Features = 19 })).Node(0)
	for _, command := range []storage.Command{storage.KeepOlderEvents{}, storage.CommitRestore{ID: "r", Format: storage.OlderEventsFormat}} {
		if err := node.Understood(command); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "needs release 0.11") {
			t.Errorf("%T: got %v", command, err)
		}
	}
}

// Fault: A node has forgotten the release of a node that is down.
// Expected: Sites and their classes can still be changed, once the state's format shuts out older releases.
func TestTheFormatVouchesForAnUnknownNode(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	c.Stop(2)
	c.Stop(0)
	if err := os.Remove(filepath.Join(c.Config(0).DataDir, "features.json")); err != nil {
		t.Fatal(err)
	}
	c.Start(0)
	c.WaitReady()
	if err := c.Node(0).KnowFields("0.9"); model.CodeOf(err) != model.CodeFailedPrecondition {
		t.Fatalf("in the first format: got %v, want failed_precondition", err)
	}
	for _, command := range []storage.Command{
		storage.PutPackage{Name: "p", Document: []byte(`"name":"p","classes":[{"key":"C"}]`), Classes: []string{"C"}},
		storage.PutDeployment{Key: "d", Document: []byte(`"key":"d","package_name":"p","class_key":"C","placement":{"everywhere":true}`), Package: "p", Class: "C"},
	} {
		testcluster.Wait(t, "the write", func() error {
			_, err := c.Node(1).Apply(t.Context(), storage.Request{Command: command})
			return err
		})
	}
	testcluster.Wait(t, "the fields to be accepted", func() error { return c.Node(0).KnowFields("0.9") })
}

func TestPublicationsNeedEveryNodeUpgraded(t *testing.T) {
	t.Parallel()
	node := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, c *cluster.Config) { c.Features = 20 })).Node(0)
	for _, command := range []storage.Command{storage.PutPublications{Deployment: "d", Document: []byte("{}")}, storage.CommitRestore{ID: "r", Format: storage.PublicationsFormat}} {
		if err := node.Understood(command); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "needs release 0.12") {
			t.Errorf("%T: got %v", command, err)
		}
	}
}
