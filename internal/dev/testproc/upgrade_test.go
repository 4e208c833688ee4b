package testproc

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// runningDataDirs are those of cluster.TestDataDirs that have units: beside each
// lies the file that was applied, NAME.yml.
const runningDataDirs = "../../../cluster/testdata/datadirs"

// TestUnitsStayAcrossReleases opens data directories as earlier releases left them,
// with clusters that have just the units that were recorded. No cluster sees a
// deploy or a delete of them, all deployments go on running, and the same file
// applied again changes nothing.
func TestUnitsStayAcrossReleases(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(runningDataDirs, "*.yml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no data directory in %s has units: %v", runningDataDirs, err)
	}
	for _, file := range files {
		base := strings.TrimSuffix(file, ".yml")
		for _, access := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/access=%t", filepath.Base(base), access), func(t *testing.T) {
				t.Parallel()
				unitsStay(t, base, access)
			})
		}
	}
}

func unitsStay(t *testing.T, base string, access bool) {
	sims := recordedClusters(t, base+".json", access)
	config := filepath.Join(dataDir(t), "config.yaml")
	settings := SimsConfig(sims, "health_check_interval: 200ms", "drift: {interval: 200ms}")
	if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	c := notStarted(t, 1, "--config", config)
	n := c.Nodes[0]
	if err := os.MkdirAll(n.DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", base+".tar.gz", "-C", n.DataDir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s.tar.gz: %v\n%s", base, err, out)
	}
	c.Start(t, 0)
	c.WaitReady(t, 0, 30*time.Second)

	// Deployments are reconciled in queue order, so once a later one runs everywhere, the earlier
	// ones have made their calls.
	c.runEverywhere(t, "after-start", sims)
	before := c.recorded(t)
	code, out := oprcPM(t, "apply", "--server", n.URL(""), "-f", base+".yml")
	if lines := strings.Count(out, "\n") - strings.Count(out, "warning: "); code != 0 || lines == 0 || strings.Count(out, " unchanged\n") != lines {
		t.Errorf("apply %s.yml: exit code %d, want 0 and everything unchanged:\n%s", base, code, out)
	}
	c.runEverywhere(t, "after-apply", sims)
	after := c.recorded(t)
	delete(after, "after-apply")
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the same file applied again changed deployments (-before +after):\n%s", diff)
	}
	for key, d := range after {
		if d.Condition != model.DeploymentRunning {
			t.Errorf("%s is %s, want it RUNNING", key, d.Condition)
		}
	}
	for _, s := range sims {
		s.wantUntouched(t)
	}
}

// recordedClusters starts the clusters of a recorded data directory with their units. flags are for
// those that speak HTTP.
func recordedClusters(t *testing.T, record string, access bool, flags ...string) (sims []*Sim) {
	t.Helper()
	text, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	var recorded struct {
		Clusters map[string]struct {
			Protocol model.ClusterProtocol  `json:"protocol"`
			Units    []model.DeploymentUnit `json:"units"`
		} `json:"clusters"`
	}
	if err := json.Unmarshal(text, &recorded); err != nil {
		t.Fatal(err)
	}
	for name, cluster := range recorded.Clusters {
		var s *Sim
		if cluster.Protocol == model.ProtocolGRPC {
			kubeconfig := filepath.Join(dataDir(t), "kubeconfig")
			// A platform keeps nothing on disk.
			s = NewSim(t, name, cluster.Protocol, "--as", "field", "--second", "5ms", "--state-dir=", "--kubeconfig", kubeconfig)
			if access {
				s.Kubeconfig = kubeconfig
			}
		} else {
			s = NewSim(t, name, cluster.Protocol, flags...)
		}
		for _, unit := range cluster.Units {
			if err := s.InjectUnit(unit); err != nil {
				t.Fatal(err)
			}
		}
		sims = append(sims, s)
	}
	return sims
}

// runEverywhere deploys something in all clusters, and waits until it runs, and that is recorded:
// nothing of it changes any more.
func (c *Cluster) runEverywhere(t *testing.T, key string, sims []*Sim) {
	t.Helper()
	var names []string
	for _, s := range sims {
		names = append(names, s.Name)
	}
	document, err := json.Marshal(fields{"key": key, "package_name": "cards", "class_key": "Dealer", "target_envs": names})
	if err != nil {
		t.Fatal(err)
	}
	mustSend(t, c, c.Nodes[0], http.MethodPost, "/api/v1/deployments", string(document))
	waitFor(t, 30*time.Second, key+" runs", func() error {
		var d model.Deployment
		err := c.GetJSON(c.Nodes[0], "/api/v1/deployments/"+key, &d)
		if err == nil && (d.Condition != model.DeploymentRunning || d.RolloutStatus == nil || d.RolloutStatus.Phase != model.RolloutComplete) {
			err = fmt.Errorf("it is %s, its rollout %+v", d.Condition, d.RolloutStatus)
		}
		return err
	})
}

// recorded are all deployments, by key.
func (c *Cluster) recorded(t *testing.T) map[string]model.Deployment {
	t.Helper()
	var list []model.Deployment
	if err := c.GetJSON(c.Nodes[0], "/api/v1/deployments", &list); err != nil {
		t.Fatal(err)
	}
	all := map[string]model.Deployment{}
	for _, d := range list {
		all[d.Key] = d
	}
	return all
}

// wantUntouched asserts that nothing was deployed but by runEverywhere, and that
// nothing was deleted.
func (s *Sim) wantUntouched(t *testing.T) {
	t.Helper()
	calls, err := s.Calls(0)
	if err != nil {
		t.Fatal(err)
	}
	deployed := 0
	for _, call := range calls {
		switch {
		case call.Name == "deploy" && strings.HasPrefix(call.Deployment, "after-"):
			deployed++
		case call.Name == "deploy" || call.Name == "delete":
			t.Errorf("%s was asked to %s unit %s of %q", s.Name, call.Name, call.Unit, call.Deployment)
		}
	}
	if deployed == 0 {
		t.Errorf("the journal of %s lacks the units that were deployed after the start: %v", s.Name, calls)
	}
	if s.Protocol != model.ProtocolGRPC {
		return
	}
	var losses struct {
		Ended []any `json:"ended"`
	}
	if err := s.control(http.MethodGet, "/sim/losses", "", &losses); err != nil || len(losses.Ended) > 0 {
		t.Errorf("data grids ended in %s: %v, %v", s.Name, losses.Ended, err)
	}
}
