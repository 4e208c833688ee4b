package suite

import (
	"os"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

func TestMain(m *testing.M) {
	code := m.Run()
	testproc.RemoveBinary()
	os.Exit(code)
}

// experiments lists a short version of every experiment, with the figures that must be present and
// nonzero.
var experiments = []struct {
	name    string
	smoke   bench.Experiment
	full    bench.Experiment
	figures []string
}{
	{"fleet", smokeFleet(), suiteFleet(), []string{
		"leader peak memory while converging", "leader peak memory while nothing changes, with 2 clusters", "p99 of a plan, its answer included",
		"… with probes and drift",
	}},
	{"platform", smokePlatform(), suitePlatform(), []string{
		"initial convergence", "calls for a deployment with named targets, large over small", "time to RUNNING beside a Kubernetes that hangs, over without",
	}},
	{"agents", smokeAgents(), suiteAgents(), []string{agentsBack, agentMemory, agentInvoke}},
	{"watched", smokeWatched(), suiteWatched(), []string{watchedRest, watchedConverge, watchedCrash}},
	{"everywhere", smokeEverywhere(), suiteEverywhere(), []string{everywhereMemory, "Raft log for a rollout, large over small"}},
	{"shops", smokeShops(true), suiteShops(true), []string{shopsTime, shopsCPU, shopsFirst, shopsMemory, shopsNew, shopsRollback}},
	{"direct shops", smokeShops(false), suiteShops(false), []string{shopsTime, shopsKilled}},
	{"cost of shops", smokeShopsCost(), suiteShopsCost(), []string{shopsCost}},
	{"sites", smokeSites(), suiteSites(), []string{sitesMemory}},
	{"starved leader", smokeStarved(), suiteStarved(), []string{starvedFound}},
	{"backups", smokeObjectBackups(), suiteObjectBackups(), []string{backupTime, backupMemory, backupDelay}},
	{"sales", smokeSales(), suiteSales(), []string{salesCPU, salesBytes, salesMemory}},
	{"prices", smokePrices(), suitePrices(), []string{pricesTime, pricesMemory}},
	{"changes", smokeChanges(), suiteChanges(), []string{changesDelay, changesCPU, changesCost}},
	{"width", smokeWidth(), suiteWidth(), []string{widthWorst}},
	{"package", smokePackage(), suitePackage(), []string{"CPU for apply, large"}},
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
			host := bench.Host{
				Version: "1.2.3", Executable: testproc.Binary(t), SimVerb: []string{"crm-sim"}, Dir: t.TempDir(),
				Env: []string{"PATH=/usr/bin:/bin"}, Progress: t.Logf,
			}
			report, err := bench.Perform(t.Context(), host, tt.smoke)
			if err != nil {
				t.Fatal(err)
			}
			run := report.Runs[0]
			if name, _, _ := strings.Cut(run.Name, ","); name != tt.name || run.Kind != bench.KindExperiment {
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
			for _, name := range []string{shopsFaults, starvedHarm} {
				if values[name] != 0 {
					t.Errorf("%s: got %g, want none", name, values[name])
				}
			}
		})
	}
}
