package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
)

// chainedPackages returns packages of about this size. Each depends on the one with half its number.
func chainedPackages(count, size int) string {
	var text strings.Builder
	for i := range count {
		needs := ""
		if i > 0 {
			needs = fmt.Sprintf(`"p%d"`, i/2)
		}
		fmt.Fprintf(&text, "---\n"+`{"name":"p%d","dependencies":[%s],"classes":[{"key":"C"}],`+
			`"functions":[{"key":"F","provision_config":{"container_image":"app:1"},"config":{"A":"%s"}}]}`+"\n", i, needs, strings.Repeat("x", size))
	}
	return text.String()
}

// logIndex returns the index of the last log entry.
func logIndex(t *testing.T, server string) uint64 {
	t.Helper()
	c, err := client.New(client.Config{Servers: []string{server}, Timeout: client.DefaultConfig().Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	list, err := c.ListRaw(t.Context(), client.APIPath(client.Packages), nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	return list.Index
}

// The node has no cluster, so that only the commands write to its log.
func TestTenThousandPackagesAreOneSet(t *testing.T) {
	t.Parallel()
	const count = 10000
	server, file := startServer(t, "memory", "CRM_CLUSTERS_JSON={}"), chainedPackages(count, 1)
	var requests atomic.Int64
	run := commandsAt(t, startBetween(t, server, func(*http.Request, http.Handler) int {
		requests.Add(1)
		return 0
	}))
	const last = "---\n{name: last, dependencies: [p9999], functions: [{key: G}]}"
	contains(t, run(cli.ExitUsage, file+last, "apply -f -"), "--allow image:G")
	run(cli.ExitNotFound, "", "get package p0")
	if got := strings.Count(run(cli.ExitOK, file, "apply -f -"), " created\n"); got != count {
		t.Fatalf("got %d created packages, want %d", got, count)
	}
	before := logIndex(t, server)
	requests.Store(0)
	if got := strings.Count(run(cli.ExitOK, file, "apply -f -"), " unchanged\n"); got != count {
		t.Errorf("got %d unchanged packages, want %d", got, count)
	}
	if entries := logIndex(t, server) - before; entries != 0 || requests.Load() < 2 || requests.Load() > 20 {
		t.Errorf("got %d log entries and %d requests, want no entry and a few batches", entries, requests.Load())
	}
}

// Fault: apply --wait and get units made requests for each deployment.
// Expected: They make a few, and still name every deployment.
func TestManyDeploymentsTakeFewRequests(t *testing.T) {
	t.Parallel()
	const count = 150
	var file strings.Builder
	file.WriteString("name: p\nclasses: [{key: K}]\ndeployments:\n")
	for i := range count {
		fmt.Fprintf(&file, "- {key: d%d, class_key: K, target_envs: [oaas-%d]}\n", i, 1+i%2)
	}
	var requests atomic.Int64
	run := commandsAt(t, startBetween(t, startNode(t), func(*http.Request, http.Handler) int {
		requests.Add(1)
		return 0
	}))
	for _, c := range []struct {
		line, each   string
		want, atMost int
	}{
		{"apply --wait=5m -f -", " RUNNING (", count, count / 3},
		{"get units", "revision 1", count, 4},
		{"get units --cluster oaas-2", "revision 1", count / 2, 4},
		{"get units --cluster absent", "RUNNING", 0, 3},
	} {
		requests.Store(0)
		if got := strings.Count(run(cli.ExitOK, file.String(), c.line), c.each); got != c.want || int(requests.Load()) > c.atMost {
			t.Errorf("%s: got %d lines in %d requests, want %d in at most %d", c.line, got, requests.Load(), c.want, c.atMost)
		}
	}
}

// Fault: The wait for changed packages made two requests for each deployment, and the wait of delete one.
// Expected: Both make a few, and end only when all is done.
func TestWaitsForManyTakeFewRequests(t *testing.T) {
	t.Parallel()
	const count = 150
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "--- {name: p%[1]d, functions: [{key: F, provision_config: {container_image: 'app:1'}}],\n"+
			" classes: [{key: K, function_bindings: [{name: f, function_key: F, stateless: true}]}],\n"+
			" deployments: [{key: d%[1]d, class_key: K, target_envs: [oaas-1]}]}\n", i)
	}
	var requests atomic.Int64
	run := commandsAt(t, startBetween(t, startNode(t), func(*http.Request, http.Handler) int {
		requests.Add(1)
		return 0
	}))
	run(cli.ExitOK, text.String(), "apply --wait=5m -f -")
	changed := strings.ReplaceAll(text.String(), "app:1", "app:2")
	for _, c := range []struct {
		line, then, each string
		want             int
	}{
		{"apply --wait=5m -f -", "get deployments -o json", "revision 2 ", count},
		{"delete --yes --wait=5m -f -", "get units", "oaas-1", 0},
	} {
		requests.Store(0)
		run(cli.ExitOK, changed, c.line)
		if got := requests.Load(); got > count/3 {
			t.Errorf("%s: got %d requests for %d deployments", c.line, got, count)
		}
		if got := strings.Count(run(cli.ExitOK, "", c.then), c.each); got != c.want {
			t.Errorf("after %s: %s has %q %d times, want %d", c.line, c.then, c.each, got, c.want)
		}
	}
}

// Fault: A deployment moves between two packages that are far apart in a large set, and the first drops its class.
// Expected: Both go into one batch, so the move needs neither --take-over nor --force.
func TestAMoveAcrossBatches(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run, between := commandsAt(t, startNode(t)), chainedPackages(30, 48<<10)
		const main = "deployments: [{key: main, class_key: K, target_envs: [oaas-1]}]\n"
		run(cli.ExitOK, "name: a\nclasses: [{key: K}]\n"+main, "apply -f -")
		moved := "name: a\nclasses: []\n" + between + "---\nname: z\nclasses: [{key: K}]\n" + main
		run(cli.ExitFailure, moved, "plan -f -")
		contains(t, run(cli.ExitOK, moved, "apply -f -"), "deployment/main updated\n")
	})
}

// Fault: Only the last batch of a set exceeds the limit of its project.
// Expected: None is stored.
func TestALimitHoldsAcrossBatches(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startOwned(t))
	run(cli.ExitOK, "", "project create shop")
	run(cli.ExitOK, "", "project set shop --max-packages 29")
	contains(t, run(cli.ExitFailure, chainedPackages(30, 48<<10), "apply --project shop -f -"), "29")
	run(cli.ExitNotFound, "", "get package p0")
	run(cli.ExitOK, chainedPackages(29, 48<<10), "apply --project shop -f -")
}

// Fault: A proxy takes smaller bodies than a batch has.
// Expected: apply sends smaller batches.
func TestBatchesShrinkForAProxy(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startBetween(t, startNode(t), func(r *http.Request, _ http.Handler) int {
		if r.ContentLength > 64<<10 {
			return http.StatusRequestEntityTooLarge
		}
		return 0
	}))
	contains(t, run(cli.ExitOK, chainedPackages(10, 16<<10), "apply -f -"), "package/p9 created\n")
}

// Fault: A stored package needs the last one that a file would delete.
// Expected: delete deletes nothing.
func TestADeletionIsJudgedAsAWhole(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run := commandsAt(t, startNode(t))
		run(cli.ExitOK, soundPackage+"---\n{name: user, dependencies: [shop]}", "apply -f -")
		contains(t, run(cli.ExitConflict, soundPackage, "delete -f -"), "is a dependency of user")
		contains(t, run(cli.ExitOK, soundPackage, "apply -f -"), "deployment/D unchanged")
	})
}

// Fault: Each deletion of a set waited for the one before it, and so took a log entry and a sync of its own.
// Expected: Deletions share entries, and a package is still deleted after those that depend on it.
func TestDeletionsShareLogEntries(t *testing.T) {
	t.Parallel()
	const count = 1000
	server, file := startServer(t, "raft", "CRM_CLUSTERS_JSON={}"), chainedPackages(count, 1)
	run := commandsAt(t, server)
	run(cli.ExitOK, file, "apply -f -")
	before := logIndex(t, server)
	if got := strings.Count(run(cli.ExitOK, file, "delete --yes -f -"), " deleted\n"); got != count {
		t.Errorf("got %d deleted packages, want %d", got, count)
	}
	run(cli.ExitNotFound, "", "get package p0")
	if entries := logIndex(t, server) - before; entries >= count {
		t.Errorf("got %d log entries for %d deletions", entries, count)
	}
}

// Fault: The caller may read, but not make a dry run.
// Expected: diff still shows the difference.
func TestDiffOfAViewer(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	oprc(t, server, soundPackage, "apply", "-f", "-").want(t, cli.ExitOK)
	run := commandsAt(t, startBetween(t, server, func(r *http.Request, _ http.Handler) int {
		if r.Method != http.MethodGet {
			return http.StatusForbidden
		}
		return 0
	}))
	run(cli.ExitOK, soundPackage, "diff -f -")
	contains(t, run(cli.ExitFailure, strings.Replace(soundPackage, "app:1", "app:2", 1), "diff -f -"), "container_image: app:2")
}

// Fault: A set replaces a deployment by two, which exceeds the limit of its project.
// Expected: The old one is not deleted first.
func TestALimitHoldsBeforeAnEarlyDeletion(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startOwned(t))
	run(cli.ExitOK, "", "project create shop")
	run(cli.ExitOK, "", "project set shop --max-deployments 1")
	run(cli.ExitOK, "{name: p, classes: [{key: A}], deployments: [{key: old, class_key: A}]}", "apply --project shop -f -")
	const next = "{name: p, classes: [{key: B}, {key: C}], deployments: [{key: b, class_key: B}, {key: c, class_key: C}]}"
	run(cli.ExitFailure, next, "apply --project shop --dry-run=server --prune --yes -f -")
	run(cli.ExitFailure, next, "apply --project shop --prune --yes -f -")
	if got := run(cli.ExitOK, "", "get deployment old -o json"); strings.Contains(got, "deletion_requested_at") {
		t.Errorf("got %s, want it to stay", got)
	}
}

// Fault: Since an export with projects, a package has got a new dependency.
// Expected: import --prune takes both back.
func TestImportPrunesANewDependency(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startOwned(t))
	run(cli.ExitOK, "", "project create shop")
	run(cli.ExitOK, "name: app", "apply --project shop -f -")
	exported := run(cli.ExitOK, "", "export --projects")
	run(cli.ExitOK, "name: lib\n---\n{name: app, dependencies: [lib]}", "apply --project shop -f -")
	contains(t, run(cli.ExitOK, exported, "import --prune -f -"), "package/lib deleted")
}
