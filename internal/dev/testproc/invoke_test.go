package testproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Fault: while a method runs, a node is killed: the one that took the call, or the leader. The client
// knows all nodes.
// Expected: the method runs once. If the call's node dies, the outcome is unknown; if another one
// dies, the answer arrives.
func TestACallRunsOnceWhenANodeDies(t *testing.T) {
	t.Parallel()
	const patience = time.Minute
	kubeconfig := filepath.Join(dataDir(t), "kubeconfig")
	edge := NewSim(t, "edge", model.ProtocolGRPC, "--as", "field", "--second", "5ms", "--state-dir=", "--kubeconfig", kubeconfig)
	edge.Kubeconfig = kubeconfig
	c := NewClusterWithSims(t, 3, []*Sim{edge})
	file := filepath.Join(dataDir(t), "shop.yml")
	if err := os.WriteFile(file, []byte(`{name: shop, classes: [{key: C, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "img:1"}}], deployments: [{key: D, class_key: C, target_envs: [edge]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := oprcPM(t, "apply", "-f", file, "--wait=1m", "--server="+c.Nodes[0].URL("")); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	// invoke calls f on an object through the node first, with the other nodes to fall back on.
	invoke := func(first *Node, object string) (string, error) {
		cfg := client.DefaultConfig()
		cfg.Servers = nil
		for i := range c.Nodes {
			cfg.Servers = append(cfg.Servers, c.Nodes[(first.Index+i)%len(c.Nodes)].URL(""))
		}
		api, err := client.New(cfg)
		if err != nil {
			return "", err
		}
		defer api.Close()
		response, err := api.Do(t.Context(), client.InvokeRequest("D", model.Call{Method: "f", Object: object}))
		if err != nil {
			return "", err
		}
		return string(response.Body), nil
	}
	setFaults := func(faults string) {
		t.Helper()
		if err := edge.SetFaults(faults); err != nil {
			t.Fatal(err)
		}
	}
	executions := func() (n int) {
		t.Helper()
		calls, err := edge.Calls(0)
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range calls {
			if call.Name == "invoke" {
				n++
			}
		}
		return n
	}
	for i, round := range []struct{ throughLeader, killLeader bool }{{false, false}, {true, true}, {false, true}} {
		leader := c.Leader(t, patience)
		through, victim, object := leader, leader, fmt.Sprint("o", i)
		if !round.throughLeader {
			through = c.Nodes[(leader.Index+1)%len(c.Nodes)]
		}
		if !round.killLeader {
			victim = through
		}
		// A node that was just started may not know the cluster yet.
		waitFor(t, patience, "the node takes calls", func() error {
			response, body, err := c.Do(t.Context(), through, "POST", "/api/v1/deployments/D/invoke/f?object=first", nil, "")
			if err == nil && response.StatusCode != 200 {
				err = fmt.Errorf("%s: %s", response.Status, body)
			}
			return err
		})
		before := executions()
		setFaults(`{"units":[{"methods_hang":true}]}`)
		ended := make(chan error, 1)
		go func() {
			_, err := invoke(through, object)
			ended <- err
		}()
		waitFor(t, patience, "the method runs", func() error {
			if executions() == before {
				return errors.New("it has not begun")
			}
			return nil
		})
		victim.Kill()
		setFaults(`{}`)
		if err := <-ended; victim == through && model.CodeOf(err) != model.CodeUnknownOutcome || victim != through && err != nil {
			t.Errorf("%+v: got %v", round, err)
		}
		// A new call passes over the dead node, and the object has counted both.
		if got, err := invoke(victim, object); err != nil || !strings.Contains(got, `"calls":2,`) || executions() != before+2 {
			t.Errorf("%+v: got %s, %v after %d executions, want the second call", round, got, err, executions()-before)
		}
		c.Start(t, victim.Index)
		c.WaitReady(t, victim.Index, patience)
	}
}
