package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// teamPackage is the package of a team, with a deployment that others may have thought of, too.
func teamPackage(team string) string {
	return "name: " + team + "\nclasses: [{key: Record}]\ndeployments: [{key: Record, class_key: Record, target_envs: [oaas-1]}]\n"
}

// Two packages that use the same deployment key don't steal the deployment from each other.
// Deleting a file's documents deletes only what belongs to that file.
func TestDeploymentStaysWithItsPackage(t *testing.T) { inBubble(t, testDeploymentStaysWithItsPackage) }

func testDeploymentStaysWithItsPackage(t *testing.T) {
	server := startNode(t)
	a, b := teamPackage("team-a"), teamPackage("team-b")
	oprc(t, server, a, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	for _, verb := range [][]string{{"apply"}, {"apply", "--dry-run=server"}, {"plan"}, {"diff"}, {"import"}} {
		r := oprc(t, server, b, append(verb, "-f", "-")...).want(t, cli.ExitConflict)
		contains(t, r.err, "deployment/Record belongs to package team-a, not to team-b", "--take-over")
	}
	oprc(t, server, "", "get", "package", "team-b").want(t, cli.ExitNotFound)
	r := oprc(t, server, b, "apply", "-f", "-", "--take-over", "--wait=1m").want(t, cli.ExitOK)
	equal(t, r.out, "package/team-b created\ndeployment/Record updated\n")
	r = oprc(t, server, a, "delete", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out+r.err, "package/team-a deleted\ndeployment/Record stays: it belongs to package team-b\n")
	r = oprc(t, server, "", "get", "deployment", "Record", "-o", "yaml").want(t, cli.ExitOK)
	contains(t, r.out, "package_name: team-b\n", "condition: RUNNING\n")
	r = oprc(t, server, b, "delete", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/Record deleted\npackage/team-b deleted\n")
}

// Files are judged by what they lead to: a class may get another name, or another package, when
// its deployments follow.
func TestFilesAreJudgedAsAWhole(t *testing.T) { inBubble(t, testFilesAreJudgedAsAWhole) }

func testFilesAreJudgedAsAWhole(t *testing.T) {
	pkg := func(name, class string) string { return fmt.Sprintf("name: %s\nclasses: [{key: %s}]\n", name, class) }
	d := func(pkg, class string) string {
		return fmt.Sprintf("key: main\npackage_name: %s\nclass_key: %s\ntarget_envs: [oaas-1]\n", pkg, class)
	}
	both := "key: other\npackage_name: shop\nclass_key: Cart\ntarget_envs: [oaas-1]\n"
	server := startNode(t)
	for name, c := range map[string]struct{ before, after string }{
		"another name":      {pkg("shop", "Cart") + "---\n" + d("shop", "Cart"), pkg("shop", "Basket") + "---\n" + d("shop", "Basket")},
		"several":           {pkg("shop", "Cart") + "---\n" + d("shop", "Cart") + "---\n" + both, pkg("shop", "Basket") + "---\n" + d("shop", "Basket") + "---\n" + strings.Replace(both, "Cart", "Basket", 1)},
		"another package":   {pkg("shop", "Cart") + "---\n" + d("shop", "Cart"), pkg("shop", "Rest") + "---\n" + pkg("stock", "Cart") + "---\n" + d("stock", "Cart")},
		"packages exchange": {pkg("shop", "Cart") + "---\n" + pkg("stock", "Item") + "---\n" + d("shop", "Cart"), pkg("shop", "Item") + "---\n" + pkg("stock", "Cart") + "---\n" + d("stock", "Cart")},
	} {
		for _, verb := range []string{"apply", "import"} {
			oprc(t, server, c.before, "apply", "-f", "-").want(t, cli.ExitOK)
			oprc(t, server, c.after, "plan", "-f", "-").want(t, cli.ExitFailure)
			if r := oprc(t, server, c.after, "diff", "-f", "-").want(t, cli.ExitFailure); r.err != "" {
				t.Errorf("%s: diff says %s", name, r.err)
			}
			r := oprc(t, server, c.after, "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK)
			contains(t, r.out, "deployment/main: would be updated (dry run)\n")
			r = oprc(t, server, c.after, verb, "-f", "-").want(t, cli.ExitOK)
			contains(t, r.out, "package/shop updated\n", "deployment/main updated\n")
			oprc(t, server, c.after, "diff", "-f", "-").want(t, cli.ExitOK)
			oprc(t, server, c.after, "delete", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
		}
	}
}

// What files no longer describe is shown, and deleted on demand, but nothing of others.
func TestPruneOfApply(t *testing.T) { inBubble(t, testPruneOfApply) }

func testPruneOfApply(t *testing.T) {
	server := startNode(t)
	text := "name: shop\nmetadata: {tags: [web]}\nclasses: [{key: C}, {key: E}]\ndeployments: [{key: one, class_key: C}, {key: two, class_key: E}]\n"
	oprc(t, server, text+"---\nname: old\nmetadata: {tags: [web]}\nclasses: [{key: C}]\ndeployments: [{key: three, class_key: C}]\n---\n"+teamPackage("team-a"), "apply", "-f", "-").want(t, cli.ExitOK)
	less := "name: shop\nmetadata: {tags: [web]}\nclasses: [{key: C}]\ndeployments: [{key: one, class_key: C}]\n"
	oprc(t, server, less, "apply", "-f", "-", "--yes").want(t, cli.ExitUsage)
	same := strings.Replace(text, ", {key: two, class_key: E}", "", 1)
	r := oprc(t, server, same, "apply", "-f", "-", "--prune").want(t, cli.ExitOK)
	equal(t, r.out+r.err, "deployment/two would be deleted\npackage/shop unchanged\ndeployment/one unchanged\nnothing is deleted without --yes\n")
	r = oprc(t, server, less, "apply", "-f", "-", "--prune", "--prune-tag=web", "--dry-run=server").want(t, cli.ExitOK)
	contains(t, r.out, "deployment/three would be deleted\n", "deployment/two would be deleted\n", "package/old would be deleted\n", "package/shop: would be updated (dry run)\n")
	r = oprc(t, server, less, "apply", "-f", "-", "--prune", "--prune-tag=web", "--yes").want(t, cli.ExitOK)
	contains(t, r.out, "deployment/three deleted\n", "deployment/two deleted\n", "package/old deleted\n", "package/shop updated\n")
	r = oprc(t, server, "", "get", "deployments", "-o", "json").want(t, cli.ExitOK)
	contains(t, r.out, `"one"`, `"Record"`)
}

// A disabled package runs nothing new, and what runs of it stays.
func TestDisabledPackage(t *testing.T) { inBubble(t, testDisabledPackage) }

func testDisabledPackage(t *testing.T) {
	server := startNode(t)
	text := shopWith("target_envs: [oaas-1], replicas: {min: 2, max: 5, target: 3}")
	oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "plan", "D", "-o", "json").want(t, cli.ExitOK)
	var planned struct{ Deployments []model.Plan }
	if err := json.Unmarshal([]byte(r.out), &planned); err != nil {
		t.Fatal(err)
	}
	if p := planned.Deployments[0].Units[0].Functions[0].ProvisionConfig; p.MinScale == nil || *p.MinScale != 3 || p.MaxScale == nil || *p.MaxScale != 5 {
		t.Errorf("replicas: %+v", p)
	}
	disabled := "disabled: true\n" + strings.Replace(text, "img:1", "img:2", 1) + "  - {key: E, class_key: C, target_envs: [oaas-2]}\n"
	r = oprc(t, server, disabled, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, r.err, "package shop is disabled")
	r = oprc(t, server, "", "get", "units", "-o", "json").want(t, cli.ExitOK)
	var units []model.UnitStatus
	if err := json.Unmarshal([]byte(r.out), &units); err != nil || len(units) != 1 || units[0].DeploymentKey != "D" || units[0].Phase != model.UnitRunning {
		t.Errorf("units of a disabled package: %+v, %v", units, err)
	}
	oprc(t, server, strings.Replace(disabled, "disabled: true\n", "", 1), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
}

// Each undo goes back further, and none leads to a cluster that is gone.
func TestUndoGoesBackFurther(t *testing.T) { inBubble(t, testUndoGoesBackFurther) }

func testUndoGoesBackFurther(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1")
	for i, image := range []string{"img:1", "img:2", "img:3", "img:4"} {
		where := "target_envs: [oaas-1]"
		if i == 0 {
			where = "target_envs: [edge-1]"
		}
		oprc(t, server, strings.Replace(shopWith(where), "img:1", image, 1), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	}
	for _, revision := range []string{"3\n  img:4 → img:3", "2\n  img:3 → img:2"} {
		r := oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
		equal(t, r.out, "deployment/D is being rolled back to revision "+revision+"\n")
	}
	oprc(t, server, "", "delete", "cluster", "edge-1", "--force").want(t, cli.ExitOK)
	r := oprc(t, server, "", "rollout", "undo", "D").want(t, cli.ExitConflict)
	contains(t, r.err, "revision 1 ", "edge-1")
	oprc(t, server, "", "rollout", "undo", "D", "--to-revision=1").want(t, cli.ExitOK)
}

// Changing a cluster's address warns about the units left at the old address.
func TestMovedClusterLeavesUnits(t *testing.T) { inBubble(t, testMovedClusterLeavesUnits) }

func testMovedClusterLeavesUnits(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1")
	oprc(t, server, shopWith("target_envs: [edge-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	other := startSim(t, sim.Config{Name: "edge-1"})
	file := filepath.Join(t.TempDir(), "cluster.yml")
	if err := writeFile(file, "name: edge-1\nbase_url: "+other.URL()+"\n"); err != nil {
		t.Fatal(err)
	}
	r := oprc(t, server, "", "apply", "-f", file).want(t, cli.ExitOK)
	contains(t, r.err, "warning: cluster/edge-1: 1 units were created at the former address")
	equal(t, oprc(t, server, "", "apply", "-f", file).want(t, cli.ExitOK).err, "")
}
