package suite

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/bench"
)

func TestGoalMeasured(t *testing.T) {
	t.Parallel()
	one := 1.0
	for name, c := range map[string]struct {
		goal  bench.Goal
		value float64
		met   bool
	}{
		"least":        {bench.Goal{AtLeast: &one}, 1, true},
		"least_missed": {bench.Goal{AtLeast: &one}, 0.99, false},
		"most":         {bench.Goal{AtMost: &one}, 1, true},
		"most_missed":  {bench.Goal{AtMost: &one}, 1.01, false},
	} {
		measurement{value: c.value}.record(&c.goal)
		if c.goal.Met != c.met || *c.goal.Value != c.value {
			t.Errorf("%s: got %v of %g, want %v", name, c.goal.Met, c.value, c.met)
		}
	}
}

// TestBoundsAreExplained: the documentation that a missed goal refers to exists.
func TestBoundsAreExplained(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	explained := 0
	for _, row := range goalTable() {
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
		t.Error("no goal says what bounds it")
	}
	r := &bench.Report{Runs: []bench.Run{{Name: "idle", Figures: []bench.Figure{{Name: "CPU of the busiest node, over that of etcd", Value: 50, Unit: "×"}}}}}
	for _, p := range goalsOf(r) {
		if p.Value != nil && (p.Met || !strings.Contains(p.Note, boundIdle[1:])) {
			t.Errorf("50 times etcd: got %+v, want it missed, and why", p)
		}
	}
}

// TestGoalsOf: each goal is matched to the runs and figures that measure it. An unmeasured
// goal never counts as met.
func TestGoalsOf(t *testing.T) {
	t.Parallel()
	empty := goalsOf(new(bench.Report))
	for _, p := range empty {
		if p.Met || p.Value != nil || p.AtLeast == nil && p.AtMost == nil {
			t.Errorf("%s: got %+v of an empty report", p.Name(), p)
		}
	}
	if err := unmeasured(empty); err == nil || !strings.Contains(err.Error(), empty[0].Name()) {
		t.Errorf("nothing measured: got error %v", err)
	}
	subject := func(name string, first, second float64) bench.SubjectReport {
		turns := []bench.Turn{{OpsPerSecond: first, Seconds: 2}, {OpsPerSecond: second, Seconds: 2}}
		return bench.SubjectReport{Name: name, Turns: turns, ServerCPUMicros: 10}
	}
	r := &bench.Report{Machine: bench.Machine{CPUs: 2}, Runs: []bench.Run{{
		Name:     suiteRun("get", 1, manyClients),
		Subjects: []bench.SubjectReport{subject("linearizable", 30000, 40000), subject("plain", 50000, 40000)},
	}}}
	for _, p := range goalsOf(r) {
		if strings.HasPrefix(p.Work, "get, 1 node") {
			if p.Value == nil || *p.Value != 0.8 || !p.Met || p.Spread.Min != 0.6 || !strings.Contains(p.Note, "busy") {
				t.Errorf("got %+v", p)
			}
		} else if p.Value != nil {
			t.Errorf("%s: got %g, measured nowhere", p.Name(), *p.Value)
		}
	}
}

// TestGoalBeside: etcd's figure is in the table beside ours, and nothing is if it was not measured.
func TestGoalBeside(t *testing.T) {
	t.Parallel()
	figures := []bench.Figure{
		{Name: "p99 delay of a change, over that of etcd", Value: 2, Unit: "×"},
		{Name: "p99 delay of a change", Value: 300, Unit: "ms"},
		{Name: "p99 delay of a change, of etcd", Value: 150, Unit: "ms"},
	}
	for count, want := range map[int]string{2: "MISSED", 3: "MISSED 300 ms, etcd 150 ms"} {
		r := &bench.Report{Runs: []bench.Run{{Name: "watch", Figures: figures[:count]}}}
		r.Goals = goalsOf(r)
		var out strings.Builder
		if err := r.WriteTable(&out); err != nil {
			t.Fatal(err)
		}
		_, row, _ := strings.Cut(out.String(), "2.00 × etcd")
		row, _, _ = strings.Cut(row, "\n")
		if got := strings.Join(strings.Fields(row), " "); got != want {
			t.Errorf("%d figures: got %q, want %q", count, got, want)
		}
	}
}

func TestGoalNames(t *testing.T) {
	t.Parallel()
	names := make(map[string]bool)
	for _, p := range goalsOf(new(bench.Report)) {
		if names[p.Name()] {
			t.Errorf("two goals are named %s", p.Name())
		}
		names[p.Name()] = true
	}
}

func TestGoalUnits(t *testing.T) {
	t.Parallel()
	r := &bench.Report{Runs: []bench.Run{{Name: "failover, 3 nodes", Figures: []bench.Figure{
		{Name: "gap", Value: 800, Unit: "ms", Spread: &bench.Spread{Min: 500, Median: 800, Max: 900}, Note: "why"},
	}}}}
	got, ok := ofFigure("failover", "gap")(r)
	want := measurement{value: 0.8, unit: "s", spread: &bench.Spread{Min: 0.5, Median: 0.8, Max: 0.9}, note: "Why"}
	if diff := cmp.Diff(want, got.in("s"), cmp.AllowUnexported(measurement{})); diff != "" || !ok {
		t.Errorf("-want +got\n%s", diff)
	}
	if m := (measurement{value: 3, unit: "%"}).in("s"); m.value != 3 {
		t.Errorf("percent as seconds: got %+v", m)
	}
	for _, source := range []goalSource{ofFigure("failover", "other"), ofFigure("fail", "gap"), ofRatio("failover, 3 nodes", "a", "b")} {
		if m, ok := source(r); ok {
			t.Errorf("got %+v of what was not measured", m)
		}
	}
}
