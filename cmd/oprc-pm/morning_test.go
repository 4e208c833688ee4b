package main

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: A group fails its check, and is rolled back.
// Expected: The list, describe, the status and the history name the site, the cause and the next step. The former files end the warning.
func TestTheMorningShowsARollback(t *testing.T) { inBubble(t, testTheMorningShowsARollback) }

func testTheMorningShowsARollback(t *testing.T) {
	s, policy := startShops(t), "group: shop, "+checksEachSite
	allIsWell := func() {
		t.Helper()
		if got := s.run(cli.ExitOK, "get deployments"); strings.Contains(got, "(") || strings.Contains(got, "warning") {
			t.Errorf("got\n%swant nothing that needs attention", got)
		}
	}
	s.startGroup(checksEachSite)
	allIsWell()
	s.releaseStore(cli.ExitFailure, "2 throws", policy)
	s.run(cli.ExitOK, "rollout status stock --wait=10m")

	const cause, next = "method ping of stock answered APP_ERROR", "apply the former files"
	list := oprc(t, s.server, "", "get", "deployments").want(t, cli.ExitOK)
	if got := strings.Count(list.out, "RUNNING (rolled back)"); got != 2 {
		t.Errorf("got %d deployments that were rolled back, want both members:\n%s", got, list.out)
	}
	saysOnce(t, list.err, "warning: group shop of package store: ", "the check failed in a", cause, next)
	for _, line := range []string{"describe deployment cart", "rollout history cart"} {
		out := s.run(cli.ExitOK, line)
		_, rejected, _ := strings.Cut(out, "Rejected revisions:")
		contains(t, rejected, "   a   ", cause)
		contains(t, out, next)
	}
	saysOnce(t, s.run(cli.ExitOK, "rollout status cart"), cause, next)
	s.releaseStore(cli.ExitOK, "1 1", policy)
	allIsWell()
	contains(t, s.run(cli.ExitOK, "describe deployment cart"), "Rejected revisions:")
}

// Fault: One site is offline in its window, and one is frozen.
// Expected: The two lists name them, each with the next step. The missed window is one Warning in that site's timeline.
func TestTheMorningShowsSitesThatAreBehind(t *testing.T) {
	inBubble(t, testTheMorningShowsSitesThatAreBehind)
}

func testTheMorningShowsSitesThatAreBehind(t *testing.T) {
	s, now := startShops(t), time.Now().UTC()
	window := now.Format("Mon 15:04") + "-" + now.Add(time.Hour).Format("15:04") + " UTC"
	oprc(t, s.server, "", "clusters", "window", window, "--cluster", "b").want(t, cli.ExitOK)
	s.run(cli.ExitOK, "clusters window never --cluster c")
	s.cutOff("b")
	oprc(t, s.server, strings.Replace(tillFile, "till:1", "till:2", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	s.await("get deployments", "offline in their window: b A cluster that was offline catches up in its next window.")
	s.await("get events --cluster b", "WindowMissed")
	saysOnce(t, s.run(cli.ExitOK, "get events --type Warning"), "WindowMissed", "rollout resume till --now")
	saysOnce(t, s.run(cli.ExitOK, "get clusters"), "never (frozen)", "oprc-pm clusters window previous --cluster c")
}
