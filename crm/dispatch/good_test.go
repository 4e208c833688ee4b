package dispatch

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// failsAtFirstSite checks each site in turn, and rolls back.
func failsAtFirstSite() *model.Rollout {
	return &model.Rollout{Wave: new(model.Share("1")), Check: &model.RolloutCheck{Method: "add"}, OnFailure: model.OnFailureRollback}
}

// throwsIn makes the methods of image img:bad fail in a cluster.
func (w *world) throwsIn(cluster string) {
	w.sims[cluster].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:bad", MethodsThrow: "no"}}})
}

func (w *world) loseUnit(cluster string) {
	w.t.Helper()
	w.must(w.sims[cluster].DeleteObject("classruntimes", platform.ResourceName(w.onlyUnitIn(cluster))))
}

// Fault: The good revision is of release 0.9, and no known class reproduces it. The release after it fails, and a
// site loses its unit.
// Expected: No cluster gets a guess. The status asks for the former package, which mends all.
func TestAnUnknownClassIsNeverGuessed(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		stop := w.lead(1)
		w.runWithObjects(atEdge("edge", failsAtFirstSite()))
		stop()
		good := w.revisions()[0]
		good.Class = nil
		w.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Revision: &good})
		w.throwsIn("a")
		w.putPackage(persistent("img:bad", "more"))
		w.lead(2)
		w.pass(5 * time.Minute)
		w.loseUnit("b")
		d := w.settlesAt("DEPLOYING Failed 0 of 3 sites; 1 failing, 1 held, 1 waiting")
		contains(t, d.RolloutStatus.Waits, "held in a, b: the class of revision 1 was not stored, so apply the former package")
		w.haveOwnObjects("img:1", "c")
		w.putPackage(persistent("img:1"))
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "a", "b", "c")
	})
}

// Fault: A site loses its unit while the update can't be planned.
// Expected: It gets the good revision with its objects, unless the package is disabled.
func TestRepairWithoutAPlan(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", nil))
		disabled := persistent("img:1")
		disabled.Disabled = new(true)
		w.putPackage(disabled)
		w.loseUnit("b")
		if w.pass(5 * time.Minute); len(w.unitsIn("b")) > 0 {
			t.Errorf("got units %v of a disabled package", w.unitsIn("b"))
		}
		w.vanish()
		w.pass(5 * time.Minute)
		w.haveOwnObjects("img:1", "a", "b", "c")
	})
}

// Fault: A change concerns only a site that is no canary. Then that site leaves.
// Expected: The canary is not said to have passed, and the revision still needs its approval.
func TestAnUnchangedCanaryProvesNothing(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		d := atEdge("edge", &model.Rollout{Canary: &[]string{"a"}})
		w.runWithObjects(d)
		d.EnvOverrides = map[string]model.EnvOverride{"b": {Config: map[string]string{"X": "y"}}}
		w.put(d)
		contains(t, w.settlesAt("DEPLOYING Paused 2 of 3 sites; 1 waiting").RolloutStatus.Message, "it changes nothing in a")
		w.label("closed", "b")
		if got := w.settlesAt("DEPLOYING Paused 2 of 2 sites").RolloutStatus; got.Reason != model.RolloutNoCanary || w.revisions()[1].GoodSince != nil {
			t.Errorf("got %+v, want NoCanary, and a revision that is not good", got)
		}
	})
}

// Fault: One site of a complete rollout is down, and the placement gets a further site.
// Expected: The change is complete, and is not rolled back for a failure that it did not cause.
func TestAFailingSiteFailsNoNewSelection(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		d := atEdge("edge", failsAtFirstSite())
		d.TargetEnvs = []string{"a", "b"}
		w.put(d)
		w.settlesAt("RUNNING Complete 2 of 2 sites")
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:1", WaitingReason: "ImagePullBackOff"}}})
		w.loseUnit("a")
		w.pass(5 * time.Minute)
		d.TargetEnvs = nil
		w.put(d)
		w.pass(20 * time.Minute)
		if got := w.deployment(); got.RolloutStatus.Phase != model.RolloutComplete || got.PinnedTo() != 0 || got.Sites().Running != 2 {
			t.Errorf("got %+v and %s, want a complete rollout that runs in b and c", got.RolloutStatus, got.Sites())
		}
	})
}

// Fault: A revision leaves two clusters unchanged, so their units keep an older number. Then a target is added,
// which changes all units.
// Expected: They wait for their waves, and don't catch up past the soak.
func TestAnotherPlacementIsNoCatchUp(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		d := cart("a", "b", "c")
		w.put(d)
		w.pass(time.Minute)
		d.EnvOverrides = map[string]model.EnvOverride{"a": {Config: map[string]string{"X": "y"}}}
		w.put(d)
		w.pass(time.Minute)
		before := w.onlyUnitIn("b") + w.onlyUnitIn("c")
		d.TargetEnvs, d.Rollout = append(d.TargetEnvs, "d"), &model.Rollout{Soak: length("1h"), MaxUnavailable: new(model.Share("2"))}
		w.put(d)
		w.pass(10 * time.Minute)
		if got := w.onlyUnitIn("b") + w.onlyUnitIn("c"); got != before || len(w.unitsIn("d")) != 1 {
			t.Errorf("got units %s during the first soak and %v in d, want still %s and one", got, w.unitsIn("d"), before)
		}
	}, withClusters("c", "d"))
}
