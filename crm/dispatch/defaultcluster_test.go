package dispatch

import (
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/model"
)

// A new deployment without targets goes to the default cluster and stays there, whatever the next
// leader's configuration says. A deployment placed before the default was set stays too, and
// explicit targets win.
func TestDefaultCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		availability := 0.5
		anywhere := func() model.Deployment {
			d := cart()
			d.NFRRequirements.Availability = &availability
			return d
		}
		for _, name := range []string{"a", "b"} {
			w := newWorld(t)
			w.policy.DefaultCluster = name
			stop := w.lead(1)
			w.put(anywhere())
			w.settledIn(name)
			stop()
			w.policy.DefaultCluster = map[string]string{"a": "b", "b": "a"}[name]
			w.lead(2)
			again := anywhere()
			again.EnvTemplates = map[string]string{name: "edge"}
			w.put(again)
			w.settledIn(name)
			w.put(cart(w.policy.DefaultCluster))
			w.settledIn(w.policy.DefaultCluster)
		}
		w := newWorld(t)
		stop := w.lead(1)
		w.put(anywhere())
		w.running()
		was := w.placedOn()
		stop()
		w.policy.DefaultCluster = map[string]string{"a": "b", "b": "a"}[was[0]]
		w.lead(2)
		again := anywhere()
		again.EnvTemplates = map[string]string{was[0]: "edge"}
		w.put(again)
		w.settledIn(was...)
	})
}
