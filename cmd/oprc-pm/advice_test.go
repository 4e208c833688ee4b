package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// For each verdict that prints a command, a test with the name TestAdviceForREASON brings its cause about, runs that
// command as it is printed, and sees the cause go. TestEachAdviceIsTested of package model asks for it.

func TestAdviceForDataGridHangs(t *testing.T) { inBubble(t, testAdviceForDataGridHangs) }

func testAdviceForDataGridHangs(t *testing.T) {
	s, sites := startTills(t, 1)
	sites[0].SetFaults(sim.Faults{Volumes: platform.GridHangs})
	v := s.awaitVerdict("s000", model.ReasonDataGridHangs)
	pods := func() string {
		return regexp.MustCompile(`"grid_pod":"[^"]+"`).FindString(exchange(t, "GET", s.server+"/api/v1/clusters/s000/units", "", ""))
	}
	hung := pods()
	s.follow(cli.ExitOK, v.Next)
	sites[0].SetFaults(sim.Faults{}) // the simulator's fault is not bound to one process
	if s.awaitVerdict("s000", ""); pods() == hung {
		t.Errorf("the process is still %s", hung)
	}
}

// Expected: The command shows the failure, and then that it is mended. The verdict ends at the time that it has named.
func TestAdviceForCheckFails(t *testing.T) { inBubble(t, testAdviceForCheckFails) }

func testAdviceForCheckFails(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	s.release(cli.ExitOK, "1", "rollout: {check: {method: total}}")
	sites[0].SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "no printer"}}})
	s.publish(cli.ExitOK, "prices --yes --wait", priceList(1, 100))
	s.awaitVerdict("s000", model.ReasonCheckFails)
	wait.For(t.Context(), 20*time.Minute)
	v := s.verdict("s000")
	contains(t, s.follow(cli.ExitFailure, v.Next), "no printer")
	sites[0].SetFaults(sim.Faults{})
	s.follow(cli.ExitOK, v.Next)
	_, text, _ := strings.Cut(v.Message, "again at ")
	again, err := time.Parse(time.RFC3339, text)
	check(t, err)
	wait.For(t.Context(), time.Until(again)-5*time.Second)
	equal(t, s.verdict("s000").Reason, model.ReasonCheckFails)
	wait.For(t.Context(), 15*time.Second)
	equal(t, string(s.verdict("s000").Level), string(model.VerdictWell))
}
