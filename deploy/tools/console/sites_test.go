package main

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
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
	start("crm-sim", "--name", "edge-1", "--as", "platform", "--listen", "127.0.0.1:0", "--grpc-listen", crm, "--kubeconfig", "kubeconfig")
	p.until("the site runs", func() error { _, err := os.Stat(filepath.Join(p.dir, "kubeconfig")); return err })
	stop := start("agent", "--cluster", "edge-1", "--server", p.url, "--crm-url", "http://"+crm, "--kubeconfig", "kubeconfig", "--modules-addr", "127.0.0.1:0")
	b.goTo("#/clusters/edge-1")
	b.see("Healthy", "Connected", "Version of its agent")
	b.bothSchemes("agents-connected")
	stop()
	p.send(http.MethodDelete, p.url+"/api/v1/clusters/edge-1/agent", "", "")
	b.see("Went away")
	b.bothSchemes("agents-away")
}
