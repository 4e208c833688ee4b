package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// tillAndStock is a package with two deployed classes, in these versions.
func tillAndStock(till, stock int) string {
	return fmt.Sprintf(`name: shop
functions: [{key: T, provision_config: {container_image: 'till:%d'}}, {key: S, provision_config: {container_image: 'stock:%d'}}]
classes: [{key: Till, function_bindings: [{name: f, function_key: T}]}, {key: Stock, function_bindings: [{name: f, function_key: S}]}]
deployments: [{key: till, class_key: Till, target_envs: [oaas-1]}, {key: stock, class_key: Stock, target_envs: [oaas-1]}]
`, till, stock)
}

// Fault: One class is rolled back, and the next commit changes only another class in its file.
// Expected: apply stores nothing, unless it is allowed to, and then warns. A revert and a fix pass.
func TestApplyTellsOfAnUndoneVersion(t *testing.T) { inBubble(t, testApplyTellsOfAnUndoneVersion) }

func testApplyTellsOfAnUndoneVersion(t *testing.T) {
	server := startNode(t)
	run := func(code int, file, line string) result {
		t.Helper()
		return oprc(t, server, file, strings.Fields(line)...).want(t, code)
	}
	const said = "revision 2 was rolled back"
	run(cli.ExitOK, tillAndStock(1, 1), "apply -f - --wait=1m")
	run(cli.ExitOK, tillAndStock(1, 2), "apply -f - --wait=1m")
	run(cli.ExitOK, "", "rollout undo stock --wait=1m")
	for _, command := range []string{"apply", "apply --force", "plan", "diff", "import"} {
		contains(t, run(cli.ExitConflict, tillAndStock(2, 2), command+" -f -").err, "deployment/stock", said)
	}
	contains(t, run(cli.ExitOK, "", "get package shop -o json").out, "till:1")
	for _, stock := range []int{1, 3} {
		run(cli.ExitOK, tillAndStock(2, stock), "apply --strict --dry-run=server -f -")
	}
	override := printedOverride(t, run(cli.ExitConflict, tillAndStock(2, 2), "apply -f -").err)
	contains(t, run(cli.ExitOK, tillAndStock(2, 2), "apply -f - "+override).err, "warning", said)
}

// Fault: One class is rolled back, and the next commit changes only another class in its resource.
// Expected: The other class changes, and the rollback stays until its own class does.
func TestGitopsKeepsTheRollbackOfAnotherClass(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	for _, stock := range []int{1, 2} {
		k.apply("OPackage/shop", tillAndStock(1, stock))
		awaitCondition(t, k, "OPackage/shop", synced, running)
		oprc(t, server, "", "rollout", "status", "stock", "--wait=1m").want(t, cli.ExitOK)
	}
	oprc(t, server, "", "rollout", "undo", "stock", "--wait=1m").want(t, cli.ExitOK)
	k.apply("OPackage/shop", tillAndStock(2, 2))
	awaitCondition(t, k, "OPackage/shop", "Synced=False/RolledBack")
	contains(t, oprc(t, server, "", "get", "package", "shop", "-o", "json").out, "till:2")
	k.apply("OPackage/shop", tillAndStock(2, 3))
	awaitCondition(t, k, "OPackage/shop", synced, running)
	if d := deploymentAt(t, server, "stock"); d.PinnedTo() != 0 {
		t.Errorf("after its fix, stock stays at revision %d", d.PinnedTo())
	}
}

// Fault: A site is added, with a setting of its own, after a bad version has been released.
// Expected: An undo returns there too, and keeps the site and its setting.
func TestUndoKeepsASiteThatWasAdded(t *testing.T) { inBubble(t, testUndoKeepsASiteThatWasAdded) }

func testUndoKeepsASiteThatWasAdded(t *testing.T) {
	server := startNode(t)
	run := func(file, line string) string {
		t.Helper()
		return oprc(t, server, file, strings.Fields(line)...).want(t, cli.ExitOK).out
	}
	const first, both = "[oaas-1]", "[oaas-1, oaas-2], env_overrides: {oaas-2: {config: {printer: left}}}"
	for i, targets := range []string{first, first, both} {
		run(strings.Replace(tillAndStock(min(i+1, 2), 1), first, targets+", placement: {everywhere: true}", 1), "apply -f - --wait=1m")
	}
	for _, flag := range []string{"--dry-run", "--wait=1m"} {
		said := run("", "rollout undo till --to-revision=1 "+flag)
		if !strings.Contains(said, "till:2 → till:1") || strings.Contains(said, "target_envs") || strings.Contains(said, "printer") {
			t.Errorf("with %s: got %q, want only the change of the image", flag, said)
		}
	}
	contains(t, run("", "rollout status till"), "(return to revision 1) runs in 2 of 2")
	contains(t, run("", "get deployment till -o json"), "printer")
}
