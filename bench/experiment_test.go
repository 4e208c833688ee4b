package bench

import (
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// experimentHost starts the shipped program.
func experimentHost(t *testing.T) Host {
	t.Helper()
	return Host{
		Version: "1.2.3", Executable: testproc.Binary(t), SimVerb: []string{"crm-sim"}, Dir: t.TempDir(),
		EtcdBinary: testProgram(t),
		Env:        append([]string{"PATH=/usr/bin:/bin"}, calmEtcd...), Progress: t.Logf,
	}
}

// calmRaft does for nodes what calmEtcd does for etcd: by default, a leader steps down after less
// than half a second.
const calmRaft = "raft: {heartbeat_timeout: 2s, election_timeout: 2s, leader_lease_timeout: 2s}\n"

// experiments lists a short version of every experiment, with the figures that must be present and
// nonzero.
var experiments = []struct {
	name    string
	smoke   Experiment
	full    Experiment
	figures []string
}{
	{"failover", SmokeFailoverOptions(), DefaultFailoverOptions(), []string{
		"gap in acknowledged writes after a kill of the leader", "gap in acknowledged writes after a stop of the leader", "acknowledged writes, all of the time",
	}},
	{"watch", SmokeWatchOptions(), DefaultWatchOptions(), []string{"p99 delay of a change", "changes received"}},
	{"idle", SmokeIdleOptions(), DefaultIdleOptions(), []string{"memory of the largest node"}},
	{"memory", SmokeMemoryOptions(), DefaultMemoryOptions(), []string{"memory without mapped files, largest"}},
	{"scale", SmokeScaleOptions(), DefaultScaleOptions(), []string{
		"time of a page, large over small", "time of a page by tag, large over small", "puts, huge over small",
	}},
	{"many packages", SmokeManyPackagesOptions(), DefaultManyPackagesOptions(), []string{ManyPackagesFigure}},
	{"reads under writes", SmokeReadsOptions(), DefaultReadsOptions(), []string{"p99 of a get, under puts over alone"}},
	{"mixed load", SmokeMixedOptions(), DefaultMixedOptions(), []string{
		"operations, over those of etcd", "p99 of a get, over that of etcd", "operations while deployments are rolled out, over those without",
		"deployments changed meanwhile", "p99 delay of a change", "p99 delay of a change of etcd",
	}},
	{"tokens", SmokeTokensOptions(), DefaultTokensOptions(), []string{"gets with a token, over those without"}},
	{"snapshot under load", SmokeSnapshotOptions(), DefaultSnapshotOptions(), []string{"time of a backup", "backups, each whole"}},
	{"deploy", SmokeDeployOptions(), DefaultDeployOptions(), []string{"initial convergence"}},
	{"restart", RestartOptions{Packages: 200, Bytes: 2048, Turns: 1, NoJoin: true, JoinLimit: 1}, DefaultRestartOptions(), []string{
		"ready after a stop", "ready after a kill", "ready after a loss of power",
	}},
	{"binary", BinaryOptions{}, BinaryOptions{}, []string{"size of the executable", "statically linked"}},
}

// TestExperiments runs each with the shipped program.
func TestExperiments(t *testing.T) {
	t.Parallel()
	for _, tt := range experiments {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if err := tt.full.Validate(); err != nil {
				t.Errorf("the defaults: %v", err)
			}
			host := experimentHost(t)
			if slices.Contains([]string{"watch", "idle", "reads under writes", "mixed load", "snapshot under load"}, tt.name) { // which have several nodes
				host.ServerArgs = []string{"--config", writeFile(t, "config.yaml", calmRaft)}
			}
			report, err := Perform(t.Context(), host, tt.smoke)
			if err != nil {
				t.Fatal(err)
			}
			run := report.Runs[0]
			if name, _, _ := strings.Cut(run.Name, ","); name != tt.name || run.Kind != KindExperiment {
				t.Errorf("got run %q of kind %q, want %q, an experiment", run.Name, run.Kind, tt.name)
			}
			values := map[string]float64{}
			for _, f := range run.Figures {
				values[f.Name] = f.Value
			}
			for _, name := range tt.figures {
				if values[name] <= 0 {
					t.Errorf("%s: got %g, want more than 0", name, values[name])
				}
			}
			for _, name := range []string{"writes that failed at every node after a stop of the leader", "watchers that lost changes", "writes through Raft"} {
				if values[name] != 0 {
					t.Errorf("%s: got %g, want none", name, values[name])
				}
			}
		})
	}
}

// TestDeployOnRunningNodes: the experiment leaves a control plane as it found it, and refuses one that is in use.
func TestDeployOnRunningNodes(t *testing.T) {
	t.Parallel()
	host := experimentHost(t)
	nodes, err := host.StartLocal(t.Context(), 1, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := nodes.Close(); err != nil {
			t.Error(err)
		}
	}()
	o, addr := SmokeDeployOptions(), nodes.Addrs()[0]
	o.Servers = []string{addr}
	for range 2 { // the second run would be refused if the first had left anything
		report, err := Perform(t.Context(), host, o)
		if err != nil {
			t.Fatal(err)
		}
		if got := report.Runs[0].Subjects[0].Turns[0].Operations; got != 50 {
			t.Errorf("got %d deployments, want 50", got)
		}
	}
	if _, err := Send(t.Context(), addr, host.Timeout(), "POST", ClustersPath, []byte(`{"name":"real","base_url":"http://`+addr+`"}`)); err != nil {
		t.Fatal(err)
	}
	if _, err := Perform(t.Context(), host, o); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("beside a cluster: got %v, want a refusal", err)
	}
	var clusters []struct{ Name string }
	if err := Get(t.Context(), addr, host.Timeout(), ClustersPath, &clusters); err != nil || len(clusters) != 1 {
		t.Errorf("got the clusters %v and %v, want only real", clusters, err)
	}
}

// TestExperimentsRefuse: what makes no sense is refused before anything is started.
func TestExperimentsRefuse(t *testing.T) {
	t.Parallel()
	for name, e := range map[string]Experiment{
		"failover_two_nodes":    changed(SmokeFailoverOptions(), func(o *FailoverOptions) { o.Nodes = 2 }),
		"failover_nothing":      changed(SmokeFailoverOptions(), func(o *FailoverOptions) { o.Kills, o.Stops = 0, 0 }),
		"failover_no_clients":   changed(SmokeFailoverOptions(), func(o *FailoverOptions) { o.Clients = 0 }),
		"failover_no_limit":     changed(SmokeFailoverOptions(), func(o *FailoverOptions) { o.Limit = 0 }),
		"watch_no_rate":         changed(SmokeWatchOptions(), func(o *WatchOptions) { o.Puts.Rate = 0 }),
		"watch_nobody":          changed(SmokeWatchOptions(), func(o *WatchOptions) { o.Watchers = 0 }),
		"watch_few_packages":    changed(SmokeWatchOptions(), func(o *WatchOptions) { o.Documents = o.Puts.Clients - 1 }),
		"idle_no_time":          changed(SmokeIdleOptions(), func(o *IdleOptions) { o.Quiet = 0 }),
		"memory_no_packages":    changed(SmokeMemoryOptions(), func(o *MemoryOptions) { o.Packages = 0 }),
		"memory_tiny":           changed(SmokeMemoryOptions(), func(o *MemoryOptions) { o.Bytes = 10 }),
		"scale_nothing":         changed(SmokeScaleOptions(), func(o *ScaleOptions) { o.Large, o.Huge = 0, 0 }),
		"scale_no_page_by_tag":  changed(SmokeScaleOptions(), func(o *ScaleOptions) { o.Small = o.Page }),
		"reads_no_share":        changed(SmokeReadsOptions(), func(o *ReadsOptions) { o.Share = 0 }),
		"reads_few_packages":    changed(SmokeReadsOptions(), func(o *ReadsOptions) { o.Documents = o.Writers - 1 }),
		"mixed_no_writes":       changed(SmokeMixedOptions(), func(o *MixedOptions) { o.WritePercent = 0 }),
		"mixed_few_packages":    changed(SmokeMixedOptions(), func(o *MixedOptions) { o.Documents = o.Mix.Clients - 1 }),
		"mixed_at_a_rate":       changed(SmokeMixedOptions(), func(o *MixedOptions) { o.Mix.Rate = 100 }),
		"mixed_no_rollouts":     changed(SmokeMixedOptions(), func(o *MixedOptions) { o.RolloutRate = 0 }),
		"snapshot_few_packages": changed(SmokeSnapshotOptions(), func(o *SnapshotOptions) { o.Packages = o.Puts.Clients - 1 }),
		"deploy_no_clusters":    changed(SmokeDeployOptions(), func(o *DeployOptions) { o.Clusters = 0 }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if report, err := Perform(t.Context(), Host{Dir: t.TempDir()}, e); err == nil || report != nil {
				t.Errorf("got report %v and error %v", report, err)
			}
		})
	}
}

func changed[T Experiment](o T, change func(*T)) Experiment {
	change(&o)
	return o
}

// TestTurnAtRate: a machine that was too slow for anything is slow, not wrong.
func TestTurnAtRate(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		turn Turn
		ok   bool
	}{
		"all missed":  {Turn{Missed: 5}, true},
		"some done":   {Turn{Operations: 3, Missed: 5}, true},
		"nothing due": {Turn{}, false},
		"an error":    {Turn{Operations: 3, Errors: 1}, false},
		"wrong":       {Turn{Operations: 3, WrongAnswers: 1}, false},
	} {
		if err := tt.turn.checkAtRate(); (err == nil) != tt.ok {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}
