package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

// A deployment reports that its cluster is lost, and what happens next. Its unit records show the
// last known state.
func TestDescribeTellsOfTrouble(t *testing.T) { inBubble(t, testDescribeTellsOfTrouble) }

func testDescribeTellsOfTrouble(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	oprc(t, server, shopWith("target_envs: [edge-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK)
	contains(t, r.out, "Placed in:   edge-1\n")
	if strings.Contains(r.out, "in trouble") {
		t.Errorf("there is no trouble:\n%s", r.out)
	}
	edge.SetFaults(sim.Faults{Refuse: true})
	// The record keeps the message of the probe that found the cluster lost. On a busy machine, that
	// probe can time out before it reports the refusal.
	trouble := regexp.MustCompile(`Clusters in trouble .*:\n.*\n  edge-1    Unhealthy   \w+ +ProbeFailed: ` +
		`(cannot connect: connection refused|cannot connect|no answer in time)   stays: failover is not enabled\n`)
	var cause []string
	waitFor(t, "describe tells of the lost cluster", func() error {
		r := oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK)
		if cause = trouble.FindStringSubmatch(r.out); cause == nil {
			return fmt.Errorf("%s", r.out)
		}
		return nil
	})
	waitFor(t, "rollout status tells that it is unreachable", func() error {
		r := oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK)
		if strings.Contains(r.out, "  Reachable is False (ClusterUnreachable): 0 of 1 units confirmed; edge-1 offline since ") {
			return nil
		}
		return fmt.Errorf("%s", r.out)
	})
	// The CLI uses the same word as the console, and a failed wait names the cluster and the cause.
	contains(t, oprc(t, server, "", "get", "deployments").want(t, cli.ExitOK).out, "RUNNING (unconfirmed)")
	r = oprc(t, server, strings.ReplaceAll(shopWith("target_envs: [edge-1]"), "img:1", "img:2"), "apply", "-f", "-", "--wait=1s").want(t, cli.ExitUnavailable)
	contains(t, r.err, "; edge-1 offline since ", " ("+cause[1]+")")
}

// A rollback is a rollout of its own and succeeds, but the requested change has failed.
func TestRolloutStatusTellsWhatWasTakenBack(t *testing.T) {
	inBubble(t, testRolloutStatusTellsWhatWasTakenBack)
}

func testRolloutStatusTellsWhatWasTakenBack(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	brokenImages(edge, "img:bad")
	good := shopWith("target_envs: [edge-1]")
	oprc(t, server, good, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, strings.Replace(good, "img:1", "img:bad", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	waitFor(t, "the rollout goes on", func() error {
		if r := oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK); !strings.Contains(r.out, "revision 2 runs in 0 of 1 clusters") {
			return fmt.Errorf("%s", r.out)
		}
		return nil
	})
	status := inBackground(t, []string{"OPRC_SERVER=" + server}, "rollout", "status", "D", "--wait=1m")
	waitForText(t, &status.out, "Progressing")
	oprc(t, server, "", "rollout", "undo", "D").want(t, cli.ExitOK)
	if code := <-status.code; code != cli.ExitFailure {
		t.Errorf("exit code %d\n%s%s", code, status.out.String(), status.err.String())
	}
	contains(t, status.err.String(), "error: the change of deployment/D was rolled back: return to revision 1; describe deployment tells why\n")
	r := oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitOK)
	contains(t, r.out, "deployment/D Complete: revision 3 (return to revision 1) runs in 1 of 1 clusters\n")
	contains(t, oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK).out, "Complete: revision 3 (return to revision 1) runs")
	history := oprc(t, server, "", "rollout", "history", "D").want(t, cli.ExitOK).out
	if !regexp.MustCompile(`REVISION +GENERATION +AGE +GOOD SINCE +CHANGED +RESULT +CAUSE\n.* complete +img:1\n.* package +rolled back +img:1 → img:bad\nD .* deployment +complete +return to revision 1: img:bad → img:1\n`).MatchString(history) {
		t.Errorf("history does not tell what changed:\n%s", history)
	}
	// A person who applies an old document again takes nothing back.
	oprc(t, server, strings.Replace(good, "img:1", "img:3", 1), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, good, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK).out, "revision 5 (same as revision 3) runs in 1 of 1 clusters\n")
}

// What is paused does not get on by itself, so nobody waits for it.
func TestWaitEndsWhenPaused(t *testing.T) { inBubble(t, testWaitEndsWhenPaused) }

func testWaitEndsWhenPaused(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK)
	waitFor(t, "a complete rollout says that the next will wait", func() error {
		r := oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK)
		if strings.Contains(r.out, "It is paused. To let changes through: oprc-pm rollout resume D\n") {
			return nil
		}
		return fmt.Errorf("%s", r.out)
	})
	changed := strings.Replace(shopWith("target_envs: [oaas-1]"), "img:1", "img:2", 1)
	r := oprc(t, server, changed, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, r.err, "error: the rollout of deployment/D is paused: ", "\n  To go on: oprc-pm rollout resume D\n")
}

// A rollout that failed tells which unit does not run, why, and what can be done.
func TestRolloutStatusOfAFailure(t *testing.T) { inBubble(t, testRolloutStatusOfAFailure) }

func testRolloutStatusOfAFailure(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge-1")
	edge.SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:bad", Condition: "Down", Message: "no such image"}}})
	// Within the deadline it has to be heard why the unit does not run.
	text := strings.Replace(shopWith("target_envs: [edge-1], rollout: {progress_deadline: 5s, on_failure: pause}"), "img:1", "img:bad", 1)
	r := oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, r.err, "edge-1: no such image")
	waitFor(t, "the rollout has failed", func() error {
		r := oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK)
		if regexp.MustCompile(`Failed: revision 1 .*\n  To try it again: oprc-pm rollout resume D\n  c-\w+ in edge-1 is DOWN: no such image\n`).MatchString(r.out) {
			return nil
		}
		return fmt.Errorf("%s", r.out)
	})

	// A delete that does not end says where it waits.
	edge.SetFaults(sim.Faults{Refuse: true})
	r = oprc(t, server, "", "delete", "deployment", "D", "--wait=1s").want(t, cli.ExitUnavailable)
	contains(t, r.err, "error: after 1s deployment/D still has units in edge-1")
}

// If a deployed class can't be dropped, the error explains how to drop it.
func TestApplyTellsHowToDropAClass(t *testing.T) { inBubble(t, testApplyTellsHowToDropAClass) }

func testApplyTellsHowToDropAClass(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	without := "name: shop\nclasses: []\n"
	r := oprc(t, server, without, "apply", "-f", "-").want(t, cli.ExitConflict)
	contains(t, r.err, `class "C" is missing but deployed (D)`, "--force stores it anyway")
	oprc(t, server, without, "apply", "--force", "-f", "-").want(t, cli.ExitOK)
	// The existing units keep serving, but a change that cannot be planned is still not a success.
	waitFor(t, "the deployment says that it cannot be planned", func() error {
		r := oprc(t, server, "", "rollout", "status", "D").want(t, cli.ExitOK)
		if strings.Contains(r.out, "Planned is False (ClassNotFound): ") {
			return nil
		}
		return fmt.Errorf("%s", r.out)
	})
	r = oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK)
	contains(t, r.out, "Condition:     RUNNING\n", "the units of revision 1 run in oaas-1")
	r = oprc(t, server, "", "rollout", "undo", "D", "--wait=1m")
	if r.code == cli.ExitOK {
		t.Errorf("a change that cannot be planned ended as a success:\n%s%s", r.out, r.err)
	}
}

// What cannot be placed is said once, also by a dry run, unless the files bring
// what is missing.
func TestDryRunWarnsOfWhatCannotBePlaced(t *testing.T) {
	inBubble(t, testDryRunWarnsOfWhatCannotBePlaced)
}

func testDryRunWarnsOfWhatCannotBePlaced(t *testing.T) {
	server := startNode(t)
	nowhere := shopWith("placement: {selector: {zone: none}}")
	r := oprc(t, server, nowhere, "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK)
	contains(t, r.err, "warning: deployment/D cannot be placed (NoFit): ")
	r = oprc(t, server, nowhere, "plan", "-f", "-").want(t, cli.ExitFailure)
	contains(t, r.out, "cannot be placed (NoFit): ")
	if strings.Contains(r.out, "fewer clusters than needed") {
		t.Errorf("said twice:\n%s", r.out)
	}
	r = oprc(t, server, shopWith("target_envs: [mars]"), "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK)
	contains(t, r.err, "warning: deployment/D cannot be placed (UnknownEnvironment): ")
	text := "clusters:\n  - {name: mars, base_url: \"http://crm.mars\"}\n---\n" + shopWith("target_envs: [mars]")
	equal(t, oprc(t, server, text, "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK).err, "")
}
