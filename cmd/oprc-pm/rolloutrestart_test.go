package main

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/sim"
)

// Fault: a Secret of a class in memory is rotated; later the new pods crash.
// Expected: no object is lost, and no revision is made. The wait ends with the reason of the crash,
// and the old pod answers.
func TestRestartFunctions(t *testing.T) { inBubble(t, testRestartFunctions) }

func testRestartFunctions(t *testing.T) {
	server, edge := startCallable(t)
	run := func(code int, line string) string {
		t.Helper()
		r := oprc(t, server, "", strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	contains(t, run(cli.ExitConflict, "rollout restart box"), "in memory", "oprc-pm rollout restart box --functions")
	contains(t, run(cli.ExitUsage, "rollout restart box --wait"), "--wait needs --functions")
	contains(t, run(cli.ExitNotFound, "rollout restart none --functions"), "does not exist")
	contains(t, run(cli.ExitOK, "rollout restart counter --functions --wait"), "deployment/counter has no pods to restart")

	contains(t, run(cli.ExitOK, "invoke box put --object b"), `"calls":1`)
	contains(t, run(cli.ExitOK, "rollout restart box mixed --functions --wait=1m"),
		"deployment/box in cluster edge: all pods are replaced", "deployment/mixed in cluster edge: all pods are replaced")
	contains(t, run(cli.ExitOK, "invoke box put --object b"), `"calls":2`)

	edge.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "box:1", WaitingReason: "CrashLoopBackOff"}}})
	run(cli.ExitOK, "rollout restart box --functions")
	contains(t, oprc(t, server, "", "rollout", "restart", "box", "--functions", "--wait=5s").want(t, cli.ExitUnavailable).err,
		"old pods may still run: deployment/box in cluster edge: container crashed")
	contains(t, run(cli.ExitUnavailable, "rollout status box --wait=2s"), "old pods still answer: container crashed")
	contains(t, run(cli.ExitOK, "invoke box put --object b"), `"calls":3`)
	edge.SetFaults(sim.Faults{})
	run(cli.ExitOK, "rollout restart box --functions --wait=1m")
	run(cli.ExitOK, "rollout status box --wait=1m")
	if history := run(cli.ExitOK, "rollout history box"); strings.Count(history, "\n") != 2 {
		t.Errorf("got this history, want one revision:\n%s", history)
	}
}

// Fault: one of two clusters gives no access to its Kubernetes.
// Expected: the other one is restarted, and the command fails and names the first.
func TestRestartFunctionsNamesTheClusterThatFails(t *testing.T) {
	inBubble(t, testRestartFunctionsNamesTheClusterThatFails)
}

func testRestartFunctionsNamesTheClusterThatFails(t *testing.T) {
	server, _ := startCallable(t)
	oprc(t, server, strings.Replace(callableShop, "Box, target_envs: [edge]", "Box, target_envs: [edge, oaas-1]", 1), "apply", "-f", "-", "--lose-objects", "--wait=1m").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "rollout", "restart", "box", "--functions", "--wait=1m").want(t, cli.ExitFailure).err,
		"deployment/box in cluster edge: all pods are replaced", "not all functions were restarted: deployment/box in cluster oaas-1: there is no access")
	if r := oprc(t, server, "", "rollout", "restart", "box", "--functions", "--cluster", "edge", "--wait=1m").want(t, cli.ExitOK); strings.Contains(r.err, "oaas-1") {
		t.Errorf("with --cluster, the other cluster was asked too: %s", r.err)
	}
	contains(t, oprc(t, server, "", "rollout", "restart", "box", "--cluster", "none").want(t, cli.ExitConflict).err, "no unit in cluster none; it has units in edge")
	c, err := client.New(client.Config{Servers: []string{server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := c.Deployments.RestartFunctions(t.Context(), "box"); !errors.Is(err, client.ErrNotRestarted) || got.State != "failed" || len(got.Clusters) != 2 {
		t.Errorf("the Go client got %+v, %v", got, err)
	}
}

// Fault: during the wait no node answers, and then a cluster does not.
// Expected: the wait goes on until the pods are replaced.
func TestRestartFunctionsWaitsThroughAnOutage(t *testing.T) {
	inBubble(t, testRestartFunctionsWaitsThroughAnOutage)
}

func testRestartFunctionsWaitsThroughAnOutage(t *testing.T) {
	var down atomic.Bool
	var looks atomic.Int64
	node := serveInBubble(t, func(w http.ResponseWriter, r *http.Request) {
		state := `"restarting"`
		switch {
		case r.Method == http.MethodPost:
			down.Store(true)
		case down.Load():
			panic(http.ErrAbortHandler)
		case looks.Add(1) == 1:
			state = `"failed","message":"no answer in time"`
		default:
			state = `"done"`
		}
		fmt.Fprintf(w, `{"clusters":[{"cluster":"edge","state":%s}]}`, state)
	})
	waiting := inBackground(t, nil, "rollout", "restart", "box", "--functions", "--wait=1m", "--timeout=1s", "--server", node)
	waitForText(t, &waiting.err, "trying again")
	down.Store(false)
	waitForText(t, &waiting.err, "in cluster edge: no answer in time")
	waitForText(t, &waiting.err, "all pods are replaced")
	if code := <-waiting.code; code != cli.ExitOK {
		t.Errorf("got exit code %d, want 0", code)
	}
}

// Fault: the wait times out while two clusters lack a Secret.
// Expected: each command ends a line, so that it can be pasted.
func TestRestartFunctionsEndsWithWholeCommands(t *testing.T) {
	inBubble(t, testRestartFunctionsEndsWithWholeCommands)
}

func testRestartFunctionsEndsWithWholeCommands(t *testing.T) {
	node := serveInBubble(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"clusters":[{"cluster":"east","state":"restarting","message":%[1]q},{"cluster":"west","state":"restarting","message":%[1]q}]}`, lacksDB)
	})
	r := oprc(t, node, "", "rollout", "restart", "box", "--functions", "--wait=1ms").want(t, cli.ExitUnavailable)
	contains(t, r.err, "may still run: deployment/box in cluster east: "+lacksDB+"\n", "west: "+lacksDB+"\n")
}
