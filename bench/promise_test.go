package bench

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPromiseMeasured(t *testing.T) {
	t.Parallel()
	one := 1.0
	for name, c := range map[string]struct {
		promise Promise
		value   float64
		met     bool
	}{
		"least":        {Promise{AtLeast: &one}, 1, true},
		"least_missed": {Promise{AtLeast: &one}, 0.99, false},
		"most":         {Promise{AtMost: &one}, 1, true},
		"most_missed":  {Promise{AtMost: &one}, 1.01, false},
	} {
		if c.promise.verdict() != "not measured" {
			t.Errorf("%s: got verdict %s before anything was measured", name, c.promise.verdict())
		}
		c.promise.measured(measurement{value: c.value})
		if c.promise.Met != c.met || *c.promise.Value != c.value {
			t.Errorf("%s: got %v of %g, want %v", name, c.promise.Met, c.value, c.met)
		}
	}
}

// TestBoundsAreExplained: the documentation that a missed promise refers to exists.
func TestBoundsAreExplained(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	explained := 0
	for _, row := range promiseTable() {
		for _, part := range row.parts {
			if part.bound == "" {
				continue
			}
			explained++
			_, section, _ := strings.Cut(part.bound, `bench/DESIGN.md, "`)
			section, _, found := strings.Cut(section, `"`)
			if !found || !strings.Contains(string(text), "\n## "+section+"\n") {
				t.Errorf("%s: no such section: %s", row.work, part.bound)
			}
		}
	}
	if explained == 0 {
		t.Error("no promise says what bounds it")
	}
	r := &Report{Runs: []Run{{Name: "idle", Figures: []Figure{{Name: "CPU of the busiest node, over that of etcd", Value: 50, Unit: "×"}}}}}
	for _, p := range promisesOf(r) {
		if p.Value != nil && (p.Met || !strings.Contains(p.Note, boundIdle[1:])) {
			t.Errorf("50 times etcd: got %+v, want it missed, and why", p)
		}
	}
}

// TestPromisesOf: each promise is matched to the runs and figures that measure it. An unmeasured
// promise never counts as met.
func TestPromisesOf(t *testing.T) {
	t.Parallel()
	empty := promisesOf(new(Report))
	for _, p := range empty {
		if p.Met || p.Value != nil || p.target() == nil {
			t.Errorf("%s: got %+v of an empty report", p.name(), p)
		}
	}
	if err := unmeasured(empty); err == nil || !strings.Contains(err.Error(), empty[0].name()) {
		t.Errorf("nothing measured: got error %v", err)
	}
	r := reportOf(map[string][]float64{"linearizable": {30000, 40000}, "plain": {50000, 40000}})
	r.Machine.CPUs = 2
	r.Runs[0].Name = suiteRun("get", 1, manyClients)
	for _, p := range promisesOf(r) {
		if strings.HasPrefix(p.Work, "get, 1 node") {
			if p.Value == nil || *p.Value != 0.8 || !p.Met || p.Spread.Min != 0.6 || !strings.Contains(p.Note, "busy") {
				t.Errorf("got %+v", p)
			}
		} else if p.Value != nil {
			t.Errorf("%s: got %g, measured nowhere", p.name(), *p.Value)
		}
	}
}

// TestPromiseBeside: etcd's figure is in the table beside ours, and nothing is if it was not measured.
func TestPromiseBeside(t *testing.T) {
	t.Parallel()
	figures := []Figure{
		{Name: "p99 delay of a change, over that of etcd", Value: 2, Unit: "×"},
		{Name: "p99 delay of a change", Value: 300, Unit: "ms"},
		{Name: "p99 delay of a change, of etcd", Value: 150, Unit: "ms"},
	}
	for count, want := range map[int]string{2: "MISSED", 3: "MISSED 300 ms, etcd 150 ms"} {
		r := &Report{Runs: []Run{{Name: "watch", Figures: figures[:count]}}}
		r.Promises = promisesOf(r)
		var out strings.Builder
		r.writePromises(&out)
		_, row, _ := strings.Cut(out.String(), "2.00 × etcd")
		row, _, _ = strings.Cut(row, "\n")
		if got := strings.Join(strings.Fields(row), " "); got != want {
			t.Errorf("%d figures: got %q, want %q", count, got, want)
		}
	}
}

func TestPromiseNames(t *testing.T) {
	t.Parallel()
	names := make(map[string]bool)
	for _, p := range promisesOf(new(Report)) {
		if names[p.name()] {
			t.Errorf("two promises are named %s", p.name())
		}
		names[p.name()] = true
	}
}

func TestPromiseUnits(t *testing.T) {
	t.Parallel()
	r := &Report{Runs: []Run{{Name: "failover, 3 nodes", Figures: []Figure{
		{Name: "gap", Value: 800, Unit: "ms", Spread: &Spread{500, 800, 900}, Note: "why"},
	}}}}
	got, ok := ofFigure("failover", "gap")(r)
	want := measurement{value: 0.8, unit: "s", spread: &Spread{0.5, 0.8, 0.9}, note: "Why"}
	if diff := cmp.Diff(want, got.in("s"), cmp.AllowUnexported(measurement{})); diff != "" || !ok {
		t.Errorf("-want +got\n%s", diff)
	}
	if m := (measurement{value: 3, unit: "%"}).in("s"); m.value != 3 {
		t.Errorf("percent as seconds: got %+v", m)
	}
	for _, source := range []promiseSource{ofFigure("failover", "other"), ofFigure("fail", "gap"), ofRatio("failover, 3 nodes", "a", "b")} {
		if m, ok := source(r); ok {
			t.Errorf("got %+v of what was not measured", m)
		}
	}
}

func TestPromiseTable(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	if err := pageReport().WriteTable(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Promises: 3 met, 1 missed, 1 not measured\n", "2.00 ×", "1.50–9.00", "MISSED", "put: 256 clients: bounded by <this>\n",
		"NOT MEASURED", "step watch did not work: went <wrong>\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwithout %q", out.String(), want)
		}
	}
}
