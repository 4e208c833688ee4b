package control

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: All sites of a fleet go offline each night for 30 days, after a release was rolled back at one of them.
// Expected: The rollback is still in that site's timeline, and the number of stored events is bounded.
//
// make faults runs it with 1,000 sites, by OPRC_TEST_FULL_SCALE.
func TestNightsDoNotCrowdOutARollback(t *testing.T) {
	t.Parallel()
	const nights, failing = 30, "c7"
	sites := 130
	if os.Getenv("OPRC_TEST_FULL_SCALE") != "" {
		sites = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, sites)
		w.withoutRetries(w.names...)
		w.lookRarely()
		w.lead(1)
		release := func(image string) {
			w.deploy("till", func(d *model.Deployment) {
				d.Placement = &model.Placement{Everywhere: true}
				d.Functions = []model.FunctionDeploymentSpec{{FunctionKey: "Cart.add", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}}
				d.Rollout = &model.Rollout{Canary: &[]string{failing}, OnFailure: model.OnFailureRollback}
			})
			<-time.After(12 * time.Hour)
		}
		<-time.After(12 * time.Hour) // all sites connect
		release("img:1")
		w.sims[failing].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:2", Condition: "DOWN"}}})
		release("img:2")
		for range nights {
			for _, change := range []func(...string){w.refuse, w.answer} {
				change(w.names...)
				<-time.After(12 * time.Hour)
				w.takeWritten() // frees them
			}
		}

		timeline, stored := w.countEvents(failing), w.countEvents("")
		t.Logf("%d sites: stored %v; in the timeline of %s: %v", sites, stored, failing, timeline)
		if timeline["RolledBack"] != 1 || timeline[health.EventUnhealthy] == 0 || timeline[health.EventRecovered] == 0 {
			t.Errorf("got the timeline %v, want the rollback and the last nights", timeline)
		}
		total := 0
		for _, count := range stored {
			total += count
		}
		// A night causes events of three reasons: Degraded, Unhealthy and Recovered. Each site has also connected once.
		if least, most := storage.MaxEvents+1, storage.MaxEvents+3*storage.MaxOlderEvents+sites+100; total < least || total > most {
			t.Errorf("got %d stored events, want %d to %d", total, least, most)
		}
	})
}

// lookRarely slows all periodic work, so that a month passes quickly. An outage still shows within a night.
func (w *world) lookRarely() {
	w.cfg = DefaultConfig()
	h, d := &w.cfg.Health, &w.cfg.Dispatch
	h.Interval, h.OpenTimeout, h.RetryTimeout, h.MaxOpenInterval = time.Hour, 3*time.Hour, 3*time.Hour, 3*time.Hour
	h.RecordDelay, d.MinStatusWriteInterval, d.ProgressDeadline = time.Hour, time.Hour, 6*time.Hour // fewer decisions about all sites
	const rarely = 10 * 24 * time.Hour
	d.ResyncInterval, d.ReplanInterval, d.SettledPollInterval, d.WatchedPollInterval = rarely, rarely, rarely, rarely
	w.cfg.Drift.Interval, w.cfg.Runtimes.Interval, w.cfg.Failover.RetryInterval = rarely, rarely, rarely
}

// countEvents counts the events in a cluster's timeline by reason, or all events if cluster is empty.
func (w *world) countEvents(cluster string) map[string]int {
	w.t.Helper()
	counts := map[string]int{}
	_, err := w.store.View(w.t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return storage.ListEvents(r, storage.EventQuery{Cluster: cluster, NewestFirst: true}, func(e model.Event, _ []byte) (bool, error) {
			counts[e.Reason]++
			return true, nil
		})
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return counts
}
