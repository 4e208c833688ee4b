package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

// Fault: delete --wait printed "deleted" at once, before what is lost, and also if the units stayed.
// Expected: first what is lost; "deleted" only when the units are gone.
func TestDeletedIsSaidLast(t *testing.T) { inBubble(t, testDeletedIsSaidLast) }

func testDeletedIsSaidLast(t *testing.T) {
	server := startNode(t)
	edge := addSim(t, server, "edge")
	apply := func() {
		oprc(t, server, shopWith("target_envs: [edge, oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	}
	const lost = "  this deletes 2 units in edge, oaas-1, with the objects held there\n"
	for line, want := range map[string]string{
		"delete deployment D --wait":           "deleting deployment/D\n" + lost + "deployment/D deleted\n",
		"delete package shop --cascade --wait": "deleting package/shop\n  deployment/D goes with it\n" + lost + "package/shop deleted\n",
	} {
		apply()
		var screen buffer
		if code := runFor(t, strings.Fields(line), strings.NewReader(""), &screen, &screen, []string{"OPRC_SERVER=" + server}); code != cli.ExitOK {
			t.Errorf("%s: exit code %d", line, code)
		}
		equal(t, screen.String(), want)
	}

	apply()
	edge.SetFaults(sim.Faults{Refuse: true})
	for _, line := range []string{"delete deployment D --cluster edge --wait=100ms", "delete deployment D --wait=100ms"} {
		if r := oprc(t, server, "", strings.Fields(line)...); r.code != cli.ExitUnavailable || r.out != "" {
			t.Errorf("%s, while the unit stays: got %+v", line, r)
		}
	}
	waiting := inBackground(t, []string{"OPRC_SERVER=" + server}, "delete", "deployment", "D", "--wait")
	waitForText(t, &waiting.err, "deleting deployment/D")
	oprc(t, server, shopWith("target_envs: [edge, oaas-1]"), "apply", "-f", "-").want(t, cli.ExitOK)
	<-waiting.code
	equal(t, waiting.out.String(), "")
	contains(t, waiting.err.String(), "deployment/D stays: it was applied again")
}

// Fault: delete -f FILE --cluster NAME ignored the flag for the file's packages and clusters, and
// deleted them everywhere.
// Expected: only the deployments leave that cluster, and a note says so.
func TestDeleteFilesFromOneCluster(t *testing.T) { inBubble(t, testDeleteFilesFromOneCluster) }

func testDeleteFilesFromOneCluster(t *testing.T) {
	server := startNode(t)
	file := shopWith("target_envs: [oaas-1, oaas-2]")
	oprc(t, server, file, "apply", "-f", "-").want(t, cli.ExitOK)
	r := oprc(t, server, file, "delete", "-f", "-", "--cluster", "oaas-1", "--cascade").want(t, cli.ExitOK)
	contains(t, r.err+r.out, "--cluster applies to deployments only", "deleted from cluster oaas-1")
	oprc(t, server, "", "get", "package", "shop").want(t, cli.ExitOK)
}
