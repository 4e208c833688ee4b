package dispatch

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// undoTo stores the document of a rollback, as the API does.
func (w *world) undoTo(number uint64) {
	w.t.Helper()
	target := rollout.History(w.revisions()).Find(number)
	if target == nil {
		w.t.Fatalf("revision %d is no longer stored", number)
	}
	w.put(target.Restore(new(w.deployment())))
	w.pass(5 * time.Minute)
}

func (w *world) release(image string) {
	w.putPackage(persistent(image))
	w.pass(5 * time.Minute)
}

// serve checks the images that answer in a, b and c.
func (w *world) serve(images string) {
	w.t.Helper()
	for i, image := range strings.Fields(images) {
		w.haveOwnObjects("img:"+image, string(rune('a'+i)))
	}
}

// afterTwoWindows runs a test at four o'clock. The image "bad" has passed in a and b, and c has its window in six days.
func afterTwoWindows(t *testing.T, test func(t *testing.T, w *world)) {
	withNights(t, persistent("img:1"), failsAtFirstSite(), func(t *testing.T, w *world) {
		w.setWindow("c", "Fri 03:00-03:30 UTC")
		w.release("img:bad")
		w.passUntil("04:00")
		w.serve("bad bad 1")
		test(t, w)
	})
}

// Fault: A frozen site is offline during a rollback, and returns fifteen revisions later.
// Expected: It gets today's good revision, after a backup.
func TestARejectionOutlastsItsRollback(t *testing.T) {
	withBackupsFirst(t, &model.Rollout{Strategy: model.RolloutParallel}, func(t *testing.T, w *world, l *backupLog) {
		w.release("img:2")
		w.pass(time.Hour)
		w.setWindow("a", model.WindowNever)
		w.setOffline("a", true)
		w.undoTo(1)
		d := atEdge("edge", nil)
		for i := range 15 {
			w.putPackage(persistent(fmt.Sprint("img:", 4+i)))
			w.put(d)
			w.pass(2 * time.Minute)
		}
		if all := w.revisions(); len(all) != keptRevisions+1 || all[0].Revision != 2 || all[0].Rejected == nil {
			t.Errorf("got %d revisions, the first of them %+v", len(all), all[0])
		}
		l.has("a before 2 with img:1", "b before 2 with img:1", "c before 2 with img:1")
		d.Backup = &model.BackupPolicy{Interval: "24h", BeforeChange: true}
		w.put(d)
		w.pass(time.Minute)
		w.setOffline("a", false)
		w.pass(time.Hour)
		w.serve("18 18 18")
		l.has(fmt.Sprintf("a before %d with img:2", w.deployment().Revision))
	})
}

// Fault: The urgent fix for a version that two of three sites run fails its check.
// Expected: All sites end on the version before both, and the rejections name the site and the cause.
func TestAnUrgentFixSpreadsNoBadVersion(t *testing.T) {
	afterTwoWindows(t, func(t *testing.T, w *world) {
		w.sims["c"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:fix", MethodsThrow: "no"}}})
		w.release("img:fix")
		if r := w.revisions()[1]; r.GoodSince == nil || !r.Provisional {
			t.Errorf("the replaced revision is %+v, want it provisional", r)
		}
		w.liftWindows()
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.serve("1 1 1")
		if why := w.revisions()[2].Rejected; why == nil || why.Cluster != "c" || !strings.Contains(why.Cause, "the check failed in c") {
			t.Errorf("got the rejection %+v", why)
		}
	})
}

// Fault: A version begins to fail at a site where it has passed.
// Expected: Neither the next window nor the next release trusts it.
func TestAVersionIsCheckedAgainAfterAWait(t *testing.T) {
	t.Parallel()
	for name, goOn := range map[string]func(*world){
		"a window":  func(w *world) { w.setWindow("c", "00:00-24:00 UTC") },
		"a release": func(w *world) { w.release("img:3") },
	} {
		t.Run(name, func(t *testing.T) {
			afterTwoWindows(t, func(t *testing.T, w *world) {
				w.throwsIn("b")
				goOn(w)
				w.pass(5 * time.Minute)
				w.serve("1 1 1")
				if w.unitIn("c").Revision != 1 {
					t.Errorf("c has changed: %+v", w.unitIn("c"))
				}
			})
		})
	}
}

// Fault: The file is reverted by day, and an undo follows. Then a second undo asks for the rejected revision.
// Expected: The first waits for no window, and the second does.
func TestAnUndoAfterARevertReturns(t *testing.T) {
	afterTwoWindows(t, func(_ *testing.T, w *world) {
		w.liftWindows()
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.release("img:1")
		w.serve("bad bad bad")
		w.undoTo(1)
		w.serve("1 1 1")
		w.undoTo(2)
		w.serve("1 1 1")
		w.passUntil("01:30")
		w.serve("bad 1 1")
	})
}

// Fault: A machine dies by day, at a site that has passed or at one that waits.
// Expected: No other site changes, and the site counts as failing.
func TestADeadMachineRollsNothingBack(t *testing.T) {
	t.Parallel()
	for _, dead := range []string{"b", "c"} {
		t.Run(dead, func(t *testing.T) {
			afterTwoWindows(t, func(t *testing.T, w *world) {
				w.sims[dead].SetFaults(sim.Faults{Volumes: platform.LostMachine})
				w.pass(time.Hour)
				w.serve("bad")
				if w.unitIn("c").Revision != 1 || new(w.deployment()).Sites().Failing != 1 {
					t.Errorf("got %s, and in c %+v", new(w.deployment()).Sites(), w.unitIn("c"))
				}
			})
		})
	}
}

// Fault: The good revision fails its check at the first of two sites that catch up, and later recovers.
// Expected: The second site waits until then, also under a new leader, and nothing is rolled back.
func TestACatchUpIsChecked(t *testing.T) {
	withNights(t, persistent("img:1"), failsAtFirstSite(), func(t *testing.T, w *world) {
		w.setWindow("b", model.WindowNever)
		w.setWindow("c", model.WindowNever)
		w.release("img:bad")
		w.passUntil("01:30")
		w.throwsIn("b")
		w.setWindow("b", secondHour)
		w.setWindow("c", secondHour)
		w.passUntil("02:20")
		w.stopLeader()
		w.lead(2)
		w.pass(5 * time.Minute)
		if s := w.deployment().RolloutStatus; s.Phase != model.RolloutComplete || s.Reason != model.RolloutFailing || w.countEvents("CatchUpFailed") != 1 {
			t.Errorf("got %+v, want one failed catch-up", s)
		}
		w.haveOwnObjects("img:1", "c")
		w.sims["b"].SetFaults(sim.Faults{})
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.serve("bad bad bad")
	})
}

// Fault: A bad version has a check but no waves, and a site was added with it.
// Expected: Only the first site gets it, and the rollback keeps the added site and its override.
func TestOneSiteGoesFirst(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		d := atEdge("edge", &model.Rollout{Check: failsAtFirstSite().Check, OnFailure: model.OnFailureRollback})
		w.runWithObjects(d)
		w.throwsIn("a")
		d.Placement.Selector, d.EnvOverrides = nil, map[string]model.EnvOverride{"d": {Config: map[string]string{"printer": "left"}}}
		w.putPackage(persistent("img:bad"))
		w.put(d)
		got := w.settlesAt("RUNNING Complete 4 of 4 sites")
		all := w.revisions()
		w.serve("1 1 1")
		if w.unitIn("b").Revision != 1 || len(got.EnvOverrides) != 1 || !all[len(all)-1].IsReturn() {
			t.Errorf("got the overrides %v by %q, and in b %+v", got.EnvOverrides, all[len(all)-1].Cause, w.unitIn("b"))
		}
	})
}

// Fault: A revision changes only a site that is offline, and fails its check there.
// Expected: It stays open until the site returns, and is then rolled back.
func TestARevisionThatRanNowhereStaysOpen(t *testing.T) {
	withSites(t, persistent("img:1"), func(_ *testing.T, w *world) {
		d := atEdge("edge", failsAtFirstSite())
		w.runWithObjects(d)
		w.setOffline("c", true)
		d.EnvOverrides = map[string]model.EnvOverride{"c": {ProvisionConfig: &model.ProvisionConfig{ContainerImage: new("img:bad")}}}
		w.put(d)
		w.pass(time.Hour)
		w.expectProgress("while c is offline", model.RolloutProgressing, 2)
		w.setOffline("c", false)
		w.throwsIn("c")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.serve("1 1 1")
	})
}

// Fault: Two sites leave, and the backup of one hangs.
// Expected: Each unit serves during its backup, and then leaves. The hanging one gets a Warning.
func TestAUnitIsBackedUpBeforeItLeaves(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.backUpBefore = func(ctx context.Context, _, cluster string, _ uint64) error {
			if cluster == "b" {
				<-ctx.Done()
			}
			return context.Cause(ctx)
		}
		w.lead(1)
		d := atEdge("edge", nil)
		d.Backup = &model.BackupPolicy{Interval: "24h", BeforeChange: true}
		w.runWithObjects(d)
		w.label("closed", "a", "b")
		w.pass(leavingBackupStallTimeout - time.Minute)
		if len(w.unitsIn("a")) != 0 {
			t.Errorf("a still has %v", w.unitsIn("a"))
		}
		w.haveOwnObjects("img:1", "b")
		w.settlesAt("RUNNING Complete 1 of 1 site")
		if len(w.unitsIn("b")) != 0 || w.countEvents("LeftWithoutBackup") != 1 || !strings.Contains(fmt.Sprint(w.eventList("cart")), "made no progress") {
			t.Errorf("b has %v, and the events are %v", w.unitsIn("b"), w.events("cart"))
		}
	})
}

// Fault: A site whose changes are collected leaves the selector while it is offline. A release follows.
// Expected: The release does not wait for that site. It keeps its unit until it has returned, and was backed up.
func TestAnOfflineSiteKeepsItsUnitForItsChanges(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		var saved atomic.Int32
		w.backUpBefore = func(context.Context, string, string, uint64) error {
			saved.Add(1)
			return nil
		}
		w.lead(1)
		d := atEdge("edge", nil)
		d.Backup = &model.BackupPolicy{Interval: "24h", Changes: true}
		w.runWithObjects(d)
		w.setOffline("b", true)
		w.label("closed", "b")
		w.putPackage(persistent("img:2"))
		w.pass(time.Hour)
		w.haveOwnObjects("img:2", "a", "c")
		if u := w.unitIn("b"); u.Phase == model.UnitDeleting || saved.Load() != 0 {
			t.Errorf("b has %+v, after %d backups", u, saved.Load())
		}
		w.setOffline("b", false)
		w.settlesAt("RUNNING Complete 2 of 2 sites")
		if len(w.unitsIn("b")) != 0 || saved.Load() != 1 || w.countEvents("LeftWithoutBackup") != 0 {
			t.Errorf("b has %v after %d backups, and the events are %v", w.unitsIn("b"), saved.Load(), w.events("cart"))
		}
	})
}

// Fault: After an undo, a user adds an override to the stored document, and then edits its policy.
// Expected: The override is a release, so it waits for the window.
func TestAnEditAfterAnUndoIsNoReturn(t *testing.T) {
	afterTwoWindows(t, func(_ *testing.T, w *world) {
		w.undoTo(1)
		d := w.deployment()
		d.EnvOverrides = map[string]model.EnvOverride{"a": {ProvisionConfig: &model.ProvisionConfig{ContainerImage: new("img:5")}}}
		for _, wave := range []model.Share{"1", "2"} {
			d.Rollout.Wave = &wave
			w.put(d)
			w.pass(5 * time.Minute)
		}
		w.serve("1 1 1")
	})
}

// Fault: A version fails its check only at b, and an override mends that. Then a is frozen, and a release follows.
// Expected: The failure rejects the revision, but a keeps its unit, which the mended revision has too.
func TestAMendedVersionIsNotRejected(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		d := atEdge("edge", failsAtFirstSite())
		d.Rollout.OnFailure = model.OnFailurePause
		w.runWithObjects(d)
		w.throwsIn("b")
		w.release("img:bad")
		if w.revisions()[1].Rejected == nil {
			t.Error("the failed check has not rejected the revision")
		}
		d.EnvOverrides = map[string]model.EnvOverride{"b": {ProvisionConfig: &model.ProvisionConfig{ContainerImage: new("img:3")}}}
		w.put(d)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.setWindow("a", model.WindowNever)
		w.release("img:4")
		w.serve("bad 3 4")
	})
}

// Fault: All sites change together, and each is checked while the backup of the next one runs.
// Expected: No backup begins again.
func TestACheckCancelsNoBackup(t *testing.T) {
	withBackupsFirst(t, &model.Rollout{Strategy: model.RolloutParallel, Check: failsAtFirstSite().Check}, func(_ *testing.T, w *world, _ *backupLog) {
		w.release("img:2")
		w.pass(time.Hour)
		w.serve("2 2 2")
	})
}

// Fault: A site that has passed goes offline just before the next release, and the leader has not noticed yet.
// Expected: The replaced revision becomes good all the same.
func TestAnUnreachedSiteCastsNoDoubt(t *testing.T) {
	afterTwoWindows(t, func(t *testing.T, w *world) {
		w.sims["b"].SetFaults(sim.Faults{Refuse: true})
		w.release("img:3")
		if r := w.revisions()[1]; r.GoodSince == nil || r.Rejected != nil {
			t.Errorf("the replaced revision is %+v, want it good", r)
		}
	})
}
