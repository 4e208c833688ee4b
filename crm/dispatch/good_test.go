package dispatch

import (
	"errors"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/sim"
	"github.com/oprc/oprc-pm/crm/sim/platform"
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

// Fault: A release fails its check while a node of release 0.9 is a member, which would drop a pinned class.
// Expected: The first site goes back either way. The document is restored only if the class is unchanged.
func TestRollbackBesideANodeOf09(t *testing.T) {
	for want, release := range map[string]model.Package{
		"RUNNING Complete 3 of 3 sites":            persistent("img:bad"),
		"DEPLOYING Failed 0 of 3 sites; 3 waiting": persistent("img:bad", "more"),
	} {
		t.Run(want, func(t *testing.T) {
			withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
				leader := w.dispatcher(metrics.NewSet())
				leader.deps.CanPinClass = func() error { return errors.New("n2 runs 0.9") }
				w.start(leader, 1)
				w.runWithObjects(atEdge("edge", failsAtFirstSite()))
				untouched := w.unitIn("b")
				w.throwsIn("a")
				w.putPackage(release)
				d := w.settlesAt(want)
				w.haveOwnObjects("img:1", "a", "b", "c")
				hindered := d.RolloutStatus.Cause == model.CauseRollbackHindered
				if d.PinnedClass() != nil || hindered != (d.PinnedTo() == 0) || w.unitIn("b").GridPod != untouched.GridPod {
					t.Errorf("got %+v, %+v and %+v in b; want no pinned class, a pin or its hindrance, and b untouched", d.Rollout, d.RolloutStatus, w.unitIn("b"))
				}
			})
		})
	}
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
		contains(t, d.RolloutStatus.Waits, "held in a, b: release 0.9 did not store the class of revision 1, so apply the former package")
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
		disabled.Disabled = true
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
