package dispatch

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestLeaderChangeAtEveryStepOnThePlatform is TestLeaderChangeAtEveryStep for units that hold
// objects: whenever the leader dies, none is lost.
func TestLeaderChangeAtEveryStepOnThePlatform(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(w *world){
		"another image":          func(w *world) { w.putPackage(twoRoutes("img:2")) },
		"a move":                 func(w *world) { w.put(cart("b")) },
		"a move and another one": func(w *world) { w.putPackage(twoRoutes("img:2")); w.put(cart("b")) },
		"one cluster more":       func(w *world) { w.put(cart("a", "b")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for step := 1; ; step++ {
				blown := false
				t.Run(fmt.Sprintf("crash after step %d", step), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { blown = crashOnPlatform(t, change, step) })
				})
				if !blown || t.Failed() {
					break // the change has no more steps
				}
			}
		})
	}
}

// crashOnPlatform changes cart, whose unit in a holds objects, and has the leader crash after a
// step. It tells whether the change had that many.
func crashOnPlatform(t *testing.T, change func(*world), step int) (blown bool) {
	var p *sim.Platform
	w := newWorld(t, onPlatform(&p, true))
	w.putPackage(twoRoutes("img:1"))
	f := &fuse{}
	w.leadAlways(f)
	w.put(cart("a"))
	w.running()
	w.fill("a", 20)
	f.set(step)
	change(w)
	until(t, "the change is carried out", func() bool {
		s, _ := w.situation("cart")
		d := s.Deployment
		for _, unit := range s.Units {
			if unit.Phase != model.UnitRunning || unit.Runs != "" {
				return false
			}
		}
		return d.ObservedGeneration == d.Generation && d.Condition == model.DeploymentRunning && d.RolloutStatus.Phase == model.RolloutComplete &&
			len(s.Units) == len(d.Status.SelectedEnvs) && s.Revision != nil && s.Revision.Revision == d.Revision && w.follows(s)
	})
	if got := p.Lost(cartClass); got != (sim.Losses{}) {
		t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
	}
	w.holds(w.deployment().PlacedOn[0].Cluster, 20)
	return f.blown.Load()
}

// follows tells whether cart's units run what its package says.
func (w *world) follows(s decision.Stored) bool {
	image := *s.Package.Functions[0].ProvisionConfig.ContainerImage
	for _, unit := range s.Units {
		answer, err := w.sims[unit.Cluster].Gateway().Invoke(cartClass, "o1", "add")
		if err != nil || answer.Image != image {
			return false
		}
	}
	return true
}
