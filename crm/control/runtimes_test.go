package control

import (
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestRuntimeStatesTellWhatCRMsDo: figures reach the runtime states over both protocols, and
// states go with their units.
func TestRuntimeStatesTellWhatCRMsDo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		w.overGRPC("c1")
		want := model.RuntimeMetrics{CPUUsage: 0.5, RequestCount: 12}
		for _, s := range w.sims {
			vitals := s.Vitals()
			vitals.UnitMetrics = &want
			s.SetVitals(vitals)
		}
		w.cfg.Runtimes.MetricsInterval = 0
		w.lead(1)
		w.waitFor(model.ClusterHealthy, w.names...)
		w.deploy("cart", func(d *model.Deployment) { d.TargetEnvs = w.names })
		states := func() (states []model.RuntimeState) {
			if _, err := w.store.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
				states = nil
				return storage.ListRuntimeStates(r, "", func(_ string, document []byte) (bool, error) {
					s, err := model.ParseRuntimeState(document)
					states = append(states, s)
					return true, err
				})
			}); err != nil {
				t.Fatal(err)
			}
			return states
		}
		until(t, "both units have a state with figures", func() bool {
			all := states()
			for _, s := range all {
				if s.Status != string(model.UnitRunning) || s.Health != model.RuntimeHealthy || s.Metrics != want || s.ClassKey != "shop.Cart" {
					return false
				}
			}
			return len(all) == 2
		}, w.history)
		w.apply(storage.DeleteDeployment{Key: "cart"})
		until(t, "the states went with the units", func() bool { return len(states()) == 0 }, w.history)
	})
}
