package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// classesAtEachSite is a package with a class for each image, which is deployed at every site with the given rollout.
func classesAtEachSite(rollout string, images ...string) string {
	var functions, classes, deployments []string
	for _, image := range images {
		key, _, _ := strings.Cut(image, ":")
		functions = append(functions, fmt.Sprintf("{key: %s, provision_config: {container_image: '%s'}}", key, image))
		classes = append(classes, fmt.Sprintf("{key: %s, function_bindings: [{name: f, function_key: %[1]s, stateless: true}]}", key))
		deployments = append(deployments, fmt.Sprintf("{key: %s, class_key: %[1]s, placement: {everywhere: true}, rollout: {%s}}", key, rollout))
	}
	return fmt.Sprintf("{name: shop, functions: [%s], classes: [%s], deployments: [%s]}",
		strings.Join(functions, ", "), strings.Join(classes, ", "), strings.Join(deployments, ", "))
}

// Fault: Running deployments join a group. Its next release changes one member and adds another, and is bad.
// Expected: An undo of the unchanged member takes back both. The next one would leave the group's revisions, and is refused.
func TestUndoOfAGroup(t *testing.T) { inBubble(t, testUndoOfAGroup) }

func testUndoOfAGroup(t *testing.T) {
	server := startNode(t)
	run := func(code int, file, line string) result {
		t.Helper()
		return oprc(t, server, file, strings.Fields(line)...).want(t, code)
	}
	const group, all = "group: shop", "group shop (prices, stock, till)"
	run(cli.ExitOK, classesAtEachSite("", "till:0", "stock:1"), "apply -f - --wait=1m")
	run(cli.ExitOK, classesAtEachSite("", "till:1", "stock:1"), "apply -f - --wait=1m")
	run(cli.ExitOK, classesAtEachSite(group, "till:1", "stock:1"), "apply -f - --wait=1m")
	run(cli.ExitOK, classesAtEachSite(group, "till:1", "stock:2", "prices:1"), "apply -f - --wait=1m")

	changes := []string{"prices: withdrawn, because revision 3 lacks it", "stock: stock:2 → stock:1", "till: no change"}
	contains(t, run(cli.ExitOK, "", "rollout undo till --dry-run").out, append(changes, all+" would be rolled back to revision 3")...)
	contains(t, run(cli.ExitOK, "", "rollout undo till --wait=1m").out, append(changes, all+" is being rolled back to revision 3")...)
	for _, key := range []string{"prices", "stock", "till"} {
		if d := deploymentAt(t, server, key); d.PinnedTo() != 3 || d.Revision != 5 || d.IsWithdrawn() != (key == "prices") {
			t.Errorf("%s: got revision %d with the rollout %+v, want 5, pinned to 3", key, d.Revision, d.Rollout)
		}
		contains(t, run(cli.ExitOK, "", "rollout history "+key).out,
			"group shop begins", "prices: added with prices:1; stock: stock:1 → stock:2", "return to revision 3; prices: withdrawn; stock: stock:2 → stock:1")
	}
	contains(t, run(cli.ExitOK, "", "describe deployment stock").out, "shop (prices, stock, till)")
	for _, line := range []string{"rollout undo till", "rollout undo prices --to-revision=1"} {
		if got := oprc(t, server, "", strings.Fields(line)...); got.code == cli.ExitOK || !strings.Contains(got.err, "leave the group first") {
			t.Errorf("%s: got exit code %d and %q, want a refusal that says what to do", line, got.code, got.err)
		}
	}
}

// Fault: A release of a group waits for its approval, and is paused. One resume names two members.
// Expected: It lifts the pause once, and approves nothing. Trees show one rollout, and one approval covers all members.
func TestResumeOfAGroup(t *testing.T) { inBubble(t, testResumeOfAGroup) }

func testResumeOfAGroup(t *testing.T) {
	server := startNode(t)
	run := func(file, line string) string {
		t.Helper()
		return oprc(t, server, file, strings.Fields(line)...).want(t, cli.ExitOK).out
	}
	const policy, all = "group: shop, canary: [oaas-1]", "group shop (stock, till)"
	run(classesAtEachSite("", "till:1", "stock:1"), "apply -f - --wait=1m")
	run(classesAtEachSite(policy, "till:1", "stock:1"), "apply -f - --wait=1m")
	oprc(t, server, classesAtEachSite(policy, "till:2", "stock:2"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitApproval)
	for _, action := range []string{"pause", "resume"} {
		if got, want := run("", "rollout "+action+" till stock"), all+" "+action+"d\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	oprc(t, server, "", "rollout", "status", "till", "--wait=1m").want(t, cli.ExitApproval)
	if got := run("", "tree package/shop"); strings.Count(got, "Rollout of") != 1 || !strings.Contains(got, "Rollout of "+all) || strings.Count(got, "NEEDS APPROVAL") != 2 {
		t.Errorf("got\n%s\nwant one rollout, whose approval both members need", got)
	}
	contains(t, run("", "rollout resume stock --now"), all+" revision 3 changes clusters outside their windows")
	for _, key := range []string{"stock", "till"} {
		contains(t, run("", "rollout history -o json "+key), "lifts_windows")
	}
	contains(t, run("", "rollout resume stock --wait=1m"), all+" revision 3 approved")
}

// Fault: A release of the till is undone. The next commit changes only the stock, so the files still have that till.
// Expected: apply refuses them until the till is another one.
func TestARejectedChangeOfAMemberIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run := commandsAt(t, startNode(t))
		run(cli.ExitOK, groupedShop(1, 1, 1), "apply -f - --wait=1m")
		run(cli.ExitOK, groupedShop(2, 1, 1), "apply -f - --wait=1m")
		run(cli.ExitOK, "", "rollout undo till --wait=1m")
		contains(t, run(cli.ExitConflict, groupedShop(2, 2, 1), "apply -f -"), "revision 2", "--allow rolled-back:till")
		run(cli.ExitOK, groupedShop(3, 2, 1), "apply -f -")
	})
}
