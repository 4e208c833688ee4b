package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: Somebody prints a document and edits the copy. Meanwhile a colleague changes the document, or creates it anew.
// Expected: The copy is refused, in a dry run too, unless it is allowed, or changes nothing.
func TestAStaleCopyIsRefused(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	run := commandsAt(t, server)
	page := func(target string) string { return "{key: web, class_key: Page, target_envs: [" + target + "]}" }
	printed := func(kind string) string {
		return oprc(t, server, "", "get", kind, "web", "-o", "yaml").want(t, cli.ExitOK).out
	}
	for _, c := range []struct{ kind, old, mine string }{{"package", "web:1", "web:3"}, {"deployment", "- oaas-1", "- oaas-3"}} {
		run(cli.ExitOK, webWith("1", page("oaas-1")), "apply -f - --wait")
		mine := strings.ReplaceAll(printed(c.kind), c.old, c.mine)
		contains(t, run(cli.ExitOK, mine, "apply -f - --dry-run=server"), "would be updated")
		run(cli.ExitOK, webWith("2", page("oaas-2")), "apply -f - --wait")
		before := exportOf(t, server)
		for _, command := range []string{"apply -f -", "apply -f - --dry-run=server", "plan -f -"} {
			contains(t, run(cli.ExitConflict, mine, command), "has changed since the file was printed", "--allow stale:web")
		}
		equal(t, exportOf(t, server), before)
		run(cli.ExitOK, mine, "apply -f - --allow stale:web")
		contains(t, run(cli.ExitOK, mine, "apply -f -"), "unchanged")

		run(cli.ExitOK, "", "delete package web --cascade --yes --wait")
		run(cli.ExitOK, webWith("1", page("oaas-1")), "apply -f - --wait")
		contains(t, run(cli.ExitConflict, mine, "apply -f -"), "a copy of another "+c.kind)
		run(cli.ExitOK, "", "delete package web --cascade --yes --wait")
	}
}
