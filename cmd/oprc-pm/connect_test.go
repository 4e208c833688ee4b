package main

import (
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/sim"
)

// TestConnectCluster connects a cluster of the platform with nothing but its address. The command
// says what is missing, and clusters access how to get it.
func TestConnectCluster(t *testing.T) { inBubble(t, testConnectCluster) }

func testConnectCluster(t *testing.T) {
	server := startNode(t)
	crm := startSim(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	create := []string{"create", "cluster", "edge", "--url", crm.GRPCURL(), "--wait=1m"}
	r := oprc(t, server, "", create...).want(t, cli.ExitOK)
	contains(t, r.err, "cluster/edge Healthy", "edge/kubeconfig", "oprc-pm clusters access edge")
	contains(t, oprc(t, server, "", "get", "cluster", "edge", "-o", "yaml").want(t, cli.ExitOK).out, "protocol: grpc\n")
	contains(t, oprc(t, server, "", create...).want(t, cli.ExitConflict).err, "already exists", "oprc-pm apply -f")

	// A file that names no protocol changes nothing.
	file := "clusters: [{name: edge, base_url: '" + crm.GRPCURL() + "'}]"
	oprc(t, server, file, "diff", "-f", "-").want(t, cli.ExitOK)
	contains(t, oprc(t, server, file, "apply", "-f", "-").want(t, cli.ExitOK).out, "cluster/edge unchanged")

	oprc(t, server, "", "create", "cluster", "beside", "--url", "http://crm.oaas.svc:8088").want(t, cli.ExitOK)
	r = oprc(t, server, "", "clusters", "access", "beside", "--service-account", "control/pm").want(t, cli.ExitOK)
	contains(t, r.out, `namespace: "oaas"`, `subjects: [{kind: ServiceAccount, name: "pm", namespace: "control"}]`)
	contains(t, r.err, "kubectl -n control create serviceaccount pm\n", "--user pm --namespace oaas\n")
	if strings.Contains(r.out, "kubectl") {
		t.Errorf("what a person must read is in the output for kubectl:\n%s", r.out)
	}
}

// startShopOnEdge runs package shop in a cluster whose Kubernetes is out of reach, so a change of
// its bindings would lose objects. It returns the node's URL and the file that was applied.
func startShopOnEdge(t *testing.T) (server, file string) {
	t.Helper()
	server = startNode(t)
	crm := startSim(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	oprc(t, server, "", "create", "cluster", "edge", "--url", crm.GRPCURL(), "--wait=1m").want(t, cli.ExitOK)
	file = shopWith("target_envs: [edge]")
	oprc(t, server, file, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	return server, file
}

// TestWaysOfAChangeThatWaits: each command suggests only next steps that work in its context, and
// applying the previous file ends the wait without data loss.
func TestWaysOfAChangeThatWaits(t *testing.T) { inBubble(t, testWaysOfAChangeThatWaits) }

func testWaysOfAChangeThatWaits(t *testing.T) {
	server, former := startShopOnEdge(t)
	unit := func() string {
		return regexp.MustCompile(`"id": ".*"`).FindString(oprc(t, server, "", "get", "units", "-o", "json").want(t, cli.ExitOK).out)
	}
	before := unit()

	const drop = "drop the change: apply the previous file again\n"
	const carry = "2. oprc-pm objects export D -f D.jsonl\n     3. oprc-pm apply -f FILE --lose-objects\n     4. oprc-pm rollout status D --wait\n"
	const byApply, byResume = "lose the objects: oprc-pm apply -f FILE --lose-objects\n", "lose the objects: oprc-pm rollout resume D --lose-objects\n"
	changed := strings.Replace(former, "name: f,", "name: g,", 1)
	contains(t, oprc(t, server, changed, "plan", "-f", "-").want(t, cli.ExitFailure).out, carry, byApply)
	contains(t, oprc(t, server, changed, "apply", "--dry-run=server", "-f", "-").want(t, cli.ExitOK).err, carry, byApply)
	contains(t, oprc(t, server, strings.Split(changed, "deployments:")[0], "plan", "-f", "-").want(t, cli.ExitFailure).out,
		"lose the objects: make the change, then oprc-pm rollout resume D --lose-objects\n")
	contains(t, oprc(t, server, changed, "apply", "-f", "-").want(t, cli.ExitOK).err, drop, byResume)
	waitFor(t, "describe names the ways on", func() error {
		if r := oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK); !strings.Contains(r.out, "Next:          "+drop+"               carry the objects over:\n") || !strings.Contains(r.out, "import D -f D.jsonl\n               "+byResume) {
			return errors.New(r.out)
		}
		return nil
	})
	r := oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/D unchanged\n")
	equal(t, r.err, "warning: deployment/D waits: it would lose the objects of shop.C in edge\n  "+drop+`  carry the objects over:
     1. stop the writers
     2. oprc-pm objects export D -f D.jsonl
     3. oprc-pm rollout resume D --lose-objects
     4. oprc-pm rollout status D --wait
     5. oprc-pm objects import D -f D.jsonl
  `+byResume)

	oprc(t, server, former, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	equal(t, unit(), before)
	moved := oprc(t, server, shopWith("target_envs: [oaas-1]"), "apply", "-f", "-").want(t, cli.ExitOK)
	contains(t, moved.err, "drop the change: apply the previous file again, with edge in target_envs\n")
	oprc(t, server, former, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	equal(t, unit(), before)
	equal(t, oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK).err, "")

	oprc(t, server, changed, "apply", "-f", "-").want(t, cli.ExitOK)
	equal(t, oprc(t, server, "", "rollout", "resume", "D", "--lose-objects").want(t, cli.ExitOK).out, "deployment/D may lose objects by this change\n")
}

// Applying the previous file changes only the package, so the deployment says that it is on hold
// until the leader has looked at it again. A wait that reads it in between must go on.
func TestWaitOutlastsAHoldThatIsOver(t *testing.T) {
	t.Parallel()
	server, former := startShopOnEdge(t)
	held := oprc(t, server, strings.Replace(former, "name: f,", "name: g,", 1), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitFailure)
	contains(t, held.err, "error: the rollout of deployment/D is paused: objects would be lost")

	// The hold ends after the wait has read it, and before the wait asks for the plan.
	to, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	proxy, lifted := relayTo(to), make(chan result, 1)
	lift := sync.OnceFunc(func() { lifted <- oprc(t, server, former, "apply", "-f", "-") })
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == client.APIPath(client.Deployments, "D", "plan") {
			lift()
		}
		proxy.ServeHTTP(w, r)
	}))
	defer front.Close()
	c, err := client.New(client.Config{Servers: []string{front.URL}, Timeout: client.DefaultConfig().Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p := &cli.Env{Err: io.Discard}
	if err := progress.WaitRunning(t.Context(), p, c, []progress.Applied{{Key: "D", Repackaged: true}}, patience); err != nil {
		t.Fatalf("the wait ended with %q, want that the deployment runs", err)
	}
	(<-lifted).want(t, cli.ExitOK)
}
