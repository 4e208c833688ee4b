package plan

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// Fault: An update changes the image, the class and the overrides, or can't be planned.
// Expected: The earlier revision gives the units that it gave before, ids included.
func TestMakeAgainGivesTheSameUnits(t *testing.T) {
	t.Parallel()
	clusters := append(named("a", "b"), cluster("c", within("edge")))
	some := func(names []string) []Cluster {
		return slices.DeleteFunc(slices.Clone(clusters), func(c Cluster) bool { return !slices.Contains(names, c.Name) })
	}
	for name, placement := range map[string]*model.Placement{"targets": nil, "everywhere": {Everywhere: true}} {
		in := input(cart("a", "edge"), clusters...)
		in.Deployment.Placement, in.Deployment.EnvOverrides = placement, map[string]model.EnvOverride{"edge": {Config: map[string]string{"X": "y"}}}
		first := mustMake(t, in)
		good := model.Revision{Deployment: in.Deployment, Class: &first.ClassSpec}
		good.Deployment.Functions = first.Functions
		in.Deployment.PlacedOn, in.Deployment.SiteSelection = first.Placed, first.SiteSelection
		in.RecordedUnits = []model.UnitStatus{{Cluster: "a"}, {Cluster: "c"}}
		in.Package, in.Deployment.EnvOverrides = shop("img:2"), nil
		in.Package.Classes[0].FunctionBindings[0].Name = "renamed"
		for _, update := range []*Plan{new(mustMake(t, in)), nil} {
			again, err := MakeForRevision(in, good, update, some)
			if diff := cmp.Diff(first.Units, again.Units); diff != "" || err != nil || again.Template != first.Template {
				t.Errorf("%s, with an update %t: %v (-want +got):\n%s", name, update != nil, err, diff)
			}
		}
	}
}

// Fault: A cluster is removed between the two plans.
// Expected: There is no second plan, so no caller meets a cluster that only one of them has.
func TestMakeAgainNeedsTheSameClusters(t *testing.T) {
	t.Parallel()
	in := input(cart("a", "b"), named("a", "b")...)
	update := mustMake(t, in)
	good := model.Revision{Deployment: in.Deployment, Class: &update.ClassSpec}
	if again, err := MakeForRevision(in, good, &update, func([]string) []Cluster { return named("a") }); err == nil {
		t.Errorf("got %d units, want an error", len(again.Units))
	}
}

func TestAVolumeIsNotPlannedAgainInSeveralClusters(t *testing.T) {
	t.Parallel()
	in := input(cart("a", "b"), named("a", "b")...)
	update := mustMake(t, in)
	in.Deployment.VolumeClaim = "claim"
	good := model.Revision{Deployment: cart("a"), Class: &model.Class{StateSpec: &model.StateSpecification{Persistent: new(true)}}}
	if again, err := MakeForRevision(in, good, &update, func([]string) []Cluster { return in.Clusters }); err == nil {
		t.Errorf("got %d units, want none: they would start empty beside the volume", len(again.Units))
	}
}
