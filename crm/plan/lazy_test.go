package plan

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// makeNarrow is MakeLazy over the clusters of an input. It reports whether all were needed.
func makeNarrow(in Input) (p Plan, all bool, err error) {
	p, err = MakeLazy(in,
		func(names []string) []Cluster {
			return slices.DeleteFunc(slices.Clone(in.Clusters), func(c Cluster) bool { return !slices.Contains(names, c.Name) })
		},
		func() []Cluster {
			all = true
			return in.Clusters
		})
	return p, all, err
}

// varied is a random input that may also have a volume, secrets, a default cluster, and an
// environment with the name of a cluster.
func (r random) varied() Input {
	in := r.input()
	in.ShardType = one(r, "", ReplicatingShardType)
	if r.chance(30) {
		in.DefaultCluster = one(r, in.Clusters...).Name
	}
	if r.chance(20) {
		in.Package.Classes[0].StateSpec = &model.StateSpecification{Persistent: new(true)}
	}
	if r.chance(20) {
		in.Package.Functions[0].Secrets = []string{"token"}
	}
	if r.chance(20) {
		in.Deployment.AvailableEnvs = []string{one(r, in.Clusters...).Name, one(r, in.Clusters...).Name}
	}
	for i := range in.Clusters {
		c := &in.Clusters[i]
		c.Capabilities, c.AccessUndetected = Capabilities{Platform: r.chance(90), InPlace: r.chance(80)}, r.chance(10)
		if r.chance(20) {
			c.Environments = append(c.Environments, one(r, in.Clusters...).Name)
		}
	}
	return in
}

// disturb changes a cluster or the deployment, as happens between two plans.
func (r random) disturb(in Input) Input {
	in.Clusters = slices.Clone(in.Clusters)
	c, d := &in.Clusters[r.IntN(len(in.Clusters))], &in.Deployment
	switch r.IntN(9) {
	case 0:
		r.health(c)
	case 1:
		c.Cordoned, c.Draining = r.chance(30), r.chance(50)
	case 2:
		d.AvoidedClusters = []model.AvoidedCluster{{Cluster: c.Name, Reason: model.AvoidFailover}}
	case 3:
		d.AvoidedClusters = nil
	case 4:
		d.TargetEnvs = r.some([]string{c.Name, "c00", "eu"}, 2)
	case 5:
		d.AvailableEnvs = r.some([]string{c.Name, "c00", "eu"}, 2)
	case 6:
		if len(in.Clusters) > 1 {
			return unregister(in, c.Name)
		}
	}
	return in
}

func TestNarrowPlanIsThePlanOverAllClusters(t *testing.T) {
	t.Parallel()
	const steps = 5
	narrow := 0
	forCases(t, func(t *testing.T, r random) {
		in := r.varied()
		for step := range steps {
			in.Explain = r.chance(5)
			want, wantErr := Make(in)
			got, all, err := makeNarrow(in)
			if !reflect.DeepEqual(got, want) || fmt.Sprintf("%#v", err) != fmt.Sprintf("%#v", wantErr) {
				t.Errorf("plan %d: got error %v, want %v (-got +want):\n%s", step, err, wantErr, cmp.Diff(got, want))
			}
			if !all {
				narrow++
			}
			if wantErr == nil {
				in = again(in, want)
			}
			in = r.disturb(in)
		}
	})
	if narrow < cases*steps/5 {
		t.Errorf("only %d of %d plans were made without all clusters", narrow, cases*steps)
	}
}

func TestOnlyAChoiceNeedsAllClusters(t *testing.T) {
	t.Parallel()
	with := func(targets ...string) Input {
		d := cart()
		d.TargetEnvs, d.Failover = targets, &model.Failover{Enabled: true}
		return input(d, cluster("a", within("eu")), cluster("b", within("eu")), cluster("c"), cluster("d"))
	}
	placed := func(in Input) Input { return again(in, mustMake(t, in)) }
	cordoned := with("a", "b")
	cordoned.Clusters[0].Cordoned, cordoned.Deployment.Failover = true, nil
	avoided := placed(with("a", "b"))
	avoided.Deployment.AvoidedClusters = []model.AvoidedCluster{{Cluster: "a", Reason: model.AvoidFailover}}
	for name, c := range map[string]struct {
		in   Input
		want bool
	}{
		"named targets":              {with("a", "b"), false},
		"named targets, placed":      {placed(with("a", "b")), false},
		"a cordoned target":          {cordoned, false},
		"a stand-in is needed":       {avoided, true},
		"a stand-in has its place":   {placed(avoided), false},
		"an environment":             {with("eu"), true},
		"an environment, placed":     {placed(with("eu")), false},
		"no targets":                 {with(), true},
		"no targets, placed":         {placed(with()), false},
		"a target that nobody knows": {with("a", "nowhere"), true},
	} {
		if _, got, err := makeNarrow(c.in); err != nil || got != c.want {
			t.Errorf("%s: got all clusters %v, error %v; want %v", name, got, err, c.want)
		}
	}
}

// TestPlanDoesNotHoldTheClusters: the dispatcher keeps a plan for each deployment on its way, and
// reuses the list of clusters.
//
// Fault: A plan points into its input.
// Expected: The list of clusters is collected while the plan is still in use.
func TestPlanDoesNotHoldTheClusters(t *testing.T) {
	t.Parallel()
	var (
		plans []Plan
		lists []weak.Pointer[Cluster]
	)
	for seed := range uint64(300) {
		in := seeded(seed).varied()
		p, _ := planned(t, in)
		plans, lists = append(plans, p), append(lists, weak.Make(&in.Clusters[0]))
	}
	runtime.GC()
	for seed, list := range lists {
		if list.Value() != nil {
			t.Fatalf("the plan of seed %d holds all clusters", seed)
		}
	}
	runtime.KeepAlive(plans)
}
