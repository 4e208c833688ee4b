package crm

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestFleetFollowsKubeconfig puts a kubeconfig where a node looks for it, after the cluster was made,
// and replaces it. One that can't be used, or is away for a moment, leaves the client in force.
func TestFleetFollowsKubeconfig(t *testing.T) {
	t.Parallel()
	server := sim.StartForTest(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	cfg := DefaultConfig()
	cfg.SecretsDir = t.TempDir()
	file := filepath.Join(cfg.SecretsDir, "edge", "kubeconfig")
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	fleet := newTestFleet(t, cfg, metrics.NewSet())
	err := fleet.Sync([]model.Cluster{{Name: "edge", BaseURL: server.GRPCURL(), Protocol: model.ProtocolGRPC, Kubernetes: &model.ClusterKubernetes{}}})
	if err == nil {
		t.Fatal("without a kubeconfig: got no error")
	}
	client := func() Client {
		client, _ := fleet.Client("edge")
		return client
	}
	_, err = client().Health(t.Context())
	contains(t, err.Error(), file)

	write := func() error { return server.WriteKubeconfig(file) }
	var before Client
	for _, step := range []struct {
		name   string
		change func() error
		other  bool
	}{
		{"it appears", write, true},
		{"it stays", func() error { return nil }, false},
		{"it is garbage", func() error { return os.WriteFile(file, []byte("{"), 0o600) }, false},
		{"it is gone", func() error { return os.Remove(file) }, false},
		{"it is there again", write, true},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		now := client()
		if (now != before) != step.other {
			t.Errorf("%s: got another client: %t, want %t", step.name, now != before, step.other)
		}
		if health, err := now.Health(t.Context()); err != nil || !health.InPlace || health.Reason != "" {
			t.Errorf("%s: got %+v, %v, want it healthy, with access", step.name, health, err)
		}
		before = now
	}
}
