package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// sicknesses make every version fail at a site.
var sicknesses = map[string]func(w *world, site string){
	"throws": func(w *world, site string) {
		w.sims[site].SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "no"}}})
	},
	"crashes": func(w *world, site string) {
		w.sims[site].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:*", WaitingReason: "CrashLoopBackOff"}}})
		w.must(w.sims[site].DeleteObject("deployments", platform.ResourceName(w.onlyUnitIn(site))))
	},
	"is refused": func(w *world, site string) {
		w.sims[site].SetFaults(sim.Faults{Units: []sim.UnitFault{{Refuse: 400}}})
		w.loseUnit(site)
	},
}

func withSickness(t *testing.T, rollout *model.Rollout, sites string, test func(t *testing.T, w *world)) {
	t.Parallel()
	for name, sicken := range sicknesses {
		t.Run(name, func(t *testing.T) {
			withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
				w.runWithObjects(atEdge("edge", rollout))
				for site := range strings.FieldsSeq(sites) {
					sicken(w, site)
				}
				w.pass(5 * time.Minute)
				test(t, w)
			})
		})
	}
}

func (w *world) rolloutIs(revision uint64, phase model.RolloutPhase, excused string) {
	w.t.Helper()
	if s := w.deployment().RolloutStatus; s.Revision != revision || s.Phase != phase || strings.Join(s.ExcusedClusters(), " ") != excused {
		w.t.Fatalf("got revision %d %s (%s), want %d %s with %q excused", s.Revision, s.Phase, s.Text(), revision, phase, excused)
	}
}

// Fault: One site is sick through a good release and a bad one, and is then mended.
// Expected: Only the bad release goes back, from the first well site. The trouble has one beginning and one end.
func TestASickSiteIsNoEvidence(t *testing.T) {
	withSickness(t, failsAtFirstSite(), "a", func(t *testing.T, w *world) {
		w.release("img:2")
		w.rolloutIs(2, model.RolloutComplete, "a")
		untouched := w.changesAt("c")
		w.throwsIn("b")
		w.release("img:bad")
		w.pass(5 * time.Minute)
		w.rolloutIs(4, model.RolloutComplete, "a")
		if w.haveOwnObjects("img:2", "b", "c"); w.changesAt("c") != untouched {
			t.Error("the bad release has reached a second well site")
		}
		written := w.written()
		if w.pass(time.Hour); w.written() > written+15 { // each new attempt at a refused unit is recorded
			t.Errorf("the sick site has cost %d writes in an hour", w.written()-written)
		}
		w.sims["a"].SetFaults(sim.Faults{})
		w.pass(90 * time.Minute) // a failing check rests for about as long as it has failed
		w.rolloutIs(4, model.RolloutComplete, "")
		w.serve("2 2 2")
		isTold := slices.ContainsFunc(w.eventList("cart"), func(e model.Event) bool { return e.Cluster == "a" && slices.Contains(model.UnitTroubles(), e.Reason) })
		if u := w.unitIn("a"); u.Excuse+u.Ailment() != "" || !isTold || w.countEvents(model.ReasonUnitRecovered) != 1 {
			t.Errorf("got the unit %+v, and the events %v", u, w.events("cart"))
		}
	})
}

func TestWithoutAWellSiteAllCount(t *testing.T) {
	withSickness(t, failsAtFirstSite(), "a b c", func(t *testing.T, w *world) {
		w.release("img:2")
		if w.pass(30 * time.Minute); w.countEvents("RolledBack") != 1 {
			t.Errorf("a revision that works nowhere was not given up: %s", w.deployment().RolloutStatus.Text())
		}
	})
}

func TestASickCanaryProvesNothing(t *testing.T) {
	policy := failsAtFirstSite()
	policy.Canary = &[]string{"a"}
	withSickness(t, policy, "a", func(t *testing.T, w *world) {
		w.release("img:2")
		if w.rolloutIs(2, model.RolloutPaused, "a"); w.deployment().RolloutStatus.Reason != model.RolloutNoCanary {
			t.Errorf("got %+v", w.deployment().RolloutStatus)
		}
	})
}

// Fault: A release breaks its first site, and the next release has the same bug.
// Expected: That site is not excused, so the second release stops there too.
func TestASiteThatAReleaseBrokeIsNotExcused(t *testing.T) {
	withSites(t, persistent("img:1"), func(_ *testing.T, w *world) {
		policy := failsAtFirstSite()
		policy.OnFailure = model.OnFailurePause
		w.runWithObjects(atEdge("edge", policy))
		w.sims["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:bad*", MethodsThrow: "no"}}})
		w.release("img:bad")
		w.release("img:bad2")
		w.rolloutIs(3, model.RolloutFailed, "")
		w.haveOwnObjects("img:1", "b", "c")
	})
}

// Fault: The backup of one site takes longer than the deadline.
// Expected: Its wave goes on. The site follows, after a second backup for which the first one is the base.
func TestNoWaveWaitsForASlowBackup(t *testing.T) {
	policy := &model.Rollout{Wave: new(model.Share("3")), ProgressDeadline: new(model.Duration("45m")), OnFailure: model.OnFailureRollback}
	withBackupsFirst(t, policy, func(t *testing.T, w *world, l *backupLog) {
		w.addGuard("c")
		w.pass(5 * time.Minute)
		w.putPackage(persistent("img:2"))
		w.pass(50 * time.Minute)
		w.serve("2 2 1")
		if w.rolloutIs(2, model.RolloutComplete, ""); w.countEvents("ClusterUnprepared") != 1 {
			t.Errorf("got the events %v", w.events("cart"))
		}
		w.pass(75 * time.Minute)
		w.serve("2 2 2")
		l.has("a before 2 with img:1", "b before 2 with img:1", "c before 2 with img:1", "c before 2 with img:1")
	})
}

// Fault: A member runs only at a site that is frozen during two releases, the first of which changes it.
// Expected: Both become good. If the member then fails at that site, the group goes back to before its change.
func TestTheFirstSiteTriesAnUntriedMember(t *testing.T) {
	t.Parallel()
	onlyAtC := func(d *model.Deployment) {
		if d.Key == "stock" {
			d.TargetEnvs = []string{"c"}
		}
	}
	for image, want := range map[string]string{"2": "3 3 3/2: 3 Complete", "bad": "1 1 1/1: 4 Complete"} {
		t.Run(image, func(t *testing.T) {
			withSites(t, application("1 1"), func(t *testing.T, w *world) {
				w.releaseAll("1 1", onlyAtC)
				w.throwsIn("c")
				w.setWindow("c", model.WindowNever)
				w.releaseAll("2 "+image, onlyAtC)
				w.releaseAll("3 "+image, onlyAtC)
				w.groupIs("3 3 1/1: 3 Complete")
				says := func() bool {
					return strings.Contains(w.deployment().RolloutStatus.Text(), "no site has tried this version of stock")
				}
				said := says()
				w.setWindow("c", "always")
				w.pass(20 * time.Minute)
				if w.groupIs(want); !said || says() {
					t.Errorf("the status tells of the untried member: %t before its site, %t afterwards", said, says())
				}
			})
		})
	}
}

func TestADeletedMemberIsRepaired(t *testing.T) {
	withGroup(t, func(_ *testing.T, w *world) {
		w.releaseAll("1 2")
		w.setWindow("c", model.WindowNever)
		w.apply(storage.DeleteDeployment{Key: "stock"})
		w.pass(10 * time.Minute)
		w.groupIs("1 1 1: 2 Complete")
		w.releaseAll("1 2")
		w.groupIs("1/2 1/2 1/2: 2 Complete")
	})
}

// Fault: A site loses its unit and its claim, and two releases replace the unit's record.
// Expected: No unit starts there on an empty claim.
func TestTheFactsOfAClaimOutliveItsUnit(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", failsAtFirstSite()))
		w.must(w.sims["a"].DeleteObject("persistentvolumeclaims", w.unitIn("a").LiveClaim()))
		w.loseUnit("a")
		w.pass(5 * time.Minute)
		w.release("img:2")
		w.release("img:3")
		w.pass(time.Hour)
		if w.rolloutIs(3, model.RolloutComplete, "a"); len(w.unitsIn("a")) > 0 {
			t.Errorf("the site runs %v", w.unitsIn("a"))
		}
	})
}

// Fault: The check fails at two sites for an outside cause, and the third is frozen or well.
// Expected: A bad release reaches one site. That is the well one, if there is one.
func TestASickSiteWaitsForAJudge(t *testing.T) {
	t.Parallel()
	for window, spared := range map[string][]string{"always": {"a", "b"}, model.WindowNever: {"b", "c"}} {
		t.Run(window, func(t *testing.T) {
			withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
				w.runWithObjects(atEdge("edge", failsAtFirstSite()))
				w.setWindow("c", window)
				w.throwsIn("c")
				sicknesses["throws"](w, "a")
				sicknesses["throws"](w, "b")
				before := w.changesAt(spared[0]) + w.changesAt(spared[1])
				w.release("img:bad")
				if w.changesAt(spared[0])+w.changesAt(spared[1]) != before || w.countEvents("RolledBack") != 1 {
					t.Errorf("got the events %v, want a rollback that spares %v", w.events("cart"), spared)
				}
			})
		})
	}
}

// Fault: A class goes down at one site while a release waits for the night.
// Expected: The release counts as its fix only after ten minutes.
func TestAFreshTroubleLiftsNoWindow(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", failsAtFirstSite()))
		w.setWindow("a", "Fri 03:00-03:30 UTC")
		w.release("img:2")
		sicknesses["crashes"](w, "a")
		for _, want := range []uint64{1, 2} {
			w.pass(8 * time.Minute)
			if got := w.unitIn("a").Revision; got != want {
				t.Errorf("got revision %d, want %d", got, want)
			}
		}
	})
}

// Fault: The backup of a site is late, and ends while the rollout waits for another site's window.
// Expected: The site keeps that backup while the first site is checked again, and then changes.
func TestALateSiteOutlastsARecheck(t *testing.T) {
	policy := failsAtFirstSite()
	policy.ProgressDeadline = new(model.Duration("45m"))
	withBackupsFirst(t, policy, func(_ *testing.T, w *world, _ *backupLog) {
		w.addGuard("c")
		w.setWindow("b", "Fri 03:00-03:30 UTC")
		w.release("img:2")
		w.pass(3 * time.Hour)
		w.serve("2 1 2")
	})
}
