package plan

import (
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func noAccess(c *Cluster) { c.Capabilities = Capabilities{Platform: true} }

func keepIn(in Input, p Plan, have []model.UnitStatus) Plan {
	return MatchRecorded(p, have, func(name string) Capabilities {
		return in.Clusters[slices.IndexFunc(in.Clusters, func(c Cluster) bool { return c.Name == name })].Capabilities
	})
}

// Fault: The best clusters have no access to Kubernetes.
// Expected: A deployment with secrets is not placed there, and the plan says why.
func TestClustersWithoutAccessAreNotChosenForSecrets(t *testing.T) {
	t.Parallel()
	in := secretInput("db")
	in.Clusters = []Cluster{cluster("a", noAccess, within("dev")), cluster("b"), cluster("c", withAccess, load(90, 100), within("prod"))}
	in.Deployment.TargetEnvs, in.Explain = nil, true
	p := mustMake(t, in)
	selects(t, p, "c")
	says(t, p, "a", "not eligible: without access to Kubernetes, which secrets need; see oprc-pm clusters access a")
	says(t, p, "b", "--as platform")

	_, err := fails(t, unregister(in, "c"), ReasonNoFit)
	contains(t, err.Message, "2 are "+withoutAccess+" (a, b); see oprc-pm clusters access a")
	if !err.NeedsAccess {
		t.Errorf("got %#v, want NeedsAccess", err)
	}
	found := unregister(in, "c")
	found.Clusters[0].AccessUndetected = true
	p = keepIn(found, mustMake(t, found), nil)
	if !slices.Equal(p.Blocked, []string{"a"}) || p.BlockedReason != "" {
		t.Errorf("access is about to be detected: got %v, %q, want a to wait without a complaint", p.Blocked, p.BlockedReason)
	}

	in.Package.Functions[0].Secrets, in.Deployment.TargetEnvs = nil, []string{"dev", "prod"}
	in.Deployment.EnvOverrides = map[string]model.EnvOverride{"prod": {Secrets: []string{"db"}}}
	selectsSet(t, mustMake(t, in), "a", "c")
}

func TestStandInsNeedAccessForSecrets(t *testing.T) {
	t.Parallel()
	for _, backups := range [][]string{nil, {"b", "c"}} {
		in := secretInput()
		in.Clusters = []Cluster{cluster("a", withAccess), cluster("b", noAccess), cluster("c", withAccess, load(90, 100))}
		in.Deployment.TargetEnvs, in.Deployment.Failover = []string{"a"}, &model.Failover{Enabled: true, Backups: backups}
		in.Deployment.EnvOverrides = map[string]model.EnvOverride{"a": {Secrets: []string{"db"}}}
		in = again(in, mustMake(t, in))
		p := mustMake(t, avoid(in, "a"))
		selects(t, p, "c")
		contains(t, mustMake(t, unregister(avoid(in, "a"), "c")).StrandedReason, withoutAccess+" (b)")

		in = again(in, p)
		selects(t, mustMake(t, in), "a")
		in.Clusters = change(in.Clusters, "a", noAccess)
		selects(t, mustMake(t, in), "c") // no failback
	}
}

// Fault: A deployment with objects gets secrets, and stays in or moves to a cluster without access.
// Expected: Its unit stays, and nobody is asked to give up the objects.
func TestNothingIsAtStakeForABlockedUnit(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"a", "b"} {
		in := input(cart("a"), cluster("a", noAccess), cluster("b", noAccess))
		first := mustMake(t, in)
		id := first.Units[0].ID
		have := []model.UnitStatus{{ID: id, Cluster: "a", Phase: model.UnitRunning, Stateful: true, Grid: GridDigestOf(first.Units[0]), UnitCall: model.UnitCall{CRMID: id}}}
		in = again(in, first)
		in.Package.Functions[0].Secrets, in.Deployment.TargetEnvs = []string{"db"}, []string{target}
		p := keepIn(in, mustMake(t, in), have)
		contains(t, p.BlockedReason, "oprc-pm clusters access "+target)
		if len(p.UnitsAtStake) > 0 {
			t.Errorf("to %s: got stakes %v, want none", target, p.UnitsAtStake)
		}
		for _, c := range Compare(p, have) {
			if c.Unit == id && c.Action != ChangeKeep || c.Unit != id && !c.Waits {
				t.Errorf("to %s: got %+v, want the old unit to stay and the new one to wait", target, c)
			}
		}
	}
}

// Fault: A persistent class with secrets names a cluster without access.
// Expected: It does not fall back to memory, which would be final, since it waits for access anyway.
func TestBlockedUnitKeepsItsVolume(t *testing.T) {
	t.Parallel()
	in := secretInput("db")
	in.Deployment.TargetEnvs, in.Clusters = []string{"a"}, []Cluster{cluster("a", noAccess)}
	in.Package.Classes[0].StateSpec = &model.StateSpecification{Persistent: new(true)}
	if p := mustMake(t, in); p.Volume() == nil {
		t.Errorf("got no volume: %s", p.NoVolume)
	}
}
