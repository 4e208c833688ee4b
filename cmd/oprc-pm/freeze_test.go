package main

import (
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Fault: sites with different windows are frozen twice, and written meanwhile. One is frozen from its start.
// Expected: each gets its own window back. The command guesses none, and leaves a thawed site alone.
func TestAFreezeKeepsTheWindow(t *testing.T) { inBubble(t, testAFreezeKeepsTheWindow) }

func testAFreezeKeepsTheWindow(t *testing.T) {
	s := startShops(t)
	oprc(t, s.server, "", "clusters", "window", model.WindowExample, "--cluster", "a,oaas-1").want(t, cli.ExitOK)
	for _, site := range []string{"b", "born-frozen"} {
		s.run(cli.ExitOK, "clusters join "+site+" --window never --namespace oaas --image pm:1 --public-url "+s.server)
	}
	s.run(cli.ExitOK, "clusters window never --all-clusters")
	contains(t, s.run(cli.ExitOK, "clusters window never --all-clusters"), "cluster/a unchanged")
	s.run(cli.ExitOK, "label clusters a x=y")
	exported := oprc(t, s.server, "", "export").want(t, cli.ExitOK).out
	s.feed(cli.ExitOK, "diff", exported)
	s.feed(cli.ExitOK, "apply", exported)
	for _, line := range []string{"describe cluster a", "get clusters"} {
		contains(t, s.run(cli.ExitOK, line), "never (frozen), previous: "+model.WindowExample)
	}

	contains(t, s.run(cli.ExitFailure, "clusters window previous --all-clusters"), "window WINDOW --cluster born-frozen\n")
	contains(t, s.run(cli.ExitOK, "clusters window previous --cluster a"), "cluster/a unchanged")
	for site, want := range map[string]string{"a": model.WindowExample, "oaas-1": model.WindowExample, "b": "always", "born-frozen": "never"} {
		contains(t, s.run(cli.ExitOK, "get cluster -o json "+site), `"window": "`+want)
	}
}

func TestCommandsNameFrozenSites(t *testing.T) { inBubble(t, testCommandsNameFrozenSites) }

func testCommandsNameFrozenSites(t *testing.T) {
	s := startShops(t)
	s.run(cli.ExitOK, "clusters window never --cluster a,c,oaas-1")
	s.release(cli.ExitOK, "2", "")
	contains(t, s.run(cli.ExitOK, "rollout resume till --now"), "does not reach 2 frozen clusters", "previous --cluster a,c\n")
	contains(t, s.run(cli.ExitOK, "rollout restart till --functions --cluster a,b"), "includes 1 frozen cluster: a\n", "done in 2 of 2")
}
