package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/sim"
)

// edgeSites is a node with access to the Kubernetes of the simulated clusters edge and far.
type edgeSites struct {
	t      *testing.T
	server string
	sims   map[string]*sim.Server
	cfg    config.Config
}

func startEdgeSites(t *testing.T, changes ...func(*config.Config)) *edgeSites {
	t.Helper()
	s, secrets := &edgeSites{t: t, sims: map[string]*sim.Server{}}, t.TempDir()
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.CRM.SecretsDir = secrets
		for _, change := range changes {
			change(c)
		}
		s.cfg = *c
	})
	s.server = "http://" + node.Addresses().HTTPAddr
	for _, name := range []string{"edge", "far"} {
		s.sims[name] = startSim(t, sim.Config{Name: name, Platform: platform})
		if err := errors.Join(os.Mkdir(filepath.Join(secrets, name), 0o700), s.sims[name].WriteKubeconfig(filepath.Join(secrets, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		s.run(cli.ExitOK, "", "create cluster "+name+" --wait=1m --url "+s.sims[name].GRPCURL())
	}
	return s
}

// run runs a command, and returns all that it printed.
func (s *edgeSites) run(code int, stdin, line string) string {
	s.t.Helper()
	r := oprc(s.t, s.server, stdin, strings.Fields(line)...).want(s.t, code)
	return r.out + r.err
}

// until repeats a command until it prints a text.
func (s *edgeSites) until(line, text string) (printed string) {
	s.t.Helper()
	waitFor(s.t, line+" prints "+text, func() error {
		r := oprc(s.t, s.server, "", strings.Fields(line)...)
		if printed = r.out + r.err; !strings.Contains(printed, text) {
			return errors.New(printed)
		}
		return nil
	})
	return printed
}

func TestWayBackNamesTheOldClaim(t *testing.T) { inBubble(t, testWayBackNamesTheOldClaim) }

func testWayBackNamesTheOldClaim(t *testing.T) {
	s := startEdgeSites(t)
	away := strings.Replace(persistentShop, "[edge]", "[far]", 1)
	s.run(cli.ExitOK, persistentShop, "apply -f - --wait=1m")
	if got := s.run(cli.ExitFailure, away, "plan -f -"); strings.Contains(got, "old claim") {
		t.Errorf("the way out names an old claim:\n%s", got)
	}
	s.run(cli.ExitOK, away, "apply -f - --lose-objects --wait=1m")
	waitFor(t, "the old unit is gone", func() error {
		if units := s.run(cli.ExitOK, "", "get units"); strings.Contains(units, "edge") {
			return errors.New(units)
		}
		return nil
	})
	contains(t, s.run(cli.ExitOK, persistentShop, "apply -f -"), "cluster edge still has claim d-")
	contains(t, s.until("describe deployment D", "ObjectsAtStake"), "3. delete the old claim in cluster edge: kubectl -n edge delete pvc d-", "after a failover")
	contains(t, s.run(cli.ExitOK, "", "get deployment D"), "far (waits: edge)")
}

func TestSmallerVolumeIsNotReportedAsDone(t *testing.T) {
	inBubble(t, testSmallerVolumeIsNotReportedAsDone)
}

func testSmallerVolumeIsNotReportedAsDone(t *testing.T) {
	s := startEdgeSites(t)
	sized := func(size string) string {
		return strings.Replace(persistentShop, "[edge]", "[edge], odgm: {volume: {size: "+size+"}}", 1)
	}
	if got := s.run(cli.ExitOK, sized("20Gi"), "apply -f - --wait=1m"); strings.Contains(got, "keeps its") {
		t.Errorf("a new claim gets a warning:\n%s", got)
	}
	contains(t, s.run(cli.ExitOK, sized("5Gi"), "apply -f - --wait=1m"), "keeps its 20Gi")
	contains(t, s.run(cli.ExitOK, "", "describe deployment D"), "keeps its 20Gi")
}

func TestPlannedThingsAreMarked(t *testing.T) { inBubble(t, testPlannedThingsAreMarked) }

func testPlannedThingsAreMarked(t *testing.T) {
	s := startEdgeSites(t)
	copied := strings.NewReplacer("state_spec: {persistent: true}, ", "", "[edge]", "[edge, far], nfr_requirements: {availability: 0.9}").Replace(persistentShop)
	s.run(cli.ExitOK, copied, "apply -f - --wait=1m")
	contains(t, s.run(cli.ExitOK, "", "get deployment D"), "2 places (not verified)")
	contains(t, s.run(cli.ExitOK, "", "describe deployment D"), "(assumed from what the CRMs report", "Spec:\n  nfr_requirements:\n    availability: 0.9\n")
	if got := s.until("get runtime-states -o wide", "RUNNING"); !regexp.MustCompile(`edge( +-){5}\n`).MatchString(got) {
		t.Errorf("want no figures, got:\n%s", got)
	}

	s.run(cli.ExitOK, strings.Replace(copied, "{name: f,", "{name: renamed,", 1), "apply -f -")
	if got := s.until("describe deployment D", "does not run yet"); !regexp.MustCompile(`renamed +no +\(does not run yet.*\n +f +no +/api/class`).MatchString(got) {
		t.Errorf("want the method that runs and the one that waits, got:\n%s", got)
	}
}

func TestDrainOfARedundantClassNamesTheWayOn(t *testing.T) {
	inBubble(t, testDrainOfARedundantClassNamesTheWayOn)
}

func testDrainOfARedundantClassNamesTheWayOn(t *testing.T) {
	s := startEdgeSites(t, func(c *config.Config) { c.CRM.Clusters = nil })
	s.run(cli.ExitOK, strings.NewReplacer("state_spec: {persistent: true}, ", "", "[edge]", "[edge, far]").Replace(persistentShop), "apply -f - --wait=1m")
	const way = "delete deployment D --cluster edge"
	contains(t, s.run(cli.ExitUnavailable, "", "drain edge --wait=1m"), "oprc-pm "+way)
	s.run(cli.ExitOK, "", way+" --wait=1m")
	contains(t, s.run(cli.ExitOK, "", "drain edge --wait=1m"), "cluster/edge drained")
}

// Fault: Every round trip to a cluster's CRM and to its Kubernetes takes at least 600 ms.
// Expected: The access is detected, and a persistent class with a module gets its volume and answers.
func TestFarCluster(t *testing.T) { // not parallel: its calls have real deadlines, and the tests in bubbles take both processors
	far := startSim(t, sim.Config{Name: "far", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: 10 * time.Millisecond})})
	relay := func(url string) string {
		p := testetcd.NewProxy(t, strings.TrimPrefix(url, "http://"))
		p.Slow(300 * time.Millisecond)
		return "http://" + p.Addr()
	}
	secrets := t.TempDir()
	if err := sim.WriteKubeconfig(writeBelow(t, secrets, "far/kubeconfig", ""), sim.KubeAccess{Name: "far", Server: relay(far.URL())}); err != nil {
		t.Fatal(err)
	}
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	s := &edgeSites{t: t, server: "http://" + node.Addresses().HTTPAddr}
	s.run(cli.ExitOK, "", "create cluster far --url "+relay(far.GRPCURL()))
	file := strings.NewReplacer("[edge]", "[far]", `container_image: "img:1"`, "wasm_module_url: "+writeBelow(t, t.TempDir(), "m.wasm", wasmHeader)).Replace(persistentShop)
	if got := s.run(cli.ExitOK, file, "apply -f - --wait=3m"); strings.Contains(got, "in memory") || strings.Contains(got, "not verified") {
		t.Errorf("want a volume and verified modules, got:\n%s", got)
	}
	contains(t, s.run(cli.ExitOK, "", "get deployment D"), "volume")
	contains(t, s.run(cli.ExitOK, "", "get units -o json"), `"loaded"`)
	s.run(cli.ExitOK, "", "invoke D f --object o")
}
