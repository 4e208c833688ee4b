package dispatch

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// addGuard gives the data grid in a cluster a guard by hand, because these clusters have no agents.
func (w *world) addGuard(cluster string) {
	w.kubectl(http.MethodPatch, cluster, "deployments", w.unitIn(cluster).ID+"-odgm",
		`{"spec":{"paused":false,"template":{"spec":{"containers":[{"name":"volume-guard","image":"pm:1"}]}}}}`)
	w.pass(5 * time.Minute)
}

// guardsReport changes the report of a cluster's guards, and tells the leader as the health monitor would.
func (w *world) guardsReport(cluster string, fault sim.VolumeFault) {
	w.sims[cluster].SetFaults(sim.Faults{Volumes: fault})
	w.leader().VolumesChanged(cluster)
	w.pass(15 * time.Second)
}

// Fault: The volume at one site is full during a release.
// Expected: Its unit stays RUNNING, the release completes without it, and it catches up when it has room.
func TestAReleasePassesAFullSite(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{OnFailure: model.OnFailureRollback}))
		w.addGuard("b")
		w.guardsReport("b", "disk-full")
		d := w.deployment()
		if s := d.Summary(); s.State != model.StateDegraded || w.unitIn("b").Phase != model.UnitRunning || w.leader().phases(volumeFullPhase) != 1 {
			t.Errorf("got %+v and the unit %+v", s, w.unitIn("b"))
		}
		w.putPackage(persistent("img:2"))
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 failing")
		w.haveOwnObjects("img:1", "b")
		w.guardsReport("b", "")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:2", "a", "b", "c")
		if got := w.countEvents(model.ReasonVolumeFull); got != 1 {
			t.Errorf("got %d warnings, want 1", got)
		}
	})
}

// Fault: A data grid has run on after a full volume, the first backup fails, a release without a policy follows, and
// the leader changes.
// Expected: There is one backup, and nothing restarts the data grid.
func TestADataGridIsSparedAfterAFullVolume(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		var attempts atomic.Int32
		lead := func(term uint64) (stop func()) {
			d := w.dispatcher(metrics.NewSet())
			d.deps.BackUpFullVolume = func(context.Context, string, string) (string, error) {
				if attempts.Add(1) == 1 {
					return "", errors.New("the destination is away")
				}
				return "saved", nil
			}
			return w.start(d, term)
		}
		stop := lead(1)
		w.put(cart("a"))
		w.pass(time.Minute)
		w.addGuard("a")
		before := w.unitIn("a")
		w.guardsReport("a", "disk-was-full")
		w.putPackage(persistent("img:1", "more"))
		w.pass(time.Minute)
		contains(t, w.deployment().RolloutStatus.Message, "was full")
		stop()
		lead(2)
		w.pass(time.Hour)
		if now := w.unitIn("a"); now.GridPod != before.GridPod || now.Disk.Backup != "saved" || attempts.Load() != 2 {
			t.Errorf("got %+v after %d attempts", now, attempts.Load())
		}
		w.crashGrid("a")
		w.guardsReport("a", "")
		w.pass(5 * time.Minute)
		if s := w.deployment().RolloutStatus; s.Revision != 2 || s.Phase != model.RolloutComplete || w.countEvents("RestartedAfterFullVolume") != 1 {
			t.Errorf("after a restart: got %+v and the events %v", s, w.events("cart"))
		}
	})
}

// Fault: The kubelet has evicted a site's pods, except its agent.
// Expected: The site counts as failing, and not as offline. The deployment names the disk.
func TestAnEvictedSiteIsNotOffline(t *testing.T) {
	for name, d := range map[string]model.Deployment{"everywhere": atEdge("edge", nil), "in one cluster": cart("b")} {
		t.Run(name, func(t *testing.T) {
			withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
				w.put(d)
				w.pass(5 * time.Minute)
				w.setOffline("b", true)
				w.pass(time.Minute)
				w.apply(storage.RecordClusterHealth{Clusters: []storage.NamedHealth{{Name: "b", Health: model.ClusterHealth{
					Status: model.ClusterUnhealthy, Agent: &model.AgentStatus{Connected: true}, Vitals: &model.SiteVitals{EvictedFor: "disk"},
				}}}})
				w.pass(5 * time.Second)
				now := w.deployment()
				s := now.Summary()
				if contains(t, s.Why, "disk is almost full"); s.State != model.StateDegraded || s.Sites != nil && s.Sites.Offline > 0 {
					t.Errorf("got %+v", s)
				}
			})
		})
	}
}

// Fault: A release that needs a new data grid begins before the leader has heard of the full volume.
// Expected: The running data grid stays.
func TestASuccessorAsksTheGuardFirst(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.put(cart("a"))
		w.pass(time.Minute)
		w.addGuard("a")
		w.sims["a"].SetFaults(sim.Faults{Volumes: "disk-was-full"})
		w.putPackage(persistent("img:1", "more"))
		w.pass(3 * time.Minute)
		w.unitSays("the running data grid stays")
	})
}
