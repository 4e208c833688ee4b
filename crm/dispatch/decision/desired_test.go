package decision

import (
	"fmt"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// TestDesiredState: the planner here places in a unless a is avoided, then in b, unless
// that is avoided too; then it stays.
func TestDesiredState(t *testing.T) {
	t.Parallel()
	make := func(avoided []model.AvoidedCluster) (plan.Plan, error) {
		for _, cluster := range []string{"a", "b"} {
			if !slices.ContainsFunc(avoided, func(a model.AvoidedCluster) bool { return a.Cluster == cluster }) {
				return planOf(cluster, "u-"+cluster), nil
			}
		}
		p := planOf("b", "u-b")
		p.Stranded = []string{"b"}
		return p, nil
	}
	avoiding := func(clusters ...string) (avoided []model.AvoidedCluster) {
		for _, cluster := range clusters {
			avoided = append(avoided, model.AvoidedCluster{Cluster: cluster, Reason: model.AvoidFailover, Since: before})
		}
		return avoided
	}
	leave := &Eviction{Reason: model.AvoidDrain, Message: "drained"}
	cases := map[string]struct {
		avoided  []model.AvoidedCluster
		asked    map[string]*Eviction
		stuck    []string
		selected string
		recorded []string
		left     []string
		want     []string // stuck
	}{
		"nothing asked": {selected: "a"},
		"to leave, and another one fits": {asked: map[string]*Eviction{"a": leave}, selected: "b",
			recorded: []string{"a"}, left: []string{"a"}},
		"to leave, and nothing fits": {avoided: avoiding("a"), asked: map[string]*Eviction{"b": leave}, selected: "b",
			recorded: []string{"a"}, want: []string{"b"}},
		"to leave where it is not": {asked: map[string]*Eviction{"b": leave}, selected: "a"},
		"to leave where it is avoided already": {avoided: avoiding("a", "b"), asked: map[string]*Eviction{"b": leave}, selected: "b",
			recorded: []string{"a", "b"}},
		"to come back":                     {avoided: avoiding("a"), asked: map[string]*Eviction{"a": nil}, selected: "a"},
		"to come back where it never left": {asked: map[string]*Eviction{"b": nil}, selected: "a"},
		"to come back to one and leave another": {avoided: avoiding("b"), asked: map[string]*Eviction{"a": leave, "b": nil}, selected: "b",
			recorded: []string{"a"}, left: []string{"a"}},
		"stuck, and not asked again": {avoided: avoiding("a"), stuck: []string{"b"}, selected: "b", recorded: []string{"a"}, want: []string{"b"}},
		"stuck, and gone since":      {stuck: []string{"b"}, selected: "a"},
		"stuck, and allowed to stay": {avoided: avoiding("a"), stuck: []string{"b"}, asked: map[string]*Eviction{"b": nil}, selected: "b", recorded: []string{"a"}},
		"stuck, asked again and nothing fits": {avoided: avoiding("a"), stuck: []string{"b"}, asked: map[string]*Eviction{"b": leave}, selected: "b",
			recorded: []string{"a"}, want: []string{"b"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := DesiredBuilder{Evictions: c.asked, CannotLeave: c.stuck, Now: later, MakePlan: make}
			i.Stored.Package = &model.Package{}
			i.Stored.Deployment.AvoidedClusters = c.avoided
			w := i.Build()
			clusters := func(avoided []model.AvoidedCluster) (names []string) {
				for _, a := range avoided {
					names = append(names, a.Cluster)
				}
				return names
			}
			if got := fmt.Sprint(w.Selected()); got != "["+c.selected+"]" {
				t.Errorf("selected: got %s, want %s", got, c.selected)
			}
			if !slices.Equal(clusters(w.Avoided), c.recorded) || !slices.Equal(clusters(w.NewlyAvoided), c.left) || !slices.Equal(w.Stuck, c.want) {
				t.Errorf("got avoided %v, left %v, stuck %v; want %v, %v, %v", clusters(w.Avoided), clusters(w.NewlyAvoided), w.Stuck, c.recorded, c.left, c.want)
			}
			for _, a := range w.NewlyAvoided {
				if a.Reason != model.AvoidDrain || a.Message != "drained" || !a.Since.Equal(later) {
					t.Errorf("got %+v, want what was asked, now", a)
				}
			}
		})
	}
}

func TestDesiredStateWithoutPackage(t *testing.T) {
	t.Parallel()
	w := DesiredBuilder{Stored: Stored{Deployment: model.Deployment{PackageName: "shop"}}}.Build()
	if !w.Unplanned || w.PlanErr == nil || w.PlanErr.Reason != plan.ReasonPackageNotFound {
		t.Errorf("got %+v, want unplanned, PackageNotFound", w)
	}
}
