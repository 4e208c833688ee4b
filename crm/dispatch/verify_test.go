package dispatch

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// recovery is a world whose control plane is restored or rebuilt under running sites.
type recovery struct {
	*world
	stop func()
	term uint64
	// file is cart as its file has it.
	file model.Deployment
}

// withRecovery runs a test once cart runs a package in a, b and c, with an object in each.
func withRecovery(t *testing.T, p model.Package, d model.Deployment, test func(t *testing.T, w *recovery), options ...option) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := func(w *world, sims map[string]*sim.Config) {
			w.cfg = DefaultConfig()
			linked := sim.NewPlatform(sim.PlatformConfig{})
			for _, cfg := range sims {
				if cfg.Platform = linked; d.Everywhere() {
					cfg.Platform = sim.NewPlatform(sim.PlatformConfig{})
				}
			}
		}
		w := newWorld(t, append([]option{withClusters("c"), onPlatform(new(*sim.Platform), true), slow}, options...)...)
		w.healthy(abc...)
		r := &recovery{world: w, stop: w.lead(1), term: 1, file: d}
		w.putPackage(p)
		w.put(d)
		r.settles(model.RolloutComplete, "")
		for _, site := range abc {
			w.must(w.sims[site].Gateway().Put(cartClass, site, []byte("1")))
		}
		test(t, r)
	})
}

// inThree is cart in a, b and c. everywhere gives each of them its own objects.
func inThree(everywhere bool, rollout *model.Rollout) model.Deployment {
	d := cart("a", "b", "c")
	if d.Rollout = rollout; everywhere {
		d.Placement = &model.Placement{Everywhere: true}
	}
	return d
}

func canaryFirst() *model.Rollout {
	return &model.Rollout{Canary: &[]string{"a"}, Wave: new(model.Share("1")), OnFailure: model.OnFailureRollback}
}

// settles waits until the rollout has a phase, and checks that it stays there.
func (w *recovery) settles(phase model.RolloutPhase, reason model.RolloutReason) {
	w.t.Helper()
	for minute, since := 0, 0; since < 3; minute++ {
		w.pass(time.Minute)
		stored, _ := w.situation("cart")
		switch s := stored.Deployment.RolloutStatus; {
		case s != nil && s.Phase == phase && s.Reason == reason:
			since++
		case since > 0, minute > 20:
			w.t.Fatalf("got %+v, want %s %s; units: %+v", s, phase, reason, stored.Units)
		}
	}
}

// release takes a package through its approval, to all sites that are online.
func (w *recovery) release(p model.Package) {
	w.t.Helper()
	w.putPackage(p)
	w.finish()
}

// finish gives the approval if one is asked for, and waits for the end of the rollout.
func (w *recovery) finish() {
	w.t.Helper()
	w.pass(3 * time.Minute)
	if d := w.deployment(); d.AwaitsApproval() {
		revisions := w.revisions()
		d = w.file
		d.ChangeRollout(func(r *model.Rollout) { r.Approved = revisions[len(revisions)-1].Approval() })
		w.put(d)
	}
	w.settles(model.RolloutComplete, "")
}

func (w *recovery) save() []byte {
	var file bytes.Buffer
	_, err := w.store.View(w.t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		_, err := backup.Write(w.t.Context(), &file, backup.Header{CreatedAt: time.Now(), Index: w.store.Status().AppliedIndex}, r)
		return err
	})
	w.must(err)
	return file.Bytes()
}

// restore replaces the state between two leader runs. The sites named are still offline.
func (w *recovery) restore(file []byte, offline ...string) {
	w.stop()
	_, _, err := backup.Restore(w.t.Context(), w.store, bytes.NewReader(file), backup.RestoreOptions{Force: true})
	w.must(err)
	for _, site := range offline {
		w.setOffline(site, true)
	}
	w.nextLeader()
}

// rebuild imports a package and cart's file into an empty control plane.
func (w *recovery) rebuild(p model.Package) {
	w.stop()
	w.anew()
	w.loaded.Store(nil)
	w.putPackage(p)
	w.put(w.file)
	w.nextLeader()
}

func (w *recovery) nextLeader() {
	w.stop()
	w.term++
	w.stop = w.lead(w.term)
}

// untouched fails the test if a site gets, loses or replaces a pod during do.
func (w *recovery) untouched(do func(), sites ...string) {
	w.t.Helper()
	before := w.unitsAndPods(sites)
	do()
	if diff := cmp.Diff(before, w.unitsAndPods(sites)); diff != "" {
		w.t.Fatalf("the sites changed:\n%s", diff)
	}
}

func (w *recovery) unitsAndPods(sites []string) map[string][]string {
	names := map[string][]string{}
	for _, site := range sites {
		names[site] = append(w.effects(site), w.unitsIn(site)...)
		client, _ := w.fleet.Client(site)
		pods := crm.AccessOf(client).Pods
		if pods == nil {
			continue
		}
		for _, id := range w.unitsIn(site) {
			for _, dataGrid := range []bool{false, true} {
				sources, err := pods.LogSources(w.t.Context(), id, dataGrid)
				w.must(err)
				for _, source := range sources {
					names[site] = append(names[site], source.Pod)
				}
			}
		}
	}
	return names
}

func (w *recovery) serve(image string, sites ...string) {
	w.t.Helper()
	for _, site := range sites {
		if answer, err := w.sims[site].Gateway().Invoke(cartClass, site, "add"); answer.Image != image {
			w.t.Errorf("%s: got image %q (%v), want %s", site, answer.Image, err, image)
		}
	}
}

// keep is serve, and checks that each site still has its object.
func (w *recovery) keep(image string, sites ...string) {
	w.t.Helper()
	for _, site := range sites {
		if ids, err := w.sims[site].Gateway().List(cartClass); !slices.Contains(ids, site) {
			w.t.Errorf("%s: got objects %v (%v), want its own", site, ids, err)
		}
	}
	w.serve(image, sites...)
}

func (w *recovery) warnings() (n int) {
	for _, e := range w.eventList("cart") {
		if e.Type == model.EventWarning && e.Reason == string(model.RolloutClustersDiffer) {
			n++
		}
	}
	return n
}

var abc = []string{"a", "b", "c"}

func renamed(image string) model.Package {
	p := persistent(image)
	p.Functions[0].Key = "renamed"
	for i := range p.Classes[0].FunctionBindings {
		p.Classes[0].FunctionBindings[i].FunctionKey = "renamed"
	}
	return p
}

// Fault: A backup from before two releases is restored.
// Expected: No pod changes, and a warning says why. The present files end the pause, and change no pod either.
func TestRestoreKeepsNewerReleases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file    model.Deployment
		present model.Package
	}{
		"image":              {inThree(true, canaryFirst()), persistent("img:3")},
		"image, no policy":   {inThree(true, nil), persistent("img:3")},
		"image, copies":      {inThree(false, canaryFirst()), persistent("img:3")},
		"renamed function":   {inThree(true, canaryFirst()), renamed("img:3")},
		"additional methods": {inThree(true, canaryFirst()), persistent("img:3", "more")},
	} {
		t.Run(name, func(t *testing.T) {
			withRecovery(t, persistent("img:1"), c.file, func(t *testing.T, w *recovery) {
				old := w.save()
				w.release(persistent("img:2"))
				w.release(c.present)
				w.untouched(func() {
					w.restore(old)
					w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
					w.nextLeader()
					w.putPackage(persistent("img:2"))
					w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
					w.putPackage(c.present)
					w.settles(model.RolloutComplete, "")
				}, abc...)
				if w.warnings() == 0 {
					t.Errorf("got the events %v, want a warning", w.events("cart"))
				}
				w.keep("img:3", abc...)
				w.running()
				w.converged()
				c.present.Functions[0].ProvisionConfig.ContainerImage = new("img:4")
				w.release(c.present)
				w.keep("img:4", abc...)
			})
		})
	}
}

// Fault: A backup is restored, and nothing has changed since. It was taken at rest, or while a canary waited.
// Expected: The deployment goes on where it was, without a warning.
func TestRestoreOfWhatRuns(t *testing.T) {
	withRecovery(t, persistent("img:1"), inThree(true, canaryFirst()), func(t *testing.T, w *recovery) {
		w.untouched(func() {
			w.restore(w.save())
			w.settles(model.RolloutComplete, "")
		}, abc...)
		w.putPackage(persistent("img:2"))
		w.settles(model.RolloutPaused, model.RolloutAwaitingApproval)
		w.untouched(func() {
			w.restore(w.save())
			w.settles(model.RolloutPaused, model.RolloutAwaitingApproval)
		}, abc...)
		w.finish()
		w.keep("img:2", abc...)
		if w.warnings() > 0 {
			t.Errorf("got the events %v, want no warning", w.events("cart"))
		}
	})
}

// Fault: After a restore, a user wants the backup's version.
// Expected: It reaches the canary, and the others only after an approval.
func TestResumeRollsTheBackupOut(t *testing.T) {
	withRecovery(t, persistent("img:1"), inThree(true, canaryFirst()), func(t *testing.T, w *recovery) {
		old := w.save()
		w.release(persistent("img:2"))
		w.restore(old)
		w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
		w.untouched(func() {
			w.override(w.file)
			w.settles(model.RolloutPaused, model.RolloutAwaitingApproval)
		}, "b", "c")
		w.keep("img:1", "a")
		w.finish()
		w.keep("img:1", abc...)
		if got := w.warnings(); got != 1 {
			t.Errorf("got %d warnings, want 1", got)
		}
	})
}

// Fault: The revision that a resume began fails at its canary, with on_failure: rollback.
// Expected: No found unit is deleted, and the other sites keep what they run.
func TestFailureAfterResumeKeepsFoundUnits(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(w *recovery, old []byte){
		"restore": func(w *recovery, old []byte) { w.restore(old); w.putPackage(shop("broken")) },
		"import":  func(w *recovery, _ []byte) { w.rebuild(shop("broken")) },
	} {
		t.Run(name, func(t *testing.T) {
			withRecovery(t, shop("img:1"), inThree(true, canaryFirst()), func(_ *testing.T, w *recovery) {
				old := w.save()
				w.release(shop("img:2"))
				w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "broken", WaitingReason: "ImagePullBackOff"}}})
				begin(w, old)
				w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
				w.untouched(func() {
					w.override(w.file)
					w.settles(model.RolloutFailed, model.RolloutNotRunning)
				}, "b", "c")
				w.serve("img:2", abc...)
			})
		})
	}
}

// Fault: A site is offline at the restore, and returns days later.
// Expected: It is compared then. It catches up only if it runs what the backup recorded.
func TestSiteReturnsAfterRestore(t *testing.T) {
	t.Parallel()
	for leftWith, want := range map[string]struct {
		phase  model.RolloutPhase
		reason model.RolloutReason
		image  string
	}{
		"img:1": {model.RolloutComplete, "", "img:3"},
		"img:2": {model.RolloutPaused, model.RolloutClustersDiffer, "img:2"},
		"img:3": {model.RolloutComplete, "", "img:3"},
	} {
		t.Run(leftWith, func(t *testing.T) {
			withRecovery(t, persistent("img:1"), inThree(true, canaryFirst()), func(_ *testing.T, w *recovery) {
				w.cfg.SettledPollInterval = pollOverDays // for the next leaders
				old := w.save()
				for _, image := range []string{"img:1", "img:2", "img:3"} {
					if w.release(persistent(image)); image == leftWith {
						w.setOffline("c", true)
					}
				}
				w.untouched(func() {
					w.restore(old, "c")
					w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
					w.release(persistent("img:3"))
					w.pass(48 * time.Hour)
					w.nextLeader()
					w.setOffline("c", false)
					w.settles(want.phase, want.reason)
				}, "a", "b")
				w.keep(want.image, "c")
			})
		})
	}
}

// Fault: A version waits at its canary when the documents move to another control plane.
// Expected: The other sites get it only after a resume and an approval.
func TestImportKeepsAnUnapprovedVersionBack(t *testing.T) {
	t.Parallel()
	for name, everywhere := range map[string]bool{"everywhere": true, "targets": false} {
		t.Run(name, func(t *testing.T) {
			withRecovery(t, persistent("img:1"), inThree(everywhere, canaryFirst()), func(_ *testing.T, w *recovery) {
				w.putPackage(persistent("img:2"))
				w.settles(model.RolloutPaused, model.RolloutAwaitingApproval)
				w.untouched(func() {
					w.rebuild(persistent("img:2"))
					w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
					w.override(w.file)
					w.settles(model.RolloutPaused, model.RolloutAwaitingApproval)
				}, abc...)
				w.finish()
				w.keep("img:2", abc...)
				w.untouched(func() {
					w.rebuild(persistent("img:2"))
					w.settles(model.RolloutComplete, "")
					// The units still have the ids of this version.
					w.rebuild(persistent("img:1"))
					w.settles(model.RolloutPaused, model.RolloutClustersDiffer)
				}, abc...)
			})
		})
	}
}

// Fault: A unit is gone after a restore.
// Expected: It is repaired if no other runs in its place. Without access to Kubernetes, that takes a resume.
func TestLostUnitAfterRestore(t *testing.T) {
	t.Parallel()
	for name, access := range map[string]bool{"access": true, "no access": false} {
		t.Run(name, func(t *testing.T) {
			withRecovery(t, shop("img:1"), inThree(false, &model.Rollout{Wave: new(model.Share("1"))}), func(_ *testing.T, w *recovery) {
				old := w.save()
				w.stop()
				_, err := w.sims["b"].LoseUnit(w.unitIn("b").ID)
				w.must(err)
				w.pass(time.Minute)
				if w.restore(old); !access {
					w.untouched(func() { w.settles(model.RolloutPaused, model.RolloutClustersDiffer) }, abc...)
					w.override(w.file)
				}
				w.untouched(func() { w.settles(model.RolloutComplete, "") }, "a", "c")
				w.serve("img:1", abc...)
			}, func(w *world, _ map[string]*sim.Config) {
				if !access {
					clear(w.specs)
				}
			})
		})
	}
}

// Fault: A deployment with neither policy nor objects is restored.
// Expected: Its clusters go back to the backup by themselves.
func TestRestoreWithNothingToProtect(t *testing.T) {
	withRecovery(t, shop("img:1"), inThree(true, nil), func(_ *testing.T, w *recovery) {
		old := w.save()
		w.release(shop("img:2"))
		w.restore(old)
		w.settles(model.RolloutComplete, "")
		w.serve("img:1", abc...)
	})
}

// Fault: A control plane that 0.9 restored long ago is upgraded, while one of its sites is offline.
// Expected: No record is doubted, and nothing is written.
func TestRestoreOfAnEarlierReleaseIsNotReopened(t *testing.T) {
	withRecovery(t, persistent("img:1"), inThree(true, canaryFirst()), func(t *testing.T, w *recovery) {
		w.setOffline("c", true)
		w.settles(model.RolloutComplete, "")
		file := w.save()
		w.stop()
		w.apply(storage.StageRestore{ID: "OF09", Data: file})
		w.apply(storage.CommitRestore{ID: "OF09", Parts: 1, Sha256: sha256.Sum256(file), Format: storage.DefaultsFormat, Force: true})
		before := w.store.Status().AppliedIndex
		w.nextLeader()
		w.settles(model.RolloutComplete, "")
		if got := w.store.Status().AppliedIndex - before; got > 0 {
			t.Errorf("got %d writes, want none", got)
		}
	})
}

// Fault: A backup from before a newer module is restored, so the recorded unit is gone.
// Expected: The newer unit is found in its place, and stays.
func TestRestoreFindsANewerModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		w := &recovery{world: m.world, stop: m.stop, term: 1, file: cart("a")}
		w.file.Rollout = &model.Rollout{Wave: new(model.Share("1"))}
		m.use(shop(""), "one.wasm")
		w.put(w.file)
		m.finishes("a")
		w.running()
		old := w.save()
		m.use(shop(""), "two.wasm")
		m.compiles("a", "0 of 1")
		m.finishes("a")
		w.running()
		w.untouched(func() {
			w.restore(old)
			w.phase(model.RolloutPaused)
			w.pass(10 * time.Second)
			m.use(shop(""), "two.wasm")
			w.phase(model.RolloutComplete)
			w.running()
		}, "a")
	})
}
