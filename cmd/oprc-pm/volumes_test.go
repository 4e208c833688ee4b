package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

const persistentShop = `name: shop
classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}]
functions: [{key: f, provision_config: {container_image: "img:1"}}]
deployments: [{key: D, class_key: C, target_envs: [edge]}]`

// TestPersistentClass follows a user from the first apply to the deletion, and back.
func TestPersistentClass(t *testing.T) { inBubble(t, testPersistentClass) }

func testPersistentClass(t *testing.T) {
	// The platform's clock is behind, so that its claim is older than the second deployment.
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond, Now: func() time.Time { return time.Now().Add(-10 * time.Second) }})
	edge := startSim(t, sim.Config{Name: "edge", Platform: platform})
	secrets := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(secrets, "edge"), 0o700), edge.WriteKubeconfig(filepath.Join(secrets, "edge", "kubeconfig"))); err != nil {
		t.Fatal(err)
	}
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	server := "http://" + node.Addresses().HTTPAddr
	run := func(code int, stdin, line string) string {
		t.Helper()
		r := oprc(t, server, stdin, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	run(cli.ExitOK, "", "create cluster edge --url "+edge.GRPCURL()) // its Kubernetes is yet to be found
	run(cli.ExitOK, persistentShop, "apply -f - --wait=1m")
	contains(t, run(cli.ExitOK, "", "get deployment D"), "volume")
	contains(t, run(cli.ExitOK, "", "describe deployment D"), "Objects:     on claim d-")
	contains(t, run(cli.ExitOK, persistentShop, "plan -f -"), "objects: on claim d-")
	waitFor(t, "an object is stored", func() error { return edge.Gateway().Put("shop.C", "o", nil) })

	contains(t, run(cli.ExitOK, "", "logs D"), "edge/c-", "img:1 starts")
	contains(t, run(cli.ExitOK, "", "logs D --data-grid --previous"), "note: previous terminated container")
	if err := edge.CrashGrid(edge.Units()[0].Unit.ID); err != nil {
		t.Fatal(err)
	}
	contains(t, run(cli.ExitOK, "", "logs D --data-grid --previous --cluster edge"), "OOMKilled")
	contains(t, run(cli.ExitNotFound, "", "logs D --cluster other"), "no unit in cluster")
	followLogs(t, server, edge)

	contains(t, run(cli.ExitOK, "", "rollout restart D"), "deployment/D restarted")
	contains(t, run(cli.ExitOK, "", "delete deployment D --wait=1m"), "objects stay on their claim", "kubectl delete pvc d-")
	contains(t, run(cli.ExitOK, persistentShop, "apply -f - --wait=1m"), "continues with the objects that an earlier deployment D of shop.C left")
	if _, err := edge.Gateway().Get("shop.C", "o"); err != nil {
		t.Error(err)
	}

	edge.SetFaults(sim.Faults{Volumes: "old-role"})
	const grant = "oprc-pm clusters access edge --namespace edge | kubectl apply -f -"
	contains(t, run(cli.ExitConflict, "", "logs D"), grant)
	insisting := strings.NewReplacer("shop", "other", "key: D", "key: E").Replace(persistentShop)
	contains(t, run(cli.ExitFailure, insisting, "plan -f -"), "it waits for the volume", grant, "persistent: false")
	second := strings.Replace(insisting, "persistent: true", "", 1)
	contains(t, run(cli.ExitFailure, second, "plan -f -"), "objects: in memory", grant)
	contains(t, run(cli.ExitOK, second, "apply -f -"), "warning: deployment/E: objects are in memory", grant)
	if got := run(cli.ExitOK, second, "apply -f - --wait=1m"); strings.Count(got, grant) != 1 {
		t.Errorf("want the warning once, got:\n%s", got)
	}
	contains(t, run(cli.ExitOK, "", "describe deployment E"), "oprc-pm objects export E -f FILE", "delete the deployment, apply it as persistent")
	contains(t, run(cli.ExitConflict, "", "rollout restart E"), "would lose them")
}

// followLogs checks that a follower gets each line once.
func followLogs(t *testing.T, server string, edge *sim.Server) {
	t.Helper()
	c, err := client.New(client.Config{Servers: []string{server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var q model.LogQuery
	for _, want := range []string{"starts", `invoked "f"`, `invoked "f"`} {
		logs, err := c.Deployments.Logs(t.Context(), "D", q)
		if err != nil || len(logs.Lines) != 1 || !strings.Contains(logs.Lines[0].Text, want) {
			t.Fatalf("got %+v, %v, want one line with %s", logs, err, want)
		}
		q.After = logs.Next
		waitFor(t, "a function answers", func() error {
			_, err := edge.Gateway().Invoke("shop.C", "o", "f")
			return err
		})
	}
}
