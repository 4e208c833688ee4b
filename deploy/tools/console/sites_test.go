package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestAgents follows a site with a real agent, from the dialog that offers its command to its outage.
func TestAgents(t *testing.T) {
	t.Parallel()
	p, b := newProgram(t), newTab(t)
	b.open(p.url + "/#/clusters")
	b.click("Connect a cluster")
	b.see("oprc-pm clusters join edge-1")
	b.bothSchemes("agents-dialog")
	b.click("Cancel")
	var ticket model.JoinTicket
	if err := json.Unmarshal([]byte(p.send(http.MethodPost, p.url+"/api/v1/clusters/edge-1/agent", "application/json", `{"namespace":"edge-1"}`)), &ticket); err != nil {
		t.Fatal(err)
	}
	b.see("never connected")
	b.bothSchemes("agents-list")

	start := func(args ...string) (stop func()) {
		cmd := exec.Command(p.cmd.Path, args...)
		cmd.Env, cmd.Dir = []string{"OPRC_TOKEN=" + ticket.Token}, p.dir
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		stop = func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
		t.Cleanup(stop)
		return stop
	}
	crm := freeAddr(t)
	start("crm-sim", "--name", "edge-1", "--as", "platform", "--second", "5ms", "--listen", "127.0.0.1:0", "--grpc-listen", crm, "--kubeconfig", "kubeconfig")
	p.until("the site runs", func() error { _, err := os.Stat(filepath.Join(p.dir, "kubeconfig")); return err })
	stop := start("agent", "--cluster", "edge-1", "--server", p.url, "--crm-url", "http://"+crm, "--kubeconfig", "kubeconfig", "--modules-addr", "127.0.0.1:0")
	b.goTo("#/clusters/edge-1")
	b.see("Healthy", "Connected", "Version of its agent")
	b.bothSchemes("agents-connected")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", `{name: shop, classes: [{key: C, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:latest"}}], deployments: [{key: till, class_key: C, target_envs: [edge-1]}]}`)
	p.until("the site needs its uplink", func() error {
		if health := p.send(http.MethodGet, p.url+"/api/v1/clusters/edge-1/health", "", ""); !strings.Contains(health, `"offline_start":{"units":1}`) {
			return errors.New(health)
		}
		return nil
	})
	b.see("Starts offline", "oprc-pm describe cluster edge-1")
	b.bothSchemes("agents-needs-uplink")
	b.goTo("#/")
	b.see("not all of its classes would start")
	b.bothSchemes("agents-overview")
	b.goTo("#/clusters/edge-1")
	stop()
	p.send(http.MethodDelete, p.url+"/api/v1/clusters/edge-1/agent", "", "")
	b.see("Went offline")
	b.bothSchemes("agents-away")
}
