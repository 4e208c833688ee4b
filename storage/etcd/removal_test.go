package etcd_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// remove deletes keys under a node's prefix, each in its own transaction. A key that ends with "*"
// matches all keys with that prefix.
func remove(t *testing.T, client *clientv3.Client, prefix string, keys ...string) {
	t.Helper()
	for _, key := range keys {
		var opts []clientv3.OpOption
		key, all := strings.CutSuffix(key, "*")
		if all {
			opts = append(opts, clientv3.WithPrefix())
		}
		resp, err := client.Delete(t.Context(), prefix+"/"+key, opts...)
		if err != nil || resp.Deleted == 0 {
			t.Fatalf("remove %s: %+v, %v", key, resp, err)
		}
	}
}

// whatIs reports whether a document exists, is being deleted, or is gone.
func whatIs(t *testing.T, s storage.Store, key string) string {
	t.Helper()
	document := stored(t, s, []byte(key))
	switch {
	case document == nil:
		return "gone"
	case strings.HasPrefix(key, storage.PackagePrefix):
		return "there"
	}
	d, err := model.ParseDeployment(document)
	if err != nil {
		t.Fatal(err)
	}
	if d.DeletionRequestedAt != nil {
		return "ending"
	}
	return "there"
}

// onTrial writes what the earlier package manager left, and lets a node take it over: cart runs
// in two clusters, idle nowhere; lone is a package that nobody uses, base one that shop needs.
func onTrial(t *testing.T, client *clientv3.Client, cfg etcd.Config) *etcd.Store {
	t.Helper()
	write(t, client, cfg.Prefix, map[string]string{
		"packages/base":               legacyPackage("base", "1", ""),
		"packages/lone":               legacyPackage("lone", "1", ""),
		"packages/shop":               legacyPackage("shop", "1", "", "base"),
		"deployments/cart":            legacyFullDeployment("cart", longAgo, "a", "b"),
		"deployments/cart/clusters/a": "cart-1a2b3c4d",
		"deployments/cart/clusters/b": "cart-5e6f7a8b",
		"deployments/idle":            legacyDeployment("idle", "shop"),
	})
	node := open(t, cfg, "first")
	eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	wantUnits(t, node, "cart", "a cart-1a2b3c4d open", "b cart-5e6f7a8b open")
	eventually(t, "idle is taken over", func() bool { return whatIs(t, node, "deployments/idle") == "there" })
	return node
}

// TestEarlierPackageManagerDeletes: during the trial, deletions by the legacy package manager take
// effect, whether or not a node is running. Keys that it cannot have meant to delete are restored.
func TestEarlierPackageManagerDeletes(t *testing.T) {
	t.Parallel()
	cart := []string{"deployments/cart", "deployments/cart/clusters/*"}
	cases := []struct {
		name    string
		removed []string
		want    map[string]string
		// refused: nodes that did not watch do not start.
		refused bool
	}{
		{name: "runs", removed: cart, want: map[string]string{"deployments/cart": "ending", "packages/shop": "there"}},
		{name: "runs_nowhere", removed: []string{"deployments/idle"}, want: map[string]string{"deployments/idle": "gone", "deployments/cart": "there"}},
		{name: "package", removed: []string{"packages/lone"}, want: map[string]string{"packages/lone": "gone", "packages/base": "there"}},
		{
			name: "package_with_all_that_uses_it", removed: append([]string{"deployments/idle", "packages/base", "packages/shop"}, cart...),
			want: map[string]string{"deployments/cart": "ending", "deployments/idle": "gone", "packages/shop": "gone", "packages/base": "gone", "packages/lone": "there"},
		},
		{name: "package_in_use", removed: []string{"packages/shop"}, want: map[string]string{"packages/shop": "there", "deployments/cart": "there"}},
		{name: "crashed_between", removed: []string{"deployments/cart"}, want: map[string]string{"deployments/cart": "there"}},
		{name: "several", removed: []string{"deployments/idle", "packages/lone", "packages/base"}, want: map[string]string{"deployments/idle": "gone", "packages/lone": "gone", "packages/base": "there"}},
		{name: "person_one", removed: []string{"deployments/cart*"}, want: map[string]string{"deployments/cart": "there"}, refused: true},
		{name: "person_all", removed: []string{"packages/*"}, want: map[string]string{"packages/lone": "there", "packages/shop": "there"}, refused: true},
	}
	servers := testetcd.Start(t, 1)
	for _, test := range cases {
		settled := func(t *testing.T, client *clientv3.Client, cfg etcd.Config, node *etcd.Store) {
			t.Helper()
			for key, want := range test.want {
				eventually(t, key+" is "+want, func() bool {
					inEtcd := inEtcd(t, client, node, key) != ""
					return whatIs(t, node, key) == want && inEtcd == (want != "gone")
				})
			}
			if test.want["deployments/cart"] != "" {
				// Whoever comes back finds what still runs.
				wantMapping(t, client, node, "cart", "a", "cart-1a2b3c4d")
			}
			sameState(t, node, open(t, cfg, "fresh"))
			wantQuiet(t, client, node)
		}
		t.Run("watched_"+test.name, func(t *testing.T) {
			t.Parallel()
			client := servers.Client()
			cfg := config(servers, "/watched/"+test.name)
			node := onTrial(t, client, cfg)
			remove(t, client, cfg.Prefix, test.removed...)
			settled(t, client, cfg, node)
		})
		t.Run("replayed_"+test.name, func(t *testing.T) {
			t.Parallel()
			client := servers.Client()
			cfg := config(servers, "/replayed/"+test.name)
			stop(t, client, onTrial(t, client, cfg))
			remove(t, client, cfg.Prefix, test.removed...)
			if test.refused {
				wantRefused(t, cfg, patience, "oprc-pm cluster accept-etcd")
				return
			}
			settled(t, client, cfg, open(t, cfg, "second"))
		})
	}
}

// TestDeletionsThatEtcdForgot: without etcd's history, nodes cannot know what was removed, or how.
func TestDeletionsThatEtcdForgot(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/forgotten")
	stop(t, client, onTrial(t, client, cfg))
	remove(t, client, cfg.Prefix, "deployments/cart", "deployments/cart/clusters/*")
	compact(t, client, cfg)
	wantRefused(t, cfg, patience, "oprc-pm cluster accept-etcd", "deployments/cart")
}

// TestDeletionsAfterTheTrial: outside the trial, no other program can delete documents.
func TestDeletionsAfterTheTrial(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/finished")
	node := onTrial(t, client, cfg)
	if err := etcd.FinishTrial(within(t, patience), cfg); err != nil {
		t.Fatal(err)
	}
	wantMapping(t, client, node, "cart", "a", "")
	sameState(t, node) // also in a rebuild, units stay where no cluster is registered
	remove(t, client, cfg.Prefix, "packages/lone", "deployments/idle")
	for _, key := range []string{"packages/lone", "deployments/idle"} {
		eventually(t, key+" is back", func() bool { return inEtcd(t, client, node, key) != "" })
		if got := whatIs(t, node, key); got != "there" {
			t.Errorf("%s is %s", key, got)
		}
	}
}

// TestTrialEndsWhileItIsDecided: the leader removes all mappings when the trial ends. That must not
// affect the decision about a document that was removed just before.
func TestTrialEndsWhileItIsDecided(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/ends")
	node := onTrial(t, client, cfg)
	remove(t, client, cfg.Prefix, "deployments/cart")
	if err := etcd.FinishTrial(within(t, patience), cfg); err != nil {
		t.Fatal(err)
	}
	wantMapping(t, client, node, "cart", "a", "")
	eventually(t, "cart is back", func() bool { return inEtcd(t, client, node, "deployments/cart") != "" })
	if got := whatIs(t, node, "deployments/cart"); got != "there" {
		t.Errorf("it is %s", got)
	}
}

// TestNothingWasRemoved: a node that finds the state changed looks for what was removed, and does
// not wait for removals that never were.
func TestNothingWasRemoved(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/nothing")
	stop(t, client, onTrial(t, client, cfg))
	// Simulate more entries since the last removal than a starting node searches.
	head := map[string]string{"system/head": held(t, client, cfg.Prefix)["system/head"]}
	for range 110 {
		write(t, client, cfg.Prefix, head)
	}
	write(t, client, cfg.Prefix, map[string]string{"clusters/x": "{}"})
	wantRefused(t, cfg, 10*time.Second, "clusters/x was added", "oprc-pm cluster accept-etcd")
}

// TestNodesEndBeforeTheyDecide: nodes still find a removal if entries were written after it, before
// a leader decided what it means.
func TestNodesEndBeforeTheyDecide(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/undecided")
	node := onTrial(t, client, cfg)
	remove(t, client, cfg.Prefix, "deployments/cart")
	// Be quick, or the leader decides first. Unrelated keys add more revisions than a starting node
	// searches.
	var all sync.WaitGroup
	for range 150 {
		all.Go(func() { write(t, client, cfg.Prefix, map[string]string{"of-another-program": "x"}) })
	}
	all.Wait()
	resp, err := client.Put(t.Context(), cfg.Prefix+"/of-another-program", "y")
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the node knows of the removal", func() bool { return node.Followed() >= resp.Header.Revision })
	put(t, node, "p", "later")
	stop(t, client, node)
	remove(t, client, cfg.Prefix, "deployments/cart/clusters/*")
	again := open(t, cfg, "again")
	eventually(t, "cart is deleted", func() bool { return whatIs(t, again, "deployments/cart") == "ending" })
	wantValue(t, again, "p", "later")
}

// TestDecidesWhileEtcdIsSlow: evidence that a removal is a deletion still counts if it arrives
// while the leader waits for etcd about another removal, even if that wait outlasts the wait for
// evidence.
func TestDecidesWhileEtcdIsSlow(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/slow")
	node := onTrial(t, client, cfg)
	leads(t, node)
	wantQuiet(t, client, node)
	var once sync.Once
	node.OnAnswer(func(err error) error {
		once.Do(func() {
			late := time.After(etcd.RemovalPause)
			resp, err := client.Delete(t.Context(), node.Key("deployments/cart/clusters/"), clientv3.WithPrefix())
			if err != nil {
				t.Error(err)
				return
			}
			eventually(t, "that is noted", func() bool { return node.Followed() >= resp.Header.Revision })
			<-late
		})
		return err
	})
	remove(t, client, cfg.Prefix, "deployments/cart", "deployments/idle")
	eventually(t, "cart is decided about", func() bool { return inEtcd(t, client, node, "deployments/cart") != "" })
	if got := whatIs(t, node, "deployments/cart"); got != "ending" {
		t.Errorf("cart is %s", got)
	}
}

// TestLeaderChangesWhileItDeletes: a leader that loses leadership during a deletion does not leave
// it half done, and the next leader sees it as decided.
func TestLeaderChangesWhileItDeletes(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/deposed")
	node := onTrial(t, client, cfg)
	leads(t, node)
	wantQuiet(t, client, node)
	var once sync.Once
	deposed := make(chan struct{})
	node.OnAnswer(func(err error) error {
		once.Do(func() {
			defer close(deposed)
			if _, err := client.Delete(t.Context(), node.Key(etcd.ElectionPrefix), clientv3.WithPrefix()); err != nil {
				t.Error(err)
			}
			eventually(t, "the node leads no more", func() bool { return node.Status().Role != storage.RoleLeader })
		})
		return err
	})
	other := open(t, cfg, "other")
	remove(t, client, cfg.Prefix, "deployments/idle")
	<-deposed
	eventually(t, "idle is deleted", func() bool { return whatIs(t, node, "deployments/idle") == "gone" })
	sameState(t, node, other)
	stop(t, client, node, other)
	remove(t, client, cfg.Prefix, "packages/lone")
	again := open(t, cfg, "again")
	eventually(t, "lone is deleted", func() bool { return whatIs(t, again, "packages/lone") == "gone" })
	if got := whatIs(t, again, "deployments/idle"); got != "gone" {
		t.Errorf("idle is %s", got)
	}
}

// TestHistoryIsSearchedToItsEnd: etcd's client passes an answer about progress to all watches of a stream. Such an
// answer must not end a search that has not asked for it.
func TestHistoryIsSearchedToItsEnd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/searched")
	node := onTrial(t, client, cfg)
	remove(t, client, cfg.Prefix, "deployments/idle")
	eventually(t, "idle is deleted", func() bool { return whatIs(t, node, "deployments/idle") == "gone" })
	want, err := node.LastRemoval(t.Context(), "deployments/idle")
	if err != nil || want == 0 {
		t.Fatalf("the removal is at revision %d: %v", want, err)
	}
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for range 10 {
				if got, err := node.LastRemoval(t.Context(), "deployments/idle"); err != nil || got != want {
					t.Errorf("the removal is at revision %d, want %d: %v", got, want, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// TestWrittenWhileItIsDecided: if a user writes a deployment that the legacy package manager just
// removed, the deployment is kept.
func TestWrittenWhileItIsDecided(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/wanted")
	node := onTrial(t, client, cfg)
	remove(t, client, cfg.Prefix, "deployments/cart")
	putDeployment(t, node, "cart", "shop")
	remove(t, client, cfg.Prefix, "deployments/cart/clusters/*")
	wantMapping(t, client, node, "cart", "a", "cart-1a2b3c4d")
	if got := whatIs(t, node, "deployments/cart"); got != "there" {
		t.Errorf("it is %s", got)
	}
	survey, err := etcd.Look(within(t, patience), cfg, etcd.Deps{Machine: fsm.NewMachine()})
	if err != nil || slices.ContainsFunc(survey.Deployments, func(d etcd.SurveyedDeployment) bool { return d.Deleted }) {
		t.Errorf("the survey says %+v, %v", survey.Deployments, err)
	}
}

// TestReportedWhileItIsDecided: a status report about a deployment that the legacy package manager
// is deleting does not restore it.
func TestReportedWhileItIsDecided(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/reported")
	node := onTrial(t, client, cfg)
	leads(t, node)
	report := func(key, message string) error {
		document := stored(t, node, storage.DeploymentKey(key))
		if document == nil {
			return nil
		}
		stamp, err := storage.ReadStamp(document)
		if err != nil {
			t.Fatal(err)
		}
		_, err = node.Apply(within(t, patience), storage.Request{LeaderTerm: node.Status().Term, Command: storage.RecordUnitStatus{
			Deployment: key, Generation: stamp.Generation, Observed: &model.DeploymentObserved{Condition: model.DeploymentRunning, DefaultCluster: message},
		}})
		return err
	}
	if err := report("cart", "before"); err != nil {
		t.Fatal(err)
	}
	remove(t, client, cfg.Prefix, "deployments/cart")
	if err := report("cart", "meanwhile"); model.CodeOf(err) != model.CodeConflict {
		t.Errorf("a report about it is answered with %v", err)
	}
	if err := report("idle", "of another one"); err != nil {
		t.Error(err)
	}
	remove(t, client, cfg.Prefix, "deployments/cart/clusters/*")
	eventually(t, "cart is deleted", func() bool { return whatIs(t, node, "deployments/cart") == "ending" })
	eventually(t, "reports about it are taken", func() bool { return report("cart", "ending") == nil })

	// One that runs nowhere is deleted at once, however much is reported of it.
	remove(t, client, cfg.Prefix, "deployments/idle")
	var all sync.WaitGroup
	for reporter := range 8 {
		all.Go(func() {
			for n := 0; n < 2_000 && whatIs(t, node, "deployments/idle") != "gone"; n++ {
				if err := report("idle", fmt.Sprint(reporter, n)); err != nil && model.CodeOf(err) != model.CodeConflict {
					t.Errorf("report %d: %v", n, err)
				}
			}
		})
	}
	all.Wait()
	if got := whatIs(t, node, "deployments/idle"); got != "gone" {
		t.Errorf("idle is %s", got)
	}
	sameState(t, node, open(t, cfg, "fresh"))
}
