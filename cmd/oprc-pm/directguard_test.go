package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// directTill is a class on a volume in the cluster of startDirect.
const directTill = `name: shops
classes: [{key: Till, state_spec: {persistent: true}, function_bindings: [{name: total, function_key: f}]}]
functions: [{key: f, provision_config: {container_image: "till:1"}}]
deployments: [{key: till, class_key: Till, target_envs: [s000], backup: {interval: 24h, changes: true}}]`

// startDirect connects the cluster s000 without an agent. agents.image is pm:2.
func startDirect(t *testing.T) (*shops, *sim.Server) {
	t.Helper()
	secrets, backups := t.TempDir(), t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.CRM.SecretsDir, c.Backup.Directory, c.Agents.Image = secrets, backups, "pm:2"
		c.CRM.HealthCheckInterval, c.CRM.Drift.Interval = 10*time.Second, config.DefaultConfig().CRM.Drift.Interval
	})
	cluster := startSim(t, sim.Config{Name: "s000", Platform: sim.NewPlatform(sim.PlatformConfig{})})
	check(t, os.Mkdir(filepath.Join(secrets, "s000"), 0o700))
	check(t, cluster.WriteKubeconfig(filepath.Join(secrets, "s000", "kubeconfig")))
	s := &shops{T: t, server: "http://" + node.Addresses().HTTPAddr, node: node}
	s.run(cli.ExitOK, "create cluster s000 --kubernetes --label tier=edge --wait --url "+cluster.GRPCURL())
	return s, cluster
}

// Fault: A class on a volume runs in a cluster without an agent. Later its volume fills up.
// Expected: It has a guard, through which its changes are collected and restored. The full volume is noticed in minutes.
func TestADirectClusterHasAGuard(t *testing.T) { inBubble(t, testADirectClusterHasAGuard) }

func testADirectClusterHasAGuard(t *testing.T) {
	s, cluster := startDirect(t)
	s.feed(cli.ExitOK, "apply --wait", directTill)
	s.await("describe deployment till", "loses no acknowledged write")
	contains(t, exchange(t, http.MethodGet, cluster.URL()+"/api/v1/namespaces/s000/pods", "", ""), `"image":"pm:2"`)

	wait.For(t.Context(), collectTime)
	check(t, cluster.Gateway().Put(tillClass, "r-1", []byte("1")))
	wait.For(t.Context(), 2*collectTime)
	if _, text := s.feedFiles(); !strings.Contains(text, "r-1") {
		t.Errorf("the changes lack the sale: %q", text)
	}
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	s.wantReceipts("", "r-1")
	s.awaitVerdict("s000", "")

	wait.For(t.Context(), time.Hour)
	cluster.SetFaults(sim.Faults{Volumes: "disk-full"})
	s.awaitVerdict("s000", model.ReasonVolumeFull)
}

// Fault: A cluster without an agent can't pull agents.image.
// Expected: The class runs without a guard, and has a Warning. Once the image is there, the printed command adds the guard.
func TestAdviceForGuardDropped(t *testing.T) { inBubble(t, testAdviceForGuardDropped) }

func testAdviceForGuardDropped(t *testing.T) {
	s, cluster := startDirect(t)
	cluster.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "pm:2", WaitingReason: "ImagePullBackOff"}}})
	s.feed(cli.ExitOK, "apply --wait", strings.Replace(directTill, ", backup: {interval: 24h, changes: true}", "", 1))
	v := s.awaitVerdict("s000", model.ReasonGuardDropped)
	if contains(t, v.Message, "image pm:2 cannot be pulled"); v.Level != model.VerdictWarning {
		t.Errorf("got %+v, want a Warning", v)
	}
	check(t, cluster.Gateway().Put(tillClass, "r-1", []byte("1")))

	cluster.SetFaults(sim.Faults{})
	s.follow(cli.ExitOK, v.Next)
	s.awaitVerdict("s000", "")
	s.await("describe deployment till", "loses no acknowledged write")
	s.wantReceipts("", "r-1")
}
