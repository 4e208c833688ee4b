package dispatch

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// keeping is package shop with a class whose objects have a state.
func keeping(image string) model.Package {
	p := shop(image)
	p.Classes[0].StateSpec = &model.StateSpecification{Persistent: new(false)}
	p.SetDefaults()
	return p
}

// allow lets what is planned for cart now lose objects, as the API does.
func (w *world) allow() {
	w.t.Helper()
	s, _ := w.situation("cart")
	in := w.leader().PlanInput(s.Deployment, *s.Package)
	in.RecordedUnits = s.Units
	made, err := plan.Make(in)
	if err != nil {
		w.t.Fatal(err)
	}
	made = plan.MatchRecorded(made, s.Units, w.leader().newRun(w.t.Context(), 0).capabilitiesOf)
	d := s.Deployment
	d.AllowLoss(made.LossPermission(d.Generation))
	w.put(d)
}

// atStake waits until a change of cart waits for objects, and returns what it says.
func (w *world) atStake() (message string) {
	w.t.Helper()
	until(w.t, "the change waits for objects", func() bool {
		d := w.deployment()
		for _, c := range d.Conditions {
			if c.Type == model.ConditionProgressing && c.Reason == model.ReasonObjectsAtStake && d.ObservedGeneration == d.Generation {
				message = c.Message
				return true
			}
		}
		return false
	})
	return message
}

// TestNoDataGridEndsUnasked: on the platform, whatever would end the data grid of a unit
// that runs waits, says what is at stake, and is done when somebody allows it: then the
// old unit goes before the new one comes, since two data grids confuse the gateways.
//
// Fault: A change would end a data grid.
// Expected: It waits, and says what is at stake and how it goes on.
func TestNoDataGridEndsUnasked(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*world)
		says   string
		want   func(a, b string) []string // what has happened in cluster a once it was allowed
	}{
		"image of the package": {
			change: func(w *world) { w.putPackage(keeping("img:2")) },
			want:   func(old, now string) []string { return []string{"created " + old, "deleted " + old, "created " + now} },
		},
		"settings of the deployment": {
			change: func(w *world) {
				d := cart("a")
				d.EnvTemplates = map[string]string{"a": "edge"}
				w.put(d)
			},
			want: func(old, now string) []string { return []string{"created " + old, "deleted " + old, "created " + now} },
		},
		"a dropped target": {
			change: func(w *world) { w.put(cart("b")) },
			want:   func(old, _ string) []string { return []string{"created " + old, "deleted " + old} },
		},
		"a drained cluster": {
			change: func(w *world) { w.leader().Evict("cart", "a", model.AvoidDrain, "because") },
			want:   func(old, _ string) []string { return []string{"created " + old, "deleted " + old} },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, overGRPC)
				w.putPackage(keeping("img:1"))
				w.lead(1)
				w.put(cart("a"))
				w.running()
				old := w.onlyUnitIn("a")

				c.change(w)
				message := w.atStake()
				if want := "the change waits: it would lose the objects of shop.Cart in a"; message != want {
					t.Errorf("got %q, want %q", message, want)
				}
				if got, want := w.effects("a"), []string{"created " + old}; !slices.Equal(got, want) {
					t.Errorf("cluster a: got %v, want only %v before anybody allowed more", got, want)
				}
				if got := count(w.events("cart"), model.ReasonObjectsAtStake); got != 1 {
					t.Errorf("events: got %d that say so, want one: %v", got, w.events("cart"))
				}

				w.allow()
				until(t, "the old unit is gone and the new one runs", func() bool {
					s, _ := w.situation("cart")
					d := s.Deployment
					return d.ObservedGeneration == d.Generation && d.Condition == model.DeploymentRunning && len(s.Units) == 1 && s.Units[0].ID != old
				})
				now := ""
				if ids := w.unitsIn("a"); len(ids) > 0 {
					now = ids[0]
				}
				if got, want := w.effects("a"), c.want(old, now); !slices.Equal(got, want) {
					t.Errorf("cluster a: got %v, want %v", got, want)
				}
				if !slices.Contains(w.events("cart"), "DataGridEnds") {
					t.Errorf("events: got %v, want DataGridEnds", w.events("cart"))
				}
				w.converged()
			})
		})
	}
}

// TestWhatWasAllowedHoldsForThatPlan: permission to lose objects covers one plan, so the next
// change waits again.
func TestWhatWasAllowedHoldsForThatPlan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, overGRPC)
		w.putPackage(keeping("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		first := w.onlyUnitIn("a")
		w.putPackage(keeping("img:2"))
		w.atStake()
		w.allow()
		until(t, "another unit runs", func() bool {
			s, _ := w.situation("cart")
			return len(s.Units) == 1 && s.Units[0].ID != first && s.Units[0].Phase == model.UnitRunning
		})
		second := w.onlyUnitIn("a")
		w.putPackage(keeping("img:3"))
		w.atStake()
		if got := w.onlyUnitIn("a"); got != second {
			t.Errorf("cluster a: got unit %s, want still %s", got, second)
		}
		// Back to what runs: nothing is at stake any more.
		w.putPackage(keeping("img:2"))
		w.running()
		if got := w.onlyUnitIn("a"); got != second {
			t.Errorf("cluster a: got unit %s, want still %s", got, second)
		}
	})
}

// TestOwnContractIsChangedAndAnnounced: a CRM that speaks HTTP replaces a unit by another
// one, and an event says that its data grid ends.
func TestOwnContractIsChangedAndAnnounced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.putPackage(keeping("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		old := w.onlyUnitIn("a")
		w.putPackage(keeping("img:2"))
		until(t, "another unit alone", func() bool { ids := w.unitsIn("a"); return len(ids) == 1 && ids[0] != old })
		until(t, "it is announced", func() bool { return slices.Contains(w.events("cart"), "DataGridEnds") })
		w.madeBeforeBroken(t, "a", "a")
	})
}

// TestDeletionAsksNobody: deleting a deployment needs no permission to lose its objects.
func TestDeletionAsksNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, overGRPC)
		w.putPackage(keeping("img:1"))
		w.lead(1)
		w.put(cart("a", "b"))
		w.running()
		w.apply(storage.DeleteDeployment{Key: "cart"})
		w.gone()
		w.converged()
	})
}
