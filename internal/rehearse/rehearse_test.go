package rehearse

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// shop is a package with a class without state and one with.
func shop(image string) model.Package {
	p := model.Package{
		Name: "shop",
		Classes: []model.Class{
			{Key: "Page", FunctionBindings: []model.FunctionBinding{{Name: "show", FunctionKey: "show", AccessModifier: model.AccessPublic, Stateless: true}}},
			{Key: "Cart", FunctionBindings: []model.FunctionBinding{{Name: "add", FunctionKey: "add", AccessModifier: model.AccessPublic}}},
		},
		Functions: []model.Function{
			{Key: "show", FunctionType: model.FunctionCustom, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}},
			{Key: "add", FunctionType: model.FunctionCustom, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}},
		},
	}
	p.SetDefaults()
	return p
}

func clusters(n int, change func(i int, c *model.Cluster)) []model.Cluster {
	all := make([]model.Cluster, n)
	for i := range all {
		name := fmt.Sprintf("edge-%d", i)
		all[i] = model.Cluster{Name: name, BaseURL: "http://" + name + ".invalid"}
		if change != nil {
			change(i, &all[i])
		}
		all[i].SetDefaults()
	}
	return all
}

func deployment(key, class string, change func(d *model.Deployment)) model.Deployment {
	d := model.Deployment{Key: key, PackageName: "shop", ClassKey: class}
	if change != nil {
		change(&d)
	}
	d.SetDefaults()
	return d
}

// overGRPC makes a cluster one of the platform, whose data grids hold objects in memory.
func overGRPC(_ int, c *model.Cluster) { c.Protocol = model.ProtocolGRPC }

func targets(names ...string) func(*model.Deployment) {
	return func(d *model.Deployment) { d.TargetEnvs = names }
}

func movable(names ...string) func(*model.Deployment) {
	return func(d *model.Deployment) { d.TargetEnvs, d.Failover = names, &model.Failover{Enabled: true} }
}

// outcome is what a test compares of a report.
type outcome struct {
	// Units as "DEPLOYMENT ACTION FROM>CLUSTER", by step.
	Units [][]string
	// Objects, Short and Stuck name deployments; those that were so before end in *.
	Objects, Short, Stuck []string
	Brake                 Brake
	Harm                  bool
}

func outcomeOf(r Report) outcome {
	o := outcome{Harm: r.Harmful, Brake: BrakeOff}
	mark := func(name string, before bool) string {
		if before {
			return name + "*"
		}
		return name
	}
	for _, s := range r.Steps {
		var units []string
		for _, u := range s.Units {
			where := u.Cluster
			if u.From != "" {
				where = u.From + ">" + where
			}
			units = append(units, fmt.Sprintf("%s %s %s", u.Deployment, u.Action, where))
		}
		o.Units = append(o.Units, units)
		for _, lost := range s.LostObjects {
			o.Objects = append(o.Objects, lost.Deployment)
		}
		o.Brake = s.Brake
	}
	for _, d := range r.Shortages {
		o.Short = append(o.Short, mark(d.Deployment, d.Before))
	}
	for _, d := range r.Unfinished {
		o.Stuck = append(o.Stuck, mark(d.Deployment+" "+d.Reason, d.Before))
	}
	return o
}

func TestRun(t *testing.T) {
	t.Parallel()
	changed := Documents{Packages: []model.Package{shop("img:2")}}
	// Another route of a class is another data grid.
	rerouted := shop("img:1")
	rerouted.Classes[1].FunctionBindings = append(rerouted.Classes[1].FunctionBindings,
		model.FunctionBinding{Name: "plus", FunctionKey: "add", AccessModifier: model.AccessPublic})
	one := uint32(1)
	tests := map[string]struct {
		clusters    []model.Cluster
		deployments []model.Deployment
		plan        Plan
		want        outcome
	}{
		"nothing changes": {
			clusters(2, nil), []model.Deployment{deployment("a", "Page", targets("edge-0"))}, Plan{Apply: Documents{Packages: []model.Package{shop("img:1")}}},
			outcome{Units: [][]string{nil}, Brake: BrakeOff},
		},
		"an image changes": {
			clusters(2, nil), []model.Deployment{deployment("a", "Page", targets("edge-0", "edge-1"))}, Plan{Apply: changed},
			outcome{Units: [][]string{{"a replaced edge-0", "a replaced edge-1"}}, Brake: BrakeOff},
		},
		"a deployment comes, another one moves": {
			clusters(2, nil), []model.Deployment{deployment("a", "Page", targets("edge-0"))},
			Plan{Apply: Documents{Deployments: []model.Deployment{deployment("a", "Page", targets("edge-1")), deployment("b", "Page", targets("edge-0"))}}},
			outcome{Units: [][]string{{"a moves edge-0>edge-1", "b starts edge-0"}}, Brake: BrakeOff},
		},
		"a target that does not exist": {
			clusters(1, nil), []model.Deployment{deployment("a", "Page", targets("nowhere"))},
			Plan{Apply: Documents{Deployments: []model.Deployment{deployment("b", "Page", targets("nowhere"))}}},
			outcome{Units: [][]string{nil}, Short: []string{"a*", "b"}, Brake: BrakeOff, Harm: true},
		},
		"a lost cluster": {
			clusters(4, nil), []model.Deployment{
				deployment("moves", "Page", movable("edge-0")), deployment("stays", "Page", targets("edge-0", "edge-1")), deployment("else", "Page", targets("edge-1")),
			},
			Plan{Lose: []string{"edge-0"}},
			outcome{Units: [][]string{{"moves moves edge-0>edge-3", "stays lost edge-0"}}, Short: []string{"stays"}, Brake: BrakeOff, Harm: true},
		},
		"nobody else fits": {
			clusters(3, func(i int, c *model.Cluster) { c.Cordoned = i > 0 }), []model.Deployment{deployment("a", "Page", movable("edge-0"))},
			Plan{Lose: []string{"edge-0"}},
			outcome{Units: [][]string{{"a lost edge-0"}}, Short: []string{"a"}, Brake: BrakeOff, Harm: true},
		},
		"most clusters are lost": {
			clusters(5, nil), []model.Deployment{deployment("a", "Page", movable("edge-0")), deployment("b", "Page", movable("edge-4"))},
			Plan{Lose: []string{"edge-0", "edge-1", "edge-2"}},
			outcome{Units: [][]string{{"a lost edge-0"}}, Short: []string{"a"}, Brake: BrakeOn, Harm: true},
		},
		"a drained cluster": {
			clusters(2, nil), []model.Deployment{deployment("a", "Page", func(d *model.Deployment) {
				d.Placement = &model.Placement{Clusters: &one, Weights: map[string]uint32{"edge-1": 1}}
			})},
			Plan{Drain: []string{"edge-0"}},
			outcome{Units: [][]string{{"a moves edge-0>edge-1"}}, Brake: BrakeOff},
		},
		"a drained cluster that cannot be left": {
			clusters(2, func(i int, c *model.Cluster) { c.Cordoned = i > 0 }), []model.Deployment{deployment("a", "Page", targets("edge-0"))},
			Plan{Drain: []string{"edge-0"}},
			outcome{Units: [][]string{nil}, Stuck: []string{"a Stranded"}, Brake: BrakeOff, Harm: true},
		},
		"a data grid that would end": {
			clusters(1, overGRPC), []model.Deployment{deployment("a", "Cart", targets("edge-0")), deployment("b", "Page", targets("edge-0"))},
			Plan{Apply: Documents{Packages: []model.Package{rerouted}}},
			outcome{Units: [][]string{nil}, Stuck: []string{"a ObjectsAtStake"}, Brake: BrakeOff, Harm: true},
		},
		"objects in a lost cluster": {
			clusters(3, overGRPC), []model.Deployment{
				deployment("one", "Cart", movable("edge-0")), deployment("two", "Cart", movable("edge-0", "edge-1")), deployment("none", "Page", movable("edge-0")),
			},
			Plan{Lose: []string{"edge-0"}},
			outcome{
				Units:   [][]string{{"none moves edge-0>edge-2", "one moves edge-0>edge-2", "two moves edge-0>edge-2"}},
				Objects: []string{"one"}, Stuck: []string{"one ObjectsAtStake", "two ObjectsAtStake"}, Brake: BrakeOff, Harm: true,
			},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state, err := FromDocuments(t.Context(), Documents{Clusters: test.clusters, Packages: []model.Package{shop("img:1")}, Deployments: test.deployments})
			if err != nil {
				t.Fatal(err)
			}
			report, err := Run(t.Context(), state, DefaultConfig(), test.plan)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, outcomeOf(report)); diff != "" {
				t.Errorf("outcome: -want +got\n%s\n%+v", diff, report)
			}
		})
	}
}

// The time that a loss takes is that of the settings: detection, toleration, and the start of
// the unit that stands in.
func TestRunTellsHowLongItTakes(t *testing.T) {
	t.Parallel()
	toleration := model.Duration("20m")
	state, err := FromDocuments(t.Context(), Documents{
		Clusters: clusters(3, nil), Packages: []model.Package{shop("img:1")},
		Deployments: []model.Deployment{deployment("a", "Page", func(d *model.Deployment) {
			d.TargetEnvs, d.Failover = []string{"edge-0"}, &model.Failover{Enabled: true, Toleration: &toleration}
		})},
	})
	if err != nil {
		t.Fatal(err)
	}
	cfg := DefaultConfig()
	cfg.UnitStartupTime = 3 * time.Minute
	report, err := Run(t.Context(), state, cfg, Plan{Lose: []string{"edge-0"}})
	if err != nil {
		t.Fatal(err)
	}
	took := time.Duration(report.Steps[0].Seconds) * time.Second
	if least := 23 * time.Minute; took < least || took > least+2*time.Minute {
		t.Errorf("it took %s, want little more than %s", took, least)
	}
	cfg.StepTimeout = 10 * time.Minute
	if report, err = Run(t.Context(), state, cfg, Plan{Lose: []string{"edge-0"}}); err != nil || report.Steps[0].Settled || !report.Harmful {
		t.Errorf("ten minutes ahead: got %+v and error %v, want that it goes on", report, err)
	}
}

// A cluster that is down when the state is taken stays down.
func TestRunKeepsTheHealthOfClusters(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	down := at.Add(-time.Hour)
	r := Records{
		At: at, Clusters: clusters(3, nil), Packages: []model.Package{shop("img:1")},
		Health: []model.ClusterHealth{
			{ClusterName: "edge-0", Status: model.ClusterHealthy, LastSeen: at},
			{ClusterName: "edge-1", Status: model.ClusterUnhealthy, Reason: "ProbeFailed", LastSeen: down, Since: &down},
			{ClusterName: "edge-2", Status: model.ClusterDegraded, Reason: "ReportedDegraded", LastSeen: at, Since: &down},
		},
	}
	state, err := FromRecords(r)
	if err != nil {
		t.Fatal(err)
	}
	two := uint32(3)
	report, err := Run(t.Context(), state, DefaultConfig(), Plan{Apply: Documents{Deployments: []model.Deployment{
		deployment("a", "Page", func(d *model.Deployment) { d.Placement = &model.Placement{Clusters: &two} }),
	}}})
	if err != nil {
		t.Fatal(err)
	}
	want := outcome{Units: [][]string{{"a starts edge-0", "a starts edge-2"}}, Short: []string{"a"}, Brake: BrakeOff, Harm: true}
	if diff := cmp.Diff(want, outcomeOf(report)); diff != "" {
		t.Errorf("outcome: -want +got\n%s", diff)
	}
}

func TestRunRefuses(t *testing.T) {
	t.Parallel()
	state, err := FromDocuments(t.Context(), Documents{
		Clusters: clusters(1, nil), Packages: []model.Package{shop("img:1")}, Deployments: []model.Deployment{deployment("a", "Page", targets("edge-0"))},
	})
	if err != nil {
		t.Fatal(err)
	}
	without := shop("img:1")
	without.Classes = without.Classes[1:]
	for name, test := range map[string]struct {
		plan Plan
		code model.Code
	}{
		"a cluster that does not exist":    {Plan{Lose: []string{"edge-9"}}, model.CodeInvalid},
		"a deployed class that vanishes":   {Plan{Apply: Documents{Packages: []model.Package{without}}}, model.CodeConflict},
		"a deployment without its package": {Plan{Apply: Documents{Deployments: []model.Deployment{{Key: "x", PackageName: "no"}}}}, model.CodeNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Run(t.Context(), state, DefaultConfig(), test.plan); model.CodeOf(err) != test.code {
				t.Errorf("got error %v, want one with code %s", err, test.code)
			}
		})
	}
}

func TestRunEndsWithItsContext(t *testing.T) {
	t.Parallel()
	state, err := FromDocuments(t.Context(), Documents{Clusters: clusters(3, nil), Packages: []model.Package{shop("img:1")}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cfg := DefaultConfig()
	cfg.OnProgress = func(string, time.Duration) { cancel() }
	if _, err := Run(ctx, state, cfg, Plan{Lose: []string{"edge-0"}}); !errors.Is(err, context.Canceled) {
		t.Errorf("got error %v, want %v", err, context.Canceled)
	}
}

func TestObjectsOnAVolume(t *testing.T) {
	t.Parallel()
	before, after := shop("img:1"), shop("img:1")
	before.Classes[1].StateSpec = &model.StateSpecification{Persistent: new(true), ConsistencyModel: model.ConsistencyNone}
	after.Classes[1].StateSpec, after.Classes[1].FunctionBindings[0].Name = before.Classes[1].StateSpec, "plus"
	state, err := FromDocuments(t.Context(), Documents{
		Clusters: clusters(3, func(_ int, c *model.Cluster) {
			c.Protocol, c.Kubernetes = model.ProtocolGRPC, &model.ClusterKubernetes{}
		}),
		Packages: []model.Package{before}, Deployments: []model.Deployment{deployment("a", "Cart", movable("edge-0"))},
	})
	if err != nil {
		t.Fatal(err)
	}
	report, err := Run(t.Context(), state, DefaultConfig(), Plan{Apply: Documents{Packages: []model.Package{after}}, Lose: []string{"edge-0"}})
	if err != nil {
		t.Fatal(err)
	}
	want := outcome{Units: [][]string{{"a replaced edge-0"}, {"a lost edge-0"}}, Objects: []string{"a"}, Short: []string{"a"}, Stuck: []string{"a ObjectsAtStake"}, Brake: BrakeOff, Harm: true}
	if diff := cmp.Diff(want, outcomeOf(report)); diff != "" || !strings.Contains(report.Steps[1].LostObjects[0].Reason, "return with the cluster") {
		t.Errorf("outcome: -want +got\n%s\n%+v", diff, report)
	}
}

// The wait for a window does not count toward Ahead, and a frozen cluster is not waited for.
func TestRunFollowsWindows(t *testing.T) {
	t.Parallel()
	opens := time.Now().UTC().Add(5 * time.Hour)
	windows := []string{opens.Format("15:04-") + opens.Add(time.Hour).Format("15:04 UTC"), model.WindowNever}
	state, err := FromDocuments(t.Context(), Documents{
		Clusters: clusters(2, func(i int, c *model.Cluster) { c.Window = windows[i] }), Packages: []model.Package{shop("img:1")},
		Deployments: []model.Deployment{deployment("a", "Page", targets("edge-0", "edge-1"))},
	})
	if err != nil {
		t.Fatal(err)
	}
	report, err := Run(t.Context(), state, DefaultConfig(), Plan{Apply: Documents{Packages: []model.Package{shop("img:2")}}})
	if err != nil {
		t.Fatal(err)
	}
	step := report.Steps[0]
	if hours := step.Seconds / 3600; hours < 4.8 || hours > 5.1 || !step.Settled || report.Harmful || len(step.Units) != 1 || step.Units[0].Cluster != "edge-0" {
		t.Errorf("got %+v, want a change of edge-0 after five hours", report)
	}
}
