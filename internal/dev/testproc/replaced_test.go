package testproc

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// TestControlPlanesReplaceEachOther: a control plane is installed anew and filled in each of the
// ways that there are, while the clusters run on. They obey it, and refuse the one before, which
// still runs and says so. A cluster that knows no terms takes what comes from both.
//
// Fault: A control plane is installed anew, or restored, while CRMs run.
// Expected: It starts above the term that each CRM has seen. The old one, if it still runs, is
// refused and says so (TermRefused).
func TestControlPlanesReplaceEachOther(t *testing.T) {
	t.Parallel()
	sims := []*Sim{
		NewSim(t, "edge-http", model.ProtocolHTTP, "--time-to-running", "50ms"),
		NewSim(t, "edge-grpc", model.ProtocolGRPC, "--time-to-running", "50ms"),
		NewSim(t, "field", model.ProtocolGRPC, "--as", "field", "--second", "5ms", "--state-dir="),
	}
	dir := dataDir(t)
	config := filepath.Join(dir, "config.yaml")
	if err := os.WriteFile(config, []byte("crm: {drift: {interval: 1s}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "file")
	run := func(at *Cluster, args ...string) {
		t.Helper()
		if code, out := oprcPM(t, append(args, "--server="+at.Nodes[0].URL(""))...); code != 0 {
			t.Fatalf("%v: exit code %d: %s", args, code, out)
		}
	}

	present := NewCluster(t, 1, "--config", config)
	mustPut(t, present, present.Nodes[0], "shop")
	for _, sim := range sims {
		mustSend(t, present, present.Nodes[0], http.MethodPut, "/api/v1/clusters/"+sim.Name,
			fmt.Sprintf(`{"name":%q,"base_url":%q,"protocol":%q}`, sim.Name, sim.BaseURL(), sim.Protocol))
		deployTo(t, present, "first-"+sim.Name, sim.Name)
	}
	for round, way := range []struct {
		name string
		fill func(from, to *Cluster)
	}{
		{"what was exported is applied", func(from, to *Cluster) {
			run(from, "export", "-f", file)
			run(to, "apply", "-f", file)
		}},
		{"import", func(from, to *Cluster) {
			run(from, "export", "-f", file)
			run(to, "import", "-f", file)
		}},
		{"a backup is restored", func(from, to *Cluster) {
			run(from, "cluster", "snapshot", "save", file)
			run(to, "cluster", "snapshot", "restore", file)
		}},
		{"the same backup, once more", func(_, to *Cluster) { run(to, "cluster", "snapshot", "restore", file) }},
	} {
		before := present
		present = NewCluster(t, 1, "--config", config)
		way.fill(before, present)
		for _, sim := range sims {
			deployTo(t, present, fmt.Sprintf("new-%d-%s", round, sim.Name), sim.Name)
		}
		waitFor(t, 30*time.Second, way.name+": the one before to say that it was replaced", func() error {
			return errors.Join(checkReasons(before, sims, "TermRefused"), checkReasons(present, sims, ""))
		})
		for _, n := range before.Nodes {
			n.Kill()
		}
	}
}

// deployTo has a cluster run a deployment, and waits until it does.
func deployTo(t *testing.T, c *Cluster, key, cluster string) {
	t.Helper()
	mustSend(t, c, c.Nodes[0], http.MethodPost, "/api/v1/deployments",
		fmt.Sprintf(`{"key":%q,"package_name":"shop","class_key":"A","target_envs":[%q]}`, key, cluster))
	waitFor(t, 30*time.Second, key+" to run", func() error {
		var d model.Deployment
		err := c.GetJSON(c.Nodes[0], "/api/v1/deployments/"+key, &d)
		if err == nil && d.Condition != model.DeploymentRunning {
			err = fmt.Errorf("it is %s: %+v", d.Condition, d.Conditions)
		}
		return err
	})
}

// checkReasons compares why clusters are not Healthy with what is wanted of those that know terms.
func checkReasons(c *Cluster, sims []*Sim, want string) error {
	var errs []error
	for i, sim := range sims {
		var health model.ClusterHealth
		if err := c.GetJSON(c.Nodes[0], "/api/v1/clusters/"+sim.Name+"/health", &health); err != nil {
			return err
		}
		wanted, status := want, model.ClusterHealthy
		if i == len(sims)-1 {
			wanted = ""
		}
		if wanted != "" {
			status = model.ClusterDegraded
		}
		if health.Reason == "NoKubernetes" { // these nodes have no access to it, which makes no cluster less healthy
			health.Reason = ""
		}
		if health.Status != status || health.Reason != wanted {
			errs = append(errs, fmt.Errorf("%s is %s %s %s, want %s %s", sim.Name, health.Status, health.Reason, health.Message, status, wanted))
		}
	}
	return errors.Join(errs...)
}
