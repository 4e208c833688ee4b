package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A site gets a second class on a volume. Later its guards miss one request of the agent.
// Expected: Neither makes the leader poll the unit that already runs, which would slow a release to many sites.
// Guards that stay silent, and a full volume, are still noticed within minutes.
func TestOnlyAFindingOfAGuardCausesPolls(t *testing.T) {
	inBubble(t, testOnlyAFindingOfAGuardCausesPolls)
}

func testOnlyAFindingOfAGuardCausesPolls(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	a := sites[0]
	s.feed(cli.ExitOK, "apply --wait", directTill)
	wait.For(t.Context(), 10*time.Minute)
	isPolledAfter := func(change func()) bool {
		calls := a.Calls(0)
		change()
		wait.For(t.Context(), 10*time.Minute)
		return slices.ContainsFunc(a.Calls(calls[len(calls)-1].Seq), func(c sim.Call) bool {
			return strings.HasPrefix(c.Object, "classruntimes/") && strings.Contains(c.Object, "till")
		})
	}

	if isPolledAfter(func() {
		s.feed(cli.ExitOK, "apply --wait", strings.NewReplacer("shops", "depots", "Till", "Stock", "till", "stock").Replace(directTill))
	}) {
		t.Error("a new guard has had its neighbour polled")
	}
	if isPolledAfter(func() {
		forwards := a.Counts()["kube-forward"]
		a.SetFaults(sim.Faults{Volumes: "guards-silent"})
		for a.Counts()["kube-forward"] == forwards {
			wait.For(t.Context(), time.Second)
		}
		a.SetFaults(sim.Faults{})
	}) {
		t.Error("a guard that was silent once has had its unit polled")
	}
	if !isPolledAfter(func() { a.SetFaults(sim.Faults{Volumes: "guards-silent"}) }) {
		t.Error("the unit of a guard that stays silent is not polled")
	}
	a.SetFaults(sim.Faults{})
	wait.For(t.Context(), 20*time.Minute)
	a.SetFaults(sim.Faults{Volumes: "disk-full"})
	wait.For(t.Context(), 4*time.Minute) // these nodes ask for the vitals about every three minutes
	contains(t, s.run(cli.ExitOK, "get events"), model.ReasonVolumeFull)
}
