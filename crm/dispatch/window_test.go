package dispatch

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Synthetic time begins at midnight in UTC.

func (w *world) setWindow(cluster, window string) {
	w.edit(cluster, func(c *model.Cluster) { c.Window = window })
}

// passUntil lets time pass until the clock next shows a time in UTC, such as "01:30".
func (w *world) passUntil(clock string) {
	const day = 24 * time.Hour
	at, err := time.Parse("15:04", clock)
	w.must(err)
	w.pass((at.Sub(at.Truncate(day)) - time.Since(time.Now().Truncate(day)) + day) % day)
}

// pollOverDays is the SettledPollInterval of tests that let days pass. Most of their work would be polls that find
// nothing new.
const pollOverDays = 4 * time.Minute

// withNights is withSites. The windows of a, b and c last half an hour, and open at one, two and three o'clock.
func withNights(t *testing.T, p model.Package, rollout *model.Rollout, test func(t *testing.T, w *world)) {
	withFleet(t, p, func(t *testing.T, w *world) {
		w.setWindow("a", "01:00-01:30 UTC")
		w.setWindow("b", "02:00-02:30 UTC")
		w.setWindow("c", "03:00-03:30 UTC")
		w.cfg.SettledPollInterval = pollOverDays
		w.stopLeader = w.lead(1)
		w.runWithObjects(atEdge("edge", rollout))
		test(t, w)
	})
}

func TestEachSiteChangesInItsWindow(t *testing.T) {
	withNights(t, persistent("img:1"), nil, func(t *testing.T, w *world) {
		w.putPackage(persistent("img:2", "more"))
		d := w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 3 waiting")
		const want = "3 clusters wait for their windows; the first opens Sat 1 Jan 01:00 UTC; expected to end Sat 1 Jan 03:01 UTC"
		if s := d.Summary(); d.RolloutStatus.Text() != want || s.State != model.StateMoving {
			t.Errorf("got %s and %q, want moving and %q", s.State, d.RolloutStatus.Text(), want)
		}
		w.passUntil("01:59")
		w.haveOwnObjects("img:2", "a")
		w.haveOwnObjects("img:1", "b", "c")
		w.setWindow("d", model.WindowNever)
		w.label("edge", "d")
		w.passUntil("03:00")
		if w.settlesAt("RUNNING Complete 3 of 4 sites; 1 waiting"); w.imagesIn("d") != "img:1" {
			t.Errorf("the new, frozen site has %q, want the good revision", w.imagesIn("d"))
		}
		w.haveOwnObjects("img:2", "a", "b", "c")
	})
}

// Fault: A version fails its check only at the second site.
// Expected: The first two sites go back at once, and the third never changes.
func TestAReturnWaitsForNoWindow(t *testing.T) {
	withNights(t, persistent("img:1"), failsAtFirstSite(), func(t *testing.T, w *world) {
		unit := w.onlyUnitIn("c")
		w.throwsIn("b")
		w.putPackage(persistent("img:bad", "more"))
		w.passUntil("02:00")
		w.haveOwnObjects("img:bad", "a")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "a", "b", "c")
		if w.passUntil("04:00"); w.onlyUnitIn("c") != unit {
			t.Errorf("c got unit %s in place of %s", w.onlyUnitIn("c"), unit)
		}
	})
}

// Fault: A site is admitted, loses its uplink before anything has changed, and returns to a new leader after its window.
// Expected: It serves the old version until its next window, whichever way the change takes.
func TestALateChangeIsRevoked(t *testing.T) {
	t.Parallel()
	for name, versions := range map[string][2]model.Package{
		"in place":    {persistent("img:1"), persistent("img:2")},
		"on a volume": {persistent("img:1"), persistent("img:2", "more")},
		"in memory":   {twoRoutes("img:1"), keeping("img:2")},
	} {
		t.Run(name, func(t *testing.T) {
			withNights(t, versions[0], nil, func(t *testing.T, w *world) {
				w.putPackage(versions[1])
				if name == "in memory" {
					w.atStake()
					w.allow()
				}
				w.passUntil("00:59")
				w.holdTurns()
				w.passUntil("01:10")
				w.setOffline("a", true)
				w.stopLeader()
				w.lead(2)
				w.passUntil("12:00")
				w.setOffline("a", false)
				w.pass(5 * time.Minute)
				w.passUntil("00:59")
				w.haveOwnObjects("img:1", "a")
				if s, _ := w.situation("cart"); s.Units[0].Phase != model.UnitRunning || s.Units[0].Revision != 1 || len(s.Units) != 3 {
					t.Errorf("got the records %+v, want one of revision 1 that runs in a", s.Units)
				}
				w.passUntil("01:00")
				w.settlesAt("RUNNING Complete 3 of 3 sites")
				if answer, err := w.sims["a"].Gateway().Invoke(cartClass, "a", "add"); err != nil || answer.Image != "img:2" {
					t.Errorf("after the next window: got %+v, %v", answer, err)
				}
			})
		})
	}
}

// Fault: The window closes at some moment of a change that needs a new data grid.
// Expected: The change is revoked or goes on to its end, so the site never stays without a data grid.
func TestAWindowClosesDuringAChange(t *testing.T) {
	t.Parallel()
	for after := 50 * time.Millisecond; after < time.Minute; after = after * 3 / 2 {
		t.Run(after.String(), func(t *testing.T) {
			withNights(t, persistent("img:1"), nil, func(t *testing.T, w *world) {
				w.passUntil("01:29")
				w.pass(time.Minute - after)
				w.putPackage(persistent("img:2", "more"))
				w.pass(20 * time.Minute)
				image := "img:1"
				if w.deployment().RolloutStatus.Updated == 1 {
					image = "img:2"
				}
				w.haveOwnObjects(image, "a")
				w.onlyUnitIn("a")
			})
		})
	}
}

// Fault: One site is switched off at night, and one is frozen.
// Expected: The rollout completes without them. Only the first needs attention, and an operator can hurry it.
func TestSitesThatAreNeverThere(t *testing.T) {
	withNights(t, persistent("img:1"), nil, func(t *testing.T, w *world) {
		w.setWindow("b", model.WindowNever)
		w.setOffline("a", true)
		w.putPackage(persistent("img:2"))
		w.passUntil("02:00")
		w.setOffline("a", false)
		w.passUntil("04:00")
		d := w.settlesAt("RUNNING Complete 1 of 3 sites; 2 waiting")
		const want = "offline in their window, and behind until the next one: a; frozen, and behind: b"
		if d.RolloutStatus.Text() != want || d.Summary().State != model.StateDegraded {
			t.Errorf("got %s and %q, want degraded and %q", d.Summary().State, d.RolloutStatus.Text(), want)
		}
		w.liftWindows()
		if d = w.settlesAt("RUNNING Complete 2 of 3 sites; 1 waiting"); d.Summary().State != model.StateRunning || w.revisions()[1].LiftsWindows {
			t.Errorf("got %+v and %+v, want a running deployment whose windows hold again", d.Summary(), w.revisions()[1])
		}
		w.haveOwnObjects("img:2", "a", "c")
		w.haveOwnObjects("img:1", "b")
	})
}

// askedFleet counts the requests to fetch modules.
type askedFleet struct {
	*crm.Fleet
	asked atomic.Int64
}

type askedClient struct {
	crm.Client
	crm.Kubernetes
	asked *atomic.Int64
}

func (f *askedFleet) Client(name string) (crm.Client, bool) {
	client, known := f.Fleet.Client(name)
	return askedClient{client, crm.AccessOf(client).Kubernetes, &f.asked}, known
}

func (c askedClient) CacheModules(_ context.Context, _ crm.Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error) {
	c.asked.Add(1)
	return unit, nil
}

func TestASiteFetchesItsModuleBeforeItsWindow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.use(persistent("img:1"), "one")
		m.put(cart("a"))
		m.answersAtOnce("one")
		m.stop()
		m.setWindow("a", "12:00-13:00 UTC")
		m.cfg = DefaultConfig()
		fleet, d := &askedFleet{Fleet: m.fleet}, m.dispatcher(metrics.NewSet())
		d.deps.Fleet = fleet
		m.start(d, 2)
		m.use(persistent("img:1"), "two")
		if m.pass(100 * time.Minute); fleet.asked.Load() != 4 {
			t.Errorf("the site was asked %d times, want at once and every half hour", fleet.asked.Load())
		}
	})
}

// Fault: The unit of a site is down, and the fix comes at noon.
// Expected: That site gets the fix at once, because it has nothing to interrupt.
func TestAUnitThatIsDownWaitsForNoWindow(t *testing.T) {
	withNights(t, persistent("img:1"), nil, func(_ *testing.T, w *world) {
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:1", WaitingReason: "CrashLoopBackOff"}}})
		w.loseUnit("a")
		w.settlesAt("DOWN Complete 2 of 3 sites; 1 failing")
		w.putPackage(persistent("img:2"))
		w.settlesAt("DEPLOYING Progressing 1 of 3 sites; 2 waiting")
		w.haveOwnObjects("img:2", "a")
		w.haveOwnObjects("img:1", "b", "c")
	})
}

// withNamed runs a test with cart in the clusters a, b and c, which have no Kubernetes, and then get these windows.
func withNamed(t *testing.T, rollout *model.Rollout, windows [3]string, test func(t *testing.T, w *world)) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		d := cart("a", "b", "c")
		d.Rollout = rollout
		w.lead(1)
		w.put(d)
		w.running()
		for i, window := range windows {
			w.setWindow(d.TargetEnvs[i], window)
		}
		test(t, w)
	}, withClusters("c"))
}

// haveImages checks the images of a, b and c, and the phase and cause of the rollout.
func (w *world) haveImages(want string) {
	w.t.Helper()
	s := w.deployment().RolloutStatus
	if got := fmt.Sprintf("%s %s %s %s/%s", w.imagesIn("a"), w.imagesIn("b"), w.imagesIn("c"), s.Phase, s.Cause); got != want {
		w.t.Errorf("at %v: got %s, want %s: %s", time.Now().UTC(), got, want, s.Text())
	}
}

const firstHour, secondHour = "01:00-02:00 UTC", "02:00-03:00 UTC"

// Fault: No cluster may be offline, and one is switched off just as its window opens.
// Expected: The rollout waits for its next window, and nothing is rolled back.
func TestAClusterThatIsOffAtNightFailsNoRollout(t *testing.T) {
	withNamed(t, &model.Rollout{OnFailure: model.OnFailureRollback}, [3]string{firstHour, "", ""}, func(_ *testing.T, w *world) {
		w.putPackage(shop("img:2"))
		w.passUntil("00:59")
		w.sims["a"].SetFaults(sim.Faults{Status: 503})
		w.passUntil("01:01")
		w.setOffline("a", true)
		w.passUntil("08:00")
		w.haveImages("img:1 img:2 img:2 Progressing/Offline")
		w.setOffline("a", false)
		w.passUntil("00:59")
		w.haveImages("img:1 img:2 img:2 Progressing/Window")
		w.passUntil("01:05")
		w.haveImages("img:2 img:2 img:2 Complete/")
	})
}

func TestOnlyAReleaseMakesAWaitingRevisionGood(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		next       string
		maxOffline model.Share
		good       bool
	}{"a release": {"img:3", "1", true}, "a revert": {"img:1", "1", false}, "too many lack it": {"img:3", "0", false}} {
		t.Run(name, func(t *testing.T) {
			withNamed(t, &model.Rollout{MaxOffline: &test.maxOffline}, [3]string{"", "", firstHour}, func(t *testing.T, w *world) {
				for _, image := range []string{"img:2", test.next} {
					w.putPackage(shop(image))
					w.pass(10 * time.Minute)
				}
				if second := w.revisions()[1]; (second.GoodSince != nil) != test.good {
					t.Errorf("revision 2 is good since %v, want good: %v", second.GoodSince, test.good)
				}
			})
		})
	}
}

// Fault: A release changes only a frozen cluster.
// Expected: It has run nowhere, so it is not complete.
func TestAReleaseToAFrozenClusterAloneWaits(t *testing.T) {
	withNamed(t, nil, [3]string{"", "", model.WindowNever}, func(_ *testing.T, w *world) {
		d := cart("a", "b", "c")
		d.EnvOverrides = map[string]model.EnvOverride{"c": {Config: map[string]string{"PRINTER": "2"}}}
		w.put(d)
		w.pass(time.Hour)
		w.haveImages("img:1 img:1 img:1 Progressing/Frozen")
	})
}

// Fault: Two clusters are thawed, and the revision that they lack fails in the first.
// Expected: The second one does not get it meanwhile.
func TestAFailingCatchUpStopsTheNext(t *testing.T) {
	withNamed(t, &model.Rollout{Wave: new(model.Share("1"))}, [3]string{"", model.WindowNever, model.WindowNever}, func(_ *testing.T, w *world) {
		w.putPackage(shop("img:2"))
		w.pass(10 * time.Minute)
		w.sims["b"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:2", Condition: "Down"}}})
		w.setWindow("b", firstHour)
		w.setWindow("c", firstHour)
		w.passUntil("01:50")
		w.haveImages("img:2 img:1 img:2 img:1 Complete/")
		w.sims["b"].SetFaults(sim.Faults{})
		w.passUntil("01:55")
		w.haveImages("img:2 img:2 img:2 Complete/")
	})
}

// Fault: A release that an operator has hurried fails.
// Expected: The windows hold again, so a retry changes no further cluster at noon.
func TestALiftEndsWithAFailure(t *testing.T) {
	withNamed(t, &model.Rollout{Wave: new(model.Share("1"))}, [3]string{secondHour, secondHour, secondHour}, func(t *testing.T, w *world) {
		w.sims["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:2", Condition: "Down"}}})
		w.putPackage(shop("img:2"))
		w.pass(time.Minute)
		w.liftWindows()
		w.pass(20 * time.Minute)
		if w.haveImages("img:1 img:2 img:1 img:1 Failed/"); w.revisions()[1].LiftsWindows {
			t.Error("the windows are still lifted")
		}
	})
}

// liftWindows does to revision 2 what rollout resume --now does.
func (w *world) liftWindows() {
	all := w.revisions()
	lifted := all[len(all)-1]
	lifted.LiftsWindows = true
	w.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: w.deployment().Generation, Revision: &lifted})
}
