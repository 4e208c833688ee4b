package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// groupedPackage is package shop with three classes. The till and the stock have these versions.
func groupedPackage(till, stock int) string {
	return fmt.Sprintf(`name: shop
functions: [{key: T, provision_config: {container_image: 'till:%d'}}, {key: S, provision_config: {container_image: 'stock:%d'}}]
classes: [{key: till, function_bindings: [{name: f, function_key: T}]}, {key: stock, function_bindings: [{name: f, function_key: S}]},
  {key: prices, function_bindings: [{name: f, function_key: S}]}]
`, till, stock)
}

// groupedMember is a member of group app, with a variable that has this value at both sites.
func groupedMember(key string, value int) string {
	return fmt.Sprintf("{key: %s, package_name: shop, class_key: %[1]s, placement: {everywhere: true}, rollout: {group: app, wave: 1}, "+
		"env_overrides: {oaas-1: {config: {V: '%d'}}, oaas-2: {config: {V: '%[2]d'}}}}\n", key, value)
}

// groupedShop is groupedPackage with the till, the stock and more members.
func groupedShop(till, stock, value int, more ...string) string {
	text := groupedPackage(till, stock) + "deployments:\n"
	for _, key := range append([]string{"till", "stock"}, more...) {
		text += "- " + groupedMember(key, value)
	}
	return text
}

// commandsAt returns a function that runs a command line, and returns all its output.
func commandsAt(t *testing.T, server string) func(code int, file, line string) string {
	return func(code int, file, line string) string {
		t.Helper()
		r := oprc(t, server, file, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
}

// wantOneWrite checks that the members were last stored at the same time, and have a revision and no pin.
func wantOneWrite(t *testing.T, server string, revision uint64) {
	t.Helper()
	oprc(t, server, "", "rollout", "status", "till", "--wait=1m").want(t, cli.ExitOK)
	till, stock := deploymentAt(t, server, "till"), deploymentAt(t, server, "stock")
	if !till.UpdatedAt.Equal(*stock.UpdatedAt) || till.Revision != revision || till.PinnedTo()+stock.PinnedTo() != 0 {
		t.Fatalf("got writes at %v and %v, revision %d, the pins %d and %d; want one write, revision %d, no pins",
			till.UpdatedAt, stock.UpdatedAt, till.Revision, till.PinnedTo(), stock.PinnedTo(), revision)
	}
}

// It runs in real time, where two writes have different times.
func TestTheMembersOfAGroupAreOneWrite(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	run := commandsAt(t, server)
	alone := func(value int) string { return groupedMember("till", value) + "---\n" + groupedMember("stock", value) }
	for i, write := range []struct{ file, command string }{
		{groupedShop(1, 1, 1), "apply"}, {groupedShop(1, 1, 2), "apply"}, {alone(3), "apply"}, {groupedShop(1, 1, 4), "import"}, {alone(5), "import"},
	} {
		run(cli.ExitOK, write.file, write.command+" -f -")
		wantOneWrite(t, server, uint64(i+1))
	}
	run(cli.ExitOK, "", "rollout pause stock")
	contains(t, run(cli.ExitOK, alone(6), "apply -f -"), "deployment/stock stays paused")
	if !deploymentAt(t, server, "stock").Rollout.Paused {
		t.Error("apply has ended the pause")
	}
}

func TestALargeImportBringsAGroupBackWhole(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	file := groupedShop(1, 1, 1)
	for i := range 90 { // they make import work in batches
		file += fmt.Sprintf("---\n{name: p%d, classes: [{key: C}], functions: [{key: F, config: {A: %s}}]}\n", i, strings.Repeat("x", 48<<10))
	}
	oprc(t, server, file, "import", "-f", "-", "--allow", "image:F").want(t, cli.ExitOK)
	wantOneWrite(t, server, 1)
}

func TestApplyNamesEachDeploymentThatItChanges(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNode(t)
		run := commandsAt(t, server)
		run(cli.ExitOK, tillAndStock(1, 1), "apply -f - --wait=1m")
		run(cli.ExitOK, "", "rollout pause till") // so it still has a change from an earlier write
		run(cli.ExitOK, tillAndStock(2, 1), "apply -f -")
		awaitPlanned := func() error {
			if d := deploymentAt(t, server, "till"); d.Revision != 2 {
				return fmt.Errorf("got revision %d", d.Revision)
			}
			return nil
		}
		waitFor(t, "revision 2 of the till", awaitPlanned)
		onlyPackage, _, _ := strings.Cut(tillAndStock(2, 2), "deployments:")
		for _, said := range []string{run(cli.ExitFailure, onlyPackage, "diff -f -"), run(cli.ExitOK, onlyPackage, "apply -f -")} {
			if !strings.Contains(said, "deployment/stock is not in the files") || strings.Contains(said, "deployment/till is not") {
				t.Errorf("got %q, want only the stock named", said)
			}
		}
	})
}

func TestPreviewsShowAGroupAsOneRelease(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startNode(t))
	run(cli.ExitOK, groupedShop(1, 1, 1), "apply -f - --wait=1m")
	for line, code := range map[string]int{"plan": cli.ExitFailure, "diff": cli.ExitFailure, "rehearse": cli.ExitOK} {
		contains(t, run(code, groupedShop(1, 2, 1), line+" -f -"), "group app (stock, till): one release changes stock\n")
	}
	differing := strings.Replace(groupedShop(2, 2, 1), "wave: 1", "wave: 2", 1)
	for line, code := range map[string]int{"plan": cli.ExitFailure, "diff": cli.ExitFailure, "apply --dry-run=server": cli.ExitOK, "rehearse": cli.ExitFailure} {
		if said := run(code, differing, line+" -f -"); strings.Count(said, "differ in rollout.wave") != 1 {
			t.Errorf("%s: got %q, want the difference once", line, said)
		}
	}
	for _, said := range []string{
		run(cli.ExitFailure, groupedMember("till", 2)+"---\n"+groupedMember("stock", 2), "plan -f -"),
		run(cli.ExitFailure, groupedShop(2, 2, 1), "plan -f -"), run(cli.ExitFailure, groupedShop(2, 2, 1), "diff -f -"), run(cli.ExitOK, groupedShop(2, 2, 1), "apply -f -"),
	} {
		if strings.Count(said, "waves: ") != 1 || strings.Count(said, "one release changes stock, till") != 1 {
			t.Errorf("got %q, want the release and its waves once", said)
		}
	}
}

func TestGitopsWritesTheMembersOfAnUnchangedPackageTogether(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	for value := 1; value <= 2; value++ {
		k.apply("OPackage/shop", groupedShop(1, 1, value))
		awaitCondition(t, k, "OPackage/shop", synced, running)
		wantOneWrite(t, server, uint64(value))
	}
}

// Fault: A release of two members and a new one is rolled back, and the files are applied again.
// Expected: Only the same combination counts as the rejected version. The withdrawn member plans no unit.
func TestApplyJudgesTheCombinationOfAGroup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNode(t)
		run := commandsAt(t, server)
		run(cli.ExitOK, groupedShop(1, 1, 1), "apply -f - --wait=1m")
		bad := groupedShop(2, 2, 1, "prices")
		run(cli.ExitOK, bad, "apply -f - --wait=1m")
		run(cli.ExitOK, "", "rollout undo stock --wait=1m")
		if said := run(cli.ExitOK, "", "plan prices"); !strings.Contains(said, "withdrawn") || strings.Contains(said, "create") {
			t.Errorf("got %q, want a withdrawn member without units", said)
		}
		members := strings.Join([]string{groupedMember("till", 1), groupedMember("stock", 1), groupedMember("prices", 1)}, "---\n")
		for _, file := range []string{bad, members} {
			if said := run(cli.ExitConflict, file, "apply -f -"); strings.Count(said, "revision 2 of group app was rolled back") != 1 {
				t.Errorf("got %q, want one refusal", said)
			}
		}
		other := startNode(t)
		oprc(t, other, oprc(t, server, "", "export").want(t, cli.ExitOK).out, "import", "-f", "-").want(t, cli.ExitOK)
		oprc(t, other, "", "rollout", "status", "till", "--wait=1m").want(t, cli.ExitOK)
		if d := deploymentAt(t, other, "prices"); !d.IsWithdrawn() {
			t.Errorf("after an import: got %+v, want a withdrawn member", d.Rollout)
		}
		contains(t, run(cli.ExitOK, groupedMember("till", 1), "apply --strict -f -"), "still pins prices, stock, but not till")
		run(cli.ExitOK, groupedShop(2, 3, 1, "prices"), "apply --strict -f - --wait=1m")
	})
}

// Fault: A group is rolled back. One commit then changes no member, and the next fixes only one.
// Expected: The rollback stays, and then ends for all members in one write, whichever resources describe them.
func TestGitopsLiftsThePinsOfAWholeGroup(t *testing.T) {
	t.Parallel()
	for name, isApart := range map[string]bool{"one_resource": false, "three_resources": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, k := startNode(t), newKubeAPI(t)
			startGitops(t, k, server)
			commit := func(till, stock int, more, condition string) {
				t.Helper()
				if isApart {
					k.apply("OPackage/shop", more+groupedPackage(till, stock))
					condition = synced
				} else {
					k.apply("OPackage/shop", more+groupedShop(till, stock, 1))
				}
				awaitCondition(t, k, "OPackage/shop", condition)
			}
			commit(1, 1, "", synced)
			if isApart {
				for _, key := range []string{"till", "stock"} {
					k.apply("OClassDeployment/"+key, groupedMember(key, 1))
					awaitCondition(t, k, "OClassDeployment/"+key, synced, running)
				}
			}
			run := commandsAt(t, server)
			run(cli.ExitOK, "", "rollout status till --wait=1m")
			commit(2, 2, "", synced)
			run(cli.ExitOK, "", "rollout status till --wait=1m")
			run(cli.ExitOK, "", "rollout undo stock --wait=1m")
			commit(2, 2, "version: '2'\n", "Synced=False/RolledBack")
			till, stock := deploymentAt(t, server, "till"), deploymentAt(t, server, "stock")
			if till.PinnedTo() == 0 || stock.PinnedTo() == 0 {
				t.Fatalf("got the pins %d and %d, want both", till.PinnedTo(), stock.PinnedTo())
			}
			commit(2, 3, "", synced)
			wantOneWrite(t, server, till.Revision+1)
		})
	}
}

// Fault: The new stock is rolled back by itself, because it needs the new till. A commit puts both into a group. That
// commit or the next one brings the new till.
// Expected: The group alone ends no rollback. The new till goes out with the new stock, never beside the old one.
func TestGitopsReleasesARolledBackDeploymentWithTheGroupThatItJoins(t *testing.T) {
	t.Parallel()
	for name, joinsFirst := range map[string]bool{"one_commit": false, "two_commits": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, k := startNode(t), newKubeAPI(t)
			startGitops(t, k, server)
			run := commandsAt(t, server)
			for stock := 1; stock <= 2; stock++ {
				k.apply("OPackage/shop", strings.ReplaceAll(groupedShop(1, stock, 1), "group: app, ", ""))
				awaitCondition(t, k, "OPackage/shop", synced, running)
				run(cli.ExitOK, "", "rollout status stock --wait=1m")
			}
			run(cli.ExitOK, "", "rollout undo stock --wait=1m")
			if joinsFirst {
				k.apply("OPackage/shop", groupedShop(1, 2, 1))
				awaitCondition(t, k, "OPackage/shop", "Synced=False/RolledBack")
			}
			k.apply("OPackage/shop", groupedShop(2, 2, 1))
			awaitCondition(t, k, "OPackage/shop", synced)
			contains(t, run(cli.ExitOK, "", "rollout status till --wait=1m"), "group app (stock, till) Complete")
			contains(t, run(cli.ExitOK, "", "rollout history till"), "stock: stock:1 → stock:2, rollout.group; till: till:1 → till:2")
		})
	}
}

func TestARunningDeploymentJoinsAfterItRunsEverywhere(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run := commandsAt(t, startNode(t))
		// Objects in memory would forbid the change of placement.
		joined := strings.NewReplacer("name: f,", "name: f, stateless: true,", "placement:", "target_envs: [oaas-1, oaas-2], placement:").Replace(groupedShop(1, 1, 1))
		everywhere := strings.ReplaceAll(joined, "group: app, ", "")
		run(cli.ExitOK, strings.ReplaceAll(everywhere, "placement: {everywhere: true}, ", ""), "apply -f - --wait=1m")
		contains(t, run(cli.ExitUsage, joined, "apply -f -"), "rollout.group", "first release it")
		run(cli.ExitOK, everywhere, "apply -f - --wait=1m")
		contains(t, run(cli.ExitFailure, joined, "plan -f -"), "group app (stock, till): no unit changes")
		run(cli.ExitOK, joined, "apply -f - --wait=1m")
	})
}
