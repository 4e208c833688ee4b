package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// shopPackage is a package with a class C that two deployments of the tests use.
const shopPackage = "name: shop\nversion: \"1\"\nclasses: [{key: C, function_bindings: [{name: f, function_key: F, access_modifier: PUBLIC}]}]\n" +
	"functions: [{key: F, provision_config: {container_image: \"img:1\"}}]\n"

// shopWith is the package with one deployment.
func shopWith(deployment string) string {
	return shopPackage + "deployments:\n  - {key: D, class_key: C, " + deployment + "}\n"
}

// addSim adds a simulated cluster to a node, and waits until it is healthy.
func addSim(t *testing.T, server, name string, flags ...string) *sim.Server {
	t.Helper()
	s := startSim(t, sim.Config{Name: name})
	args := append([]string{"create", "cluster", name, "--url", s.URL(), "--wait=1m"}, flags...)
	r := oprc(t, server, "", args...).want(t, cli.ExitOK)
	equal(t, r.out, "cluster/"+name+" created\n")
	contains(t, r.err, "cluster/"+name+" Healthy\n")
	return s
}

// clusterOf returns where all units of D are.
func clusterOf(t *testing.T, server string) string {
	t.Helper()
	var units []model.UnitStatus
	r := oprc(t, server, "", "get", "units", "--deployment", "D", "-o", "json").want(t, cli.ExitOK)
	if err := json.Unmarshal([]byte(r.out), &units); err != nil || len(units) == 0 {
		t.Fatalf("units: %v\n%s", err, r.out)
	}
	for _, u := range units {
		if u.Cluster != units[0].Cluster {
			t.Fatalf("units in several clusters:\n%s", r.out)
		}
	}
	return units[0].Cluster
}

// The life cycle of a cluster: it is added, shown, used, cordoned, drained and removed.
func TestClusterVerbs(t *testing.T) { inBubble(t, testClusterVerbs) }

func testClusterVerbs(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1", "--label", "zone=eu-1", "--environment", "edge", "--weight", "50", "--capacity", "7")
	oprc(t, server, "", "create", "cluster", "edge-1", "--url", "http://other").want(t, cli.ExitConflict)
	oprc(t, server, "", "create", "cluster", "edge-1", "--url", "http://other", "--ignore-existing").want(t, cli.ExitOK)

	r := oprc(t, server, "", "get", "clusters").want(t, cli.ExitOK)
	contains(t, r.out, "NAME     STATUS    NODES   AVAILABILITY   UNITS   CIRCUIT   SINCE", "edge-1   Healthy   3/3     0.99           0/7     closed")
	r = oprc(t, server, "", "get", "cluster/edge-1", "-o", "wide").want(t, cli.ExitOK)
	contains(t, r.out, "zone=eu-1", "edge", "50", "api", "http://127.0.0.1:")
	r = oprc(t, server, "", "describe", "cluster", "edge-1").want(t, cli.ExitOK)
	contains(t, r.out, "Labels:        zone=eu-1\n", "Weight:        50\n", "Capacity:      7 units\n", "Circuit:       closed\n", "Units:\n  none\n", "Events:\n")

	// What get prints can be applied as it is.
	r = oprc(t, server, "", "get", "cluster", "edge-1", "-o", "yaml").want(t, cli.ExitOK)
	equal(t, oprc(t, server, r.out, "apply", "--strict", "-f", "-").want(t, cli.ExitOK).out, "cluster/edge-1 unchanged\n")
	oprc(t, server, r.out, "diff", "-f", "-").want(t, cli.ExitOK)

	oprc(t, server, shopWith("target_envs: [edge]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	if got := clusterOf(t, server); got != "edge-1" {
		t.Fatalf("the unit is in %s", got)
	}
	r = oprc(t, server, "", "delete", "cluster", "edge-1").want(t, cli.ExitConflict)
	contains(t, r.err, "error: delete cluster/edge-1: ")

	equal(t, oprc(t, server, "", "cordon", "edge-1").want(t, cli.ExitOK).out, "cluster/edge-1 cordoned\n")
	contains(t, oprc(t, server, "", "get", "cluster", "edge-1").want(t, cli.ExitOK).out, "Healthy,cordoned")
	equal(t, oprc(t, server, "", "uncordon", "edge-1").want(t, cli.ExitOK).out, "cluster/edge-1 uncordoned\n")

	oprc(t, server, "", "drain", "edge-1").want(t, cli.ExitOK)
	addSim(t, server, "edge-2", "--environment", "edge") // only now there is a place to go to
	r = oprc(t, server, "", "drain", "edge-1", "--wait=1m").want(t, cli.ExitOK)
	contains(t, r.out, "cluster/edge-1 drained\n")
	if got := clusterOf(t, server); got != "edge-2" {
		t.Errorf("the unit is in %s", got)
	}
	equal(t, oprc(t, server, "", "delete", "cluster", "edge-1").want(t, cli.ExitOK).out, "cluster/edge-1 deleted\n")
	oprc(t, server, "", "get", "cluster", "edge-1").want(t, cli.ExitNotFound)
	equal(t, oprc(t, server, "", "delete", "cluster", "edge-2", "--force").want(t, cli.ExitOK).out, "cluster/edge-2 deleted\n")
}

// A drain that can't get any further ends at once, and says which deployments stay, and why.
func TestDrainEndsWhenNothingCanMove(t *testing.T) { inBubble(t, testDrainEndsWhenNothingCanMove) }

func testDrainEndsWhenNothingCanMove(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1", "--label", "zone=eu-1")
	oprc(t, server, shopWith("placement: {clusters: 1, selector: {zone: eu-1}}"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "drain", "edge-1", "--wait=1h").want(t, cli.ExitUnavailable)
	contains(t, r.err, "error: 1 deployment can't leave edge-1\n  D: no other cluster fits: ", "the required labels", "oprc-pm uncordon edge-1")
	contains(t, oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK).out, "being drained, but can't leave: no other cluster fits")
	waitFor(t, "the deployment says why it stays", func() error {
		if r := oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK); !strings.Contains(r.out, "should leave edge-1, but no other cluster fits") {
			return errors.New(r.out)
		}
		return nil
	})
}

// Clusters come before what is deployed to them, and go after it.
func TestApplyClusters(t *testing.T) { inBubble(t, testApplyClusters) }

func testApplyClusters(t *testing.T) {
	server := startNode(t)
	crm := startSim(t, sim.Config{Name: "made"})
	text := fmt.Sprintf("clusters:\n  - {name: made, url: %q, labels: {zone: z}}\n---\n%s", crm.URL(), shopWith("target_envs: [made]"))
	r := oprc(t, server, text, "apply", "--dry-run=client", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/made valid (dry run)\npackage/shop valid (dry run)\ndeployment/D valid (dry run)\n")
	r = oprc(t, server, text, "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/made: would be created (dry run)\npackage/shop: would be created (dry run)\ndeployment/D: would be created (dry run)\n")
	oprc(t, server, text, "diff", "-f", "-").want(t, cli.ExitFailure)
	r = oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/made created\npackage/shop created\ndeployment/D created\n")
	oprc(t, server, text, "diff", "-f", "-").want(t, cli.ExitOK)
	r = oprc(t, server, text, "delete", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/D deleted\npackage/shop deleted\ncluster/made deleted\n")
}

// A cluster that is not healthy in time ends the wait with the reason, as with create cluster.
func TestApplyWaitsForClusters(t *testing.T) { inBubble(t, testApplyWaitsForClusters) }

func testApplyWaitsForClusters(t *testing.T) {
	server := startNode(t)
	silent := startSim(t, sim.Config{Name: "silent"})
	silent.SetFaults(sim.Faults{Refuse: true})
	other := startSim(t, sim.Config{Name: "other"})
	for name, test := range map[string]struct{ settings, want string }{
		"silent": {"base_url: '" + silent.URL() + "'", "error: silent: " + silent.URL() + ": cannot connect: "},
		"other":  {"protocol: grpc, base_url: '" + other.URL() + "'", "error: other: "},
	} {
		file := fmt.Sprintf("clusters: [{name: %s, %s}]\n---\n%s", name, test.settings, shopWith("target_envs: [oaas-1]"))
		oprc(t, server, file, "apply", "-f", "-").want(t, cli.ExitOK)
		waitFor(t, "the cluster was asked", func() error {
			if r := oprc(t, server, "", "get", "cluster", name, "-o", "json").want(t, cli.ExitOK); !strings.Contains(r.out, `"message"`) {
				return errors.New(r.out)
			}
			return nil
		})
		// An apply that didn't change the cluster doesn't fail because of it.
		oprc(t, server, file, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
		file = strings.Replace(file, "{name", "{weight: 7, name", 1)
		contains(t, oprc(t, server, file, "apply", "-f", "-", "--wait=1s").want(t, cli.ExitUnavailable).err, test.want)
	}
	silent.SetFaults(sim.Faults{})
	file := "clusters: [{name: silent, base_url: '" + silent.URL() + "'}]"
	contains(t, oprc(t, server, file, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK).err, "cluster/silent Healthy\n")
}

func TestPlan(t *testing.T) { inBubble(t, testPlan) }

func testPlan(t *testing.T) {
	server := startNode(t)
	text := shopWith("target_envs: [oaas-2]")
	// A node is ready before it has registered the clusters of its configuration.
	waitFor(t, "the clusters to be registered", func() error {
		if r := oprc(t, server, text, "plan", "-f", "-"); strings.Contains(r.out, "unknown environments") {
			return errors.New(r.out)
		}
		return nil
	})
	r := oprc(t, server, text, "plan", "-f", "-").want(t, cli.ExitFailure)
	contains(t, r.out, "package/shop: would be created\n", "deployment/D: would be created\n", "CLUSTER   ACTION", "oaas-2    create", "img:1", "oaas-1    not selected", "WHY")
	equal(t, r.err, "")

	var planned struct{ Deployments []model.Plan }
	r = oprc(t, server, text, "plan", "-f", "-", "-o", "json").want(t, cli.ExitFailure)
	if err := json.Unmarshal([]byte(r.out), &planned); err != nil {
		t.Fatal(err)
	}
	oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	var units []model.UnitStatus
	r = oprc(t, server, "", "get", "units", "-o", "json").want(t, cli.ExitOK)
	if err := json.Unmarshal([]byte(r.out), &units); err != nil || len(units) != 1 {
		t.Fatalf("units: %v\n%s", err, r.out)
	}
	if planned.Deployments[0].Units[0].ID != units[0].ID {
		t.Errorf("planned unit %s, applied %s", planned.Deployments[0].Units[0].ID, units[0].ID)
	}

	// What runs already needs nothing.
	r = oprc(t, server, text, "plan", "-f", "-").want(t, cli.ExitOK)
	contains(t, r.out, "deployment/D: nothing would change\n", "keep")
	r = oprc(t, server, "", "plan", "D").want(t, cli.ExitOK)
	contains(t, r.out, "deployment/D: nothing would change\n")
	// A package alone tells what it would roll.
	r = oprc(t, server, strings.Replace(shopPackage, "img:1", "img:2", 1), "plan", "-f", "-", "-o", "wide").want(t, cli.ExitFailure)
	contains(t, r.out, "package/shop: would be updated\n", "deployment/D: stays, its units would change\n", "change ", "img:2", "its data grid stays", units[0].ID)
	r = oprc(t, server, "key: E\npackage_name: shop\nclass_key: C\ntarget_envs: [mars]\n", "plan", "-f", "-", "-o", "yaml").want(t, cli.ExitFailure)
	contains(t, r.out, "reason: UnknownEnvironment\n")
	r = oprc(t, server, "key: E\npackage_name: shop\nclass_key: C\ntarget_envs: [mars]\n", "plan", "-f", "-").want(t, cli.ExitFailure)
	contains(t, r.out, "cannot be placed (UnknownEnvironment)")
	oprc(t, server, "key: E\npackage_name: none\nclass_key: C\n", "plan", "-f", "-").want(t, cli.ExitNotFound)
	oprc(t, server, "", "plan", "none").want(t, cli.ExitNotFound)
}

func TestRolloutVerbs(t *testing.T) { inBubble(t, testRolloutVerbs) }

func testRolloutVerbs(t *testing.T) {
	server := startNode(t)
	text := func(image string) string {
		return shopWith("target_envs: [oaas-1, oaas-2], functions: [{function_key: F, provision_config: {container_image: \"" + image + "\"}}]")
	}
	for _, image := range []string{"img:7", "img:8"} {
		oprc(t, server, text(image), "apply", "-f", "-").want(t, cli.ExitOK)
		r := oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitOK)
		contains(t, r.out, "deployment/D Complete: revision ", " runs in 2 of 2 clusters")
	}
	contains(t, oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK).out, "deployment/D Complete: revision 2 runs in 2 of 2 clusters")
	r := oprc(t, server, "", "rollout", "history", "D").want(t, cli.ExitOK)
	contains(t, r.out, "DEPLOYMENT   REVISION   GENERATION", "D            1 ", "D            2 ")
	r = oprc(t, server, "", "get", "revisions", "--deployment", "D", "-o", "json").want(t, cli.ExitOK)
	var revisions []model.Revision
	if err := json.Unmarshal([]byte(r.out), &revisions); err != nil || len(revisions) != 2 {
		t.Errorf("revisions: %v\n%s", err, r.out)
	}
	r = oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/D is being rolled back to revision 1\n  img:8 → img:7\n")
	const stays = "until you apply a file that has this deployment."
	contains(t, r.err, stays)
	r = oprc(t, server, "", "rollout", "undo", "D", "--to-revision=3").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/D unchanged: it is at revision 3\n")
	equal(t, r.err, "")
	r = oprc(t, server, "", "get", "deployment", "D", "-o", "yaml").want(t, cli.ExitOK)
	contains(t, r.out, "img:7")

	equal(t, oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK).out, "deployment/D paused\n")
	equal(t, oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK).out, "deployment/D unchanged\n")
	equal(t, oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK).out, "deployment/D resumed\n")
	oprc(t, server, "", "rollout", "undo", "D", "--to-revision=99").want(t, cli.ExitNotFound)
	oprc(t, server, "", "rollout", "history", "none").want(t, cli.ExitNotFound)
}

// Events, records and runtimes are listed, also when a cluster does not answer.
func TestEventsAndRecords(t *testing.T) { inBubble(t, testEventsAndRecords) }

func testEventsAndRecords(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	oprc(t, server, shopWith("target_envs: [edge-1, oaas-2]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "get", "events", "--kind", "deployment", "--name", "D").want(t, cli.ExitOK)
	contains(t, r.out, "AGE", "deployment/D", "Placed", "DeploymentRunning")
	r = oprc(t, server, "", "get", "events", "--cluster", "edge-1", "--since", "1999-12-30").want(t, cli.ExitOK)
	contains(t, r.out, "cluster/edge-1", "Placed")
	if strings.Contains(r.out, "cluster/oaas-2") {
		t.Errorf("got another cluster's events in the timeline of edge-1:\n%s", r.out)
	}
	contains(t, oprc(t, server, "", "describe", "cluster", "edge-1").want(t, cli.ExitOK).out, "ClusterConnected", "deployment/D")
	r = oprc(t, server, "", "get", "events", "--reason", "Placed", "--since", "1h", "--limit", "1", "-o", "json").want(t, cli.ExitOK)
	var events []model.Event
	if err := json.Unmarshal([]byte(r.out), &events); err != nil || len(events) != 1 || events[0].Name != "D" {
		t.Errorf("events: %v\n%s", err, r.out)
	}
	for _, kind := range []string{"records", "runtimes"} {
		r = oprc(t, server, "", "get", kind).want(t, cli.ExitOK)
		contains(t, r.out, "CLUSTER   ID", "edge-1    c-", "oaas-2    c-")
		equal(t, r.err, "")
		r = oprc(t, server, "", "get", kind, "--cluster", "edge-1", "--package", "shop", "-o", "json").want(t, cli.ExitOK)
		var records []model.DeploymentRecord
		if err := json.Unmarshal([]byte(r.out), &records); err != nil || len(records) != 1 {
			t.Fatalf("%s: %v\n%s", kind, err, r.out)
		}
		r = oprc(t, server, "", "get", strings.TrimSuffix(kind, "s")+"/"+records[0].ID).want(t, cli.ExitOK)
		contains(t, r.out, records[0].ID)
	}
	edge.SetFaults(sim.Faults{Refuse: true})
	r = oprc(t, server, "", "get", "records").want(t, cli.ExitOK)
	contains(t, r.err, "warning: cluster edge-1 did not answer (")
	if strings.Contains(r.out, "edge-1") || !strings.Contains(r.out, "oaas-2") {
		t.Errorf("records without edge-1:\n%s", r.out)
	}
}

// A stopped cluster is seen in the list that is watched.
func TestWatchClusters(t *testing.T) { inBubble(t, testWatchClusters) }

func testWatchClusters(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "clusters", "edge-1", "--watch")
	waitForText(t, &watch.out, "edge-1                 Healthy")
	edge.SetFaults(sim.Faults{Refuse: true})
	waitFor(t, "the cluster is not healthy any more", func() error {
		if regexp.MustCompile(`edge-1 +(Degraded|Unhealthy)`).MatchString(watch.out.String()) {
			return nil
		}
		return fmt.Errorf("%s", watch.out.String())
	})
	oprc(t, server, "", "delete", "cluster", "edge-1").want(t, cli.ExitOK)
	waitForText(t, &watch.out, "deleted")
	watch.end(t)
}

func TestDeleteDeploymentFromOneCluster(t *testing.T) {
	inBubble(t, testDeleteDeploymentFromOneCluster)
}

func testDeleteDeploymentFromOneCluster(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1, oaas-2]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "delete", "deployment", "D", "--cluster", "oaas-1", "--wait=1m").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/D deleted from cluster oaas-1\n")
	if got := clusterOf(t, server); got != "oaas-2" {
		t.Errorf("the unit that is left is in %s", got)
	}
	r = oprc(t, server, "", "delete", "deployment", "D", "--cluster", "oas-1").want(t, cli.ExitNotFound)
	contains(t, r.err, `cluster "oas-1" does not exist`)
	oprc(t, server, "", "delete", "deployment", "D", "--cluster", "oaas-2", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, "", "get", "deployment", "D").want(t, cli.ExitNotFound)
}

// Whoever applies a file again does not end a pause, a cordon or a drain.
func TestApplyKeepsSwitches(t *testing.T) { inBubble(t, testApplyKeepsSwitches) }

func testApplyKeepsSwitches(t *testing.T) {
	server := startNode(t)
	crm := startSim(t, sim.Config{Name: "made"})
	text := fmt.Sprintf("clusters:\n  - {name: made, url: %q, labels: {zone: z}}\n---\n%s", crm.URL(), shopWith("target_envs: [oaas-1], rollout: {wave: 1}"))
	oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK)
	oprc(t, server, "", "cordon", "made").want(t, cli.ExitOK)
	oprc(t, server, "", "drain", "made").want(t, cli.ExitOK)
	equal(t, oprc(t, server, text, "diff", "-f", "-").want(t, cli.ExitOK).out, "")
	r := oprc(t, server, text, "apply", "-f", "-", "--dry-run=server").want(t, cli.ExitOK)
	contains(t, r.out, "cluster/made: nothing would change", "deployment/D: nothing would change")
	r = oprc(t, server, strings.Replace(text, "zone: z", "zone: y", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/made updated\npackage/shop unchanged\ndeployment/D unchanged\n")
	equal(t, r.err, "cluster/made stays cordoned, although the file does not say so; to undo that, run oprc-pm uncordon made\n"+
		"cluster/made stays draining, although the file does not say so; to undo that, run oprc-pm uncordon made\n"+
		"deployment/D stays paused, although the file does not say so; to undo that, run oprc-pm rollout resume D\n")
	contains(t, oprc(t, server, "", "get", "cluster", "made", "-o", "wide").want(t, cli.ExitOK).out, "draining", "zone=y")

	oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK)
	oprc(t, server, "", "uncordon", "made").want(t, cli.ExitOK)
	r = oprc(t, server, text, "apply", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out+r.err, "cluster/made updated\npackage/shop unchanged\ndeployment/D unchanged\n")
}

// A limit of events keeps the newest, and what is left out is told.
func TestNewestEvents(t *testing.T) { inBubble(t, testNewestEvents) }

func testNewestEvents(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "get", "events", "--kind", "deployment", "--limit", "1").want(t, cli.ExitOK)
	contains(t, r.out, "DeploymentRunning")
	if strings.Contains(r.out, "Placed") {
		t.Errorf("the newest event:\n%s", r.out)
	}
	equal(t, r.err, "there are older ones; --limit 1 was reached\n")
	r = oprc(t, server, "", "get", "events", "--kind", "deployment", "--limit", "2").want(t, cli.ExitOK)
	contains(t, r.out, "Placed", "DeploymentRunning")
	equal(t, r.err, "")
}

// brokenImages makes a cluster in which nothing of an image comes up.
func brokenImages(s *sim.Server, image string) {
	s.SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: image, Condition: "Pending", Message: "no such image"}}})
}

// A rollout that comes to nothing is no success of apply, whether it stays failed
// or is taken back; resume tries it again.
//
// Fault: A rollout fails, is taken back or paused while somebody waits for it.
// Expected: The wait ends and says so; it is no success.
func TestWaitTellsAFailedRollout(t *testing.T) { inBubble(t, testWaitTellsAFailedRollout) }

func testWaitTellsAFailedRollout(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	brokenImages(edge, "img:bad")
	text := func(image, onFailure string) string {
		return strings.Replace(shopWith("target_envs: [edge-1], rollout: {wave: 1, progress_deadline: 3s, on_failure: "+onFailure+"}"), "img:1", image, 1)
	}
	// On a busy machine what comes up may miss the deadline as well, and is tried again.
	complete := func() {
		t.Helper()
		waitFor(t, "the rollout is complete", func() error {
			r := oprc(t, server, "", "rollout", "status", "D")
			if strings.Contains(r.out, "deployment/D Complete: ") {
				return nil
			}
			if strings.Contains(r.out, "resume tries it again") {
				oprc(t, server, "", "rollout", "resume", "D")
			}
			return fmt.Errorf("%s", r.out)
		})
	}
	oprc(t, server, shopWith("target_envs: [edge-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, text("img:bad", "pause"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, r.err, "error: the rollout of deployment/D has failed: ")
	oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK).out, "DEPLOYING", "no such image", "Next:          To go back: oprc-pm rollout undo D\n", "To try it again: oprc-pm rollout resume D\n")

	// Resume comes first: once its only unit runs, the rollout completes by itself.
	equal(t, oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK).out, "deployment/D resumed\n")
	edge.SetFaults(sim.Faults{})
	complete()

	brokenImages(edge, "img:worse")
	r = oprc(t, server, text("img:worse", "rollback"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, r.err, "error: deployment/D is being rolled back: ")
	complete() // with what ran before
	if got := clusterOf(t, server); got != "edge-1" {
		t.Errorf("the unit is in %s", got)
	}
}

// That something runs does not mean that all is as it was asked for.
func TestWaitWarnsOfWhatIsMissing(t *testing.T) { inBubble(t, testWaitWarnsOfWhatIsMissing) }

func testWaitWarnsOfWhatIsMissing(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1")
	waitFor(t, "the clusters are healthy", func() error {
		r := oprc(t, server, "", "get", "clusters")
		if strings.Count(r.out, " Healthy ") == 3 {
			return nil
		}
		return fmt.Errorf("%s", r.out)
	})
	r := oprc(t, server, shopWith("placement: {clusters: 4}"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	contains(t, r.err, "warning: deployment/D runs, but not as asked for (NoFit): found 3 of 4 clusters")
}

func TestOrchestrationUsage(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	for line, test := range map[string]struct {
		code int
		err  string
	}{
		"create":                   {cli.ExitOK, ""},
		"create cluster":           {cli.ExitUsage, "use: oprc-pm create cluster NAME --url URL"},
		"create cluster x":         {cli.ExitUsage, "--url URL is missing"},
		"create cluster x --url y": {cli.ExitUsage, "base_url"},
		"create cluster x --url http://y --protocol z":   {cli.ExitUsage, "protocol"},
		"create cluster x --url http://y --auth basic":   {cli.ExitUsage, "auth.username"},
		"create cluster x --url http://y --label zone":   {cli.ExitUsage, "zone must be formatted as key=value"},
		"create cluster x --url http://y --ca-file /no":  {cli.ExitUsage, "--ca-file: "},
		"create cluster x --url http://y --weight heavy": {cli.ExitUsage, "--weight"},
		"create thing":                        {cli.ExitUsage, `unknown command "thing"`},
		"cordon":                              {cli.ExitUsage, "use: oprc-pm cordon CLUSTER..."},
		"cordon none":                         {cli.ExitNotFound, "error: cordon cluster/none: "},
		"drain none --wait=1s":                {cli.ExitNotFound, "none"},
		"plan":                                {cli.ExitUsage, "say what to plan"},
		"plan x -f y":                         {cli.ExitUsage, "give names or -f, not both"},
		"plan x -o xml":                       {cli.ExitUsage, `--output "xml"`},
		"rollout":                             {cli.ExitOK, ""},
		"rollout status":                      {cli.ExitUsage, "use: oprc-pm rollout status DEPLOYMENT"},
		"rollout status a b":                  {cli.ExitUsage, `unexpected "a b"`},
		"rollout status none --wait 5s":       {cli.ExitUsage, "5s is read as a name; for a time to wait write --wait=5s"},
		"drain oaas-1 --wait 5m":              {cli.ExitUsage, "write --wait=5m"},
		"delete deployment none --wait 1m30s": {cli.ExitUsage, "write --wait=1m30s"},
		"rollout status none":                 {cli.ExitNotFound, "none"},
		"rollout pause none":                  {cli.ExitNotFound, "none"},
		"rollout undo none":                   {cli.ExitNotFound, "none"},
		"rollout undo none --to-revision=x":   {cli.ExitUsage, "must be a non-negative integer"},
		"rollout undo none --to-revision=99999999999999999999": {cli.ExitUsage, "must be a non-negative integer"},
		"get revisions --kind x":                               {cli.ExitUsage, "--kind does not apply to revisions"},
		"get events --type Loud":                               {cli.ExitUsage, "type"},
		"get records --cluster none":                           {cli.ExitUsage, "none"},
		"get records -w":                                       {cli.ExitUsage, "records cannot be watched"},
		"get record none":                                      {cli.ExitNotFound, "none"},
		"delete package x --cluster y":                         {cli.ExitUsage, "--cluster applies to deployments only"},
		"delete deployment x --force":                          {cli.ExitUsage, "--force applies to clusters only"},
		"delete deployment none --cluster y":                   {cli.ExitNotFound, "none"},
		"describe cluster none":                                {cli.ExitNotFound, "none"},
		"delete cluster none --ignore-not-found":               {cli.ExitOK, ""},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			r := oprc(t, server, "", strings.Fields(line)...).want(t, test.code)
			contains(t, r.err, test.err)
		})
	}
}
