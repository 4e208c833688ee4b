package bench

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCompare(t *testing.T) {
	t.Parallel()
	a := reportOf(map[string][]float64{"linearizable": {30000, 40000}, "plain": {50000, 60000}, "stale": {1, 2}})
	b := reportOf(map[string][]float64{"linearizable": {60000, 80000}, "plain": {55000, 56000}})
	got, err := Compare(a, b)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Rows) != 2 || !got.SameMachine {
		t.Fatalf("got %+v", got)
	}
	row := got.Rows[0]
	if row.Subject != "linearizable" || row.Ops != 2 || !row.Clear || row.P50 >= 1 || row.ServerCPU != 1 {
		t.Errorf("got %+v, want a clear 2", row)
	}
	if got.Rows[1].Clear {
		t.Errorf("got %+v, want within the noise", got.Rows[1])
	}
	if diff := cmp.Diff([]string{"get, 1 node, 64 clients: stale"}, got.OnlyA); diff != "" {
		t.Errorf("only in A: -want +got\n%s", diff)
	}
	reverse, err := Compare(b, a)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(got.OnlyA, reverse.OnlyB); diff != "" {
		t.Errorf("only in B: -want +got\n%s", diff)
	}
	var out bytes.Buffer
	if err := got.WriteTable(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"2.00", "clear", "within the noise", "only in A: get, 1 node, 64 clients: stale"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwithout %q", out.String(), want)
		}
	}
}

func TestCompareRefuses(t *testing.T) {
	t.Parallel()
	a := reportOf(map[string][]float64{"linearizable": {1, 2}})
	b := reportOf(map[string][]float64{"stale": {1, 2}})
	if _, err := Compare(a, b); err == nil {
		t.Error("nothing in common: got no error")
	}
}

// TestCompareFigures: figures and goals are compared like operations.
func TestCompareFigures(t *testing.T) {
	t.Parallel()
	of := func(gap Spread, lost float64, met bool) *Report {
		value := gap.Median
		most := 1.0
		return &Report{
			Runs: []Run{{Name: "failover, 3 nodes", Figures: []Figure{
				{Name: "gap", Value: gap.Median, Unit: "s", Spread: &gap}, {Name: "lost", Value: lost, Unit: "writes"},
			}}},
			Goals: []Goal{
				{Work: "leader killed", Part: "gap", AtMost: &most, Unit: "s", Value: &value, Met: met},
				{Work: "idle", AtMost: &most},
			},
		}
	}
	a, b := of(Spread{1.5, 2, 3}, 0, false), of(Spread{0.5, 0.8, 0.9}, 0, true)
	b.Runs[0].Figures = append(b.Runs[0].Figures, Figure{Name: "new"})
	got, err := Compare(a, b)
	if err != nil {
		t.Fatal(err)
	}
	want := &Comparison{
		SameMachine: true,
		Figures: []FigureComparison{
			{Run: "failover, 3 nodes", Figure: "gap", Unit: "s", A: Spread{1.5, 2, 3}, B: Spread{0.5, 0.8, 0.9}, Ratio: 0.4, Clear: true},
			{Run: "failover, 3 nodes", Figure: "lost", Unit: "writes"},
		},
		Goals: []GoalComparison{{
			Name: "leader killed: gap", Unit: "s", A: a.Goals[0].Value, B: b.Goals[0].Value, MetB: true, Wanted: "≤ 1 s",
		}},
		OnlyB: []string{"failover, 3 nodes: new"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	var out bytes.Buffer
	if err := got.WriteTable(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"2.00 s (1.50–3.00)", "0.40", "clear", "now met", "only in B: failover, 3 nodes: new"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwithout %q", out.String(), want)
		}
	}
}
