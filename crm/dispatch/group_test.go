package dispatch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// memberKeys are the deployments of these tests. Each has a persistent class, whose key is its own in title case.
var memberKeys = []string{"cart", "stock", "prices"}

func classOfMember(key string) string { return strings.ToUpper(key[:1]) + key[1:] }

// application returns package shop with the images of the first members, as in "1 bad". An image with a plus has a
// second method, so its data grid is replaced.
func application(images string) model.Package {
	whole := model.Package{Name: "shop"}
	for i, image := range strings.Fields(images) {
		p, class := persistent("img:"+image), classOfMember(memberKeys[i])
		if plain, hasMore := strings.CutSuffix(image, "+"); hasMore {
			p = persistent("img:"+plain, "more")
		}
		p.Classes[0].Key, p.Functions[0].Key = class, class+".add"
		for j := range p.Classes[0].FunctionBindings {
			p.Classes[0].FunctionBindings[j].FunctionKey = class + ".add"
		}
		whole.Classes, whole.Functions = append(whole.Classes, p.Classes[0]), append(whole.Functions, p.Functions[0])
	}
	whole.SetDefaults()
	return whole
}

// memberOf returns a member of a group, which checks each site in turn and rolls back.
func memberOf(group, key string) model.Deployment {
	d := atEdge("edge", failsAtFirstSite())
	d.Key, d.ClassKey, d.Rollout.Group = key, classOfMember(key), group
	return d
}

func (w *world) putCommand(d model.Deployment) storage.Command {
	document, err := model.EncodeDeployment(d)
	w.must(err)
	return storage.PutDeployment{Key: d.Key, Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments()}
}

// applyAll stores the application and its members in one command, as apply does. edits change each member.
func (w *world) applyAll(images string, edits ...func(*model.Deployment)) {
	w.t.Helper()
	p := application(images)
	document, err := model.EncodePackage(p)
	w.must(err)
	tags, dependencies, classes := p.IndexTerms()
	all := storage.Together{Commands: []storage.Command{storage.PutPackage{Name: p.Name, Document: document, Tags: tags, Dependencies: dependencies, Classes: classes}}}
	for _, key := range memberKeys[:len(p.Classes)] {
		d := memberOf("shop", key)
		for _, edit := range edits {
			edit(&d)
		}
		all.Commands = append(all.Commands, w.putCommand(d))
	}
	w.apply(all)
}

func (w *world) releaseAll(images string, edits ...func(*model.Deployment)) {
	w.t.Helper()
	w.applyAll(images, edits...)
	w.pass(10 * time.Minute)
}

func (w *world) member(key string) *model.Deployment {
	s, _ := w.situation(key)
	return &s.Deployment
}

func (w *world) historyOf(key string) rollout.History {
	revisions, err := (&Dispatcher{cfg: w.cfg, deps: Deps{Store: w.store}}).newRun(w.t.Context(), 1).records.loadRevisions(w.t.Context(), key)
	w.must(err)
	return revisions
}

// undoAll stores the documents of a group's rollback, as the API does.
func (w *world) undoAll(number uint64, keys ...string) {
	w.t.Helper()
	var histories []rollout.History
	for _, key := range keys {
		histories = append(histories, w.historyOf(key))
	}
	var all storage.Together
	for i, h := range rollout.PadHistories(histories) {
		all.Commands = append(all.Commands, w.putCommand(h.Find(number).Restore(w.member(keys[i]))))
	}
	w.apply(all)
	w.pass(10 * time.Minute)
}

// versionsAt returns the images of the members' units at a site, as in "1/2".
func (w *world) versionsAt(site string) string {
	var images []string
	for _, key := range memberKeys {
		var own []string
		for _, unit := range w.sims[site].Units() {
			if unit.Unit.ClassKey == classOfMember(key) {
				own = append(own, strings.TrimPrefix(*unit.Unit.Functions[0].ProvisionConfig.ContainerImage, "img:"))
			}
		}
		if len(own) > 0 {
			images = append(images, strings.Join(own, "+"))
		}
	}
	return strings.Join(images, "/")
}

// groupIs checks the versions at a, b and c, and the revision and phase that all members report.
func (w *world) groupIs(want string) {
	w.t.Helper()
	s := w.member("cart").RolloutStatus
	got := fmt.Sprintf("%s %s %s: %d %s", w.versionsAt("a"), w.versionsAt("b"), w.versionsAt("c"), s.Revision, s.Phase)
	if got != want {
		w.t.Fatalf("got %q, want %q: %s\n%+v", got, want, s.Text(), w.member("cart").Conditions)
	}
	for _, key := range s.GroupMembers() {
		if other := w.member(key).RolloutStatus; other.Revision != s.Revision || other.Text() != s.Text() || other.Phase != s.Phase {
			w.t.Errorf("%s has the status %+v, but cart has %+v", key, other, s)
		}
	}
}

// changesAt returns a text that differs if a unit at a site has changed or restarted.
func (w *world) changesAt(site string) string {
	var texts []string
	for _, key := range memberKeys {
		s, _ := w.situation(key)
		for _, u := range s.Units {
			if u.Cluster == site {
				texts = append(texts, fmt.Sprint(u.ID, u.Content(), u.LastTransitionTime, u.GridPod))
			}
		}
	}
	return strings.Join(texts, "\n")
}

// withGroup is withSites, with cart and stock in a group at revision 1.
func withGroup(t *testing.T, test func(t *testing.T, w *world), edits ...func(*model.Deployment)) {
	withFleet(t, application("1 1"), func(t *testing.T, w *world) {
		w.through = nil
		w.backUpBefore = func(context.Context, string, string, uint64) error { return nil }
		w.stopLeader = w.lead(1)
		w.releaseAll("1 1", edits...)
		w.groupIs("1/1 1/1 1/1: 1 Complete")
		test(t, w)
	})
}

func pausesOnFailure(d *model.Deployment) { d.Rollout.OnFailure = model.OnFailurePause }

// Fault: Both members change, and one fails its check at the first site.
// Expected: Both go back there, and nothing happens at the other sites. A fix for the bad one then releases both.
func TestAGroupGoesBackAsOne(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.throwsIn("a")
		before := w.changesAt("b")
		w.releaseAll("2 bad")
		w.groupIs("1/1 1/1 1/1: 3 Complete")
		if got := w.changesAt("b"); got != before {
			t.Errorf("b has changed:\n%s\nwas\n%s", got, before)
		}
		for _, key := range memberKeys[:2] {
			why := w.historyOf(key).Find(2).Rejected
			if why == nil || why.Cluster != "a" || !strings.Contains(why.Cause, "method add of stock") || w.member(key).PinnedTo() != 1 {
				t.Errorf("%s: got the rejection %+v and the pin %d, want the check of stock in a, and 1", key, why, w.member(key).PinnedTo())
			}
		}
		w.releaseAll("2 2")
		w.groupIs("2/2 2/2 2/2: 4 Complete")
		if h := w.historyOf("cart"); !h.Rejects(2) || h.Rejects(4) {
			t.Errorf("want only the combination of revision 2 rejected: %+v", h)
		}
	})
}

// Fault: A new version of one member breaks another, which has not changed.
// Expected: The check of the unchanged member fails the release.
func TestAnUnchangedMemberIsChecked(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.applyAll("2 1", pausesOnFailure)
		for begun := time.Now(); w.versionsAt("b") != "2/1" && time.Since(begun) < 10*time.Minute; {
			w.pass(100 * time.Millisecond)
		}
		w.sims["b"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Class: "shop.Stock", MethodsThrow: "no"}}})
		w.pass(10 * time.Minute)
		w.groupIs("2/1 2/1 1/1: 2 Failed")
		w.sims["b"].SetFaults(sim.Faults{})
		w.releaseAll("3 1", pausesOnFailure)
		w.groupIs("3/1 3/1 3/1: 3 Complete")
		if s, _ := w.situation("stock"); s.Units[0].Revision != 1 || s.Deployment.Revision != 3 {
			t.Errorf("got stock at revision %d with a unit of %d, want 3 with its unit of 1", s.Deployment.Revision, s.Units[0].Revision)
		}
	})
}

// Fault: A release that has reached two sites is replaced by one that changes only the other member, and is bad.
// Expected: It goes in waves, although those sites have a part of it already.
func TestAPartOfAReleaseIsNoHeadStart(t *testing.T) {
	withGroup(t, func(_ *testing.T, w *world) {
		w.setWindow("c", "Fri 03:00-03:30 UTC")
		w.releaseAll("2 1", pausesOnFailure)
		w.groupIs("2/1 2/1 1/1: 2 Progressing")
		w.throwsIn("a")
		w.releaseAll("2 bad", pausesOnFailure)
		w.groupIs("2/bad 2/1 1/1: 3 Failed")
	})
}

func TestRunningDeploymentsJoinAGroup(t *testing.T) {
	withFleet(t, application("1 1"), func(t *testing.T, w *world) {
		w.through = nil
		w.lead(1)
		alone := func(d *model.Deployment) { d.Rollout.Group = "" }
		for _, images := range []string{"1 1", "2 1", "3 1"} {
			w.releaseAll(images, alone)
		}
		before := w.changesAt("a")
		w.setOffline("b", true)
		w.setOffline("c", true)
		w.releaseAll("3 1")
		if w.groupIs("3/1 3/1 3/1: 4 Complete"); w.changesAt("a") != before {
			t.Errorf("a has changed:\n%s\nwas\n%s", w.changesAt("a"), before)
		}
		w.setOffline("b", false)
		w.setOffline("c", false)
		w.releaseAll("4 2")
		w.groupIs("4/2 4/2 4/2: 5 Complete")
		w.undoAll(4, "cart", "stock")
		w.groupIs("3/1 3/1 3/1: 6 Complete")
		w.releaseAll("3 5", alone)
		if w.groupIs("3/5 3/5 3/5: 6 Complete"); w.member("stock").Revision != 7 || w.member("cart").RolloutStatus.Group != "" {
			t.Errorf("after leaving: got stock at revision %d, and %+v", w.member("stock").Revision, w.member("cart").RolloutStatus)
		}
	})
}

// Fault: Two deployments join a group in the write that brings a bad version.
// Expected: They go back to what they ran before.
func TestAChangeWhileJoiningIsTheNextRevision(t *testing.T) {
	withFleet(t, application("1 1"), func(_ *testing.T, w *world) {
		w.through = nil
		w.lead(1)
		w.releaseAll("1 1", func(d *model.Deployment) { d.Rollout.Group = "" })
		w.throwsIn("a")
		w.releaseAll("2 bad")
		w.groupIs("1/1 1/1 1/1: 4 Complete")
	})
}

// Fault: A deployment whose first rollout has failed at one site joins a group, and the group's release is held.
// Expected: Its units serve on, although the group's good revision lacks it.
func TestAMemberThatNeverPassedServesOn(t *testing.T) {
	withGroup(t, func(_ *testing.T, w *world) {
		w.throwsIn("c")
		w.applyWithStatelessPrices("1 1 bad", func(d *model.Deployment) {
			if d.Key == "prices" {
				d.Rollout.Group, d.Rollout.OnFailure = "", model.OnFailurePause
			}
		})
		w.groupIs("1/1/bad 1/1/bad 1/1/bad: 1 Complete")
		w.applyWithStatelessPrices("1 1 2", func(d *model.Deployment) { d.Rollout.Canary = &[]string{"a"} })
		w.groupIs("1/1/2 1/1/bad 1/1/bad: 3 Paused")
	})
}

// applyWithStatelessPrices is releaseAll with a class without objects for prices. No leader sees the package in between.
func (w *world) applyWithStatelessPrices(images string, edits ...func(*model.Deployment)) {
	p := application(images)
	p.Classes[2].StateSpec = nil
	for i := range p.Classes[2].FunctionBindings {
		p.Classes[2].FunctionBindings[i].Stateless = true
	}
	w.stopLeader()
	w.applyAll(images, edits...)
	w.putPackage(p)
	w.stopLeader = w.lead(w.store.term.Load() + 1)
	w.pass(10 * time.Minute)
}

// Fault: A release with a new member fails at the second site.
// Expected: The member is withdrawn, and no repair spreads it. It comes back with the next release.
func TestANewMemberIsWithdrawn(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.throwsIn("b")
		w.applyWithStatelessPrices("2 1 bad")
		w.groupIs("1/1 1/1 1/1: 3 Complete")
		if d := w.member("prices"); !d.IsWithdrawn() || !slices.Contains(w.events("prices"), model.ReasonWithdrawn) || strings.Contains(fmt.Sprint(w.effects("c")), "prices") {
			t.Errorf("got %+v, the events %v, and in c %v", d.Rollout, w.events("prices"), w.effects("c"))
		}
		w.applyWithStatelessPrices("2 1 1")
		w.groupIs("2/1/1 2/1/1 2/1/1: 4 Complete")
		w.undoAll(3, memberKeys...)
		w.groupIs("1/1 1/1 1/1: 5 Complete")
	})
}

// Fault: The new member has objects, so its units stay where the failed release has started them.
// Expected: Its status names those sites (R13), and the next release reaches them.
func TestAWithdrawnMemberNamesTheUnitsThatStay(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.throwsIn("b")
		w.releaseAll("2 1 bad")
		w.groupIs("1/1/bad 1/1/bad 1/1: 3 Complete")
		if got, want := fmt.Sprint(w.member("prices").Conditions), "it still has units in a, b, which stay if they may hold objects"; !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
		w.releaseAll("2 1 1")
		w.groupIs("2/1/1 2/1/1 2/1/1: 4 Complete")
	})
}

// Fault: A site is cordoned, so it takes no unit of a new member.
// Expected: It keeps the old revision, and the status names it. It catches up once it can.
func TestASiteThatRefusesANewMemberIsBehind(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.edit("b", func(c *model.Cluster) { c.Cordoned = true })
		w.releaseAll("2 1 1")
		w.groupIs("2/1/1 1/1 2/1/1: 2 Complete")
		if text := w.member("cart").RolloutStatus.Text(); !strings.Contains(text, "held in b: it takes no unit of the new member prices") {
			t.Errorf("the status says %q", text)
		}
		w.edit("b", func(c *model.Cluster) { c.Cordoned = false })
		w.pass(10 * time.Minute)
		w.groupIs("2/1/1 2/1/1 2/1/1: 2 Complete")
	})
}

func TestAFrozenSiteGetsNoNewMember(t *testing.T) {
	withGroup(t, func(_ *testing.T, w *world) {
		w.setWindow("b", model.WindowNever)
		w.releaseAll("1 1 1")
		w.groupIs("1/1/1 1/1 1/1/1: 2 Complete")
	})
}

func TestMembersThatDisagreeHoldReleases(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		says := func(want string) {
			t.Helper()
			if s := w.member("cart").RolloutStatus; s.Cause != model.CauseGroup || !strings.Contains(s.Message, want) {
				t.Errorf("got the cause %q and %q, want %q", s.Cause, s.Message, want)
			}
		}
		w.releaseAll("2 2", func(d *model.Deployment) { d.Rollout.Wave = new(model.Share(fmt.Sprint(len(d.Key)))) })
		w.groupIs("1/1 1/1 1/1: 2 Paused")
		says("cart and stock differ in rollout.wave")
		w.releaseAll("2 2")
		w.undoAll(1, "cart", "stock")
		w.put(memberOf("shop", "stock"))
		w.pass(10 * time.Minute)
		w.groupIs("1/1 1/1 1/1: 4 Paused")
		says("rollout.return_to still pins cart, but not stock")
	})
}

// Fault: One member loses its plan, while another changes and a third thing breaks: a site loses a unit.
// Expected: No release begins, and the lost unit is repaired.
func TestAMemberWithoutAPlanHoldsOnlyReleases(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.releaseAll("2 2", func(d *model.Deployment) {
			if d.Key == "stock" {
				d.Functions = []model.FunctionDeploymentSpec{{FunctionKey: "unknown"}}
			}
		})
		s, _ := w.situation("cart")
		w.must(w.sims["a"].DeleteObject("classruntimes", platform.ResourceName(s.Units[0].ID)))
		w.pass(10 * time.Minute)
		w.groupIs("1/1 1/1 1/1: 1 Complete")
		if text := w.member("cart").Status.LastError; !strings.HasPrefix(text, "group shop waits for deployment stock: ") {
			t.Errorf("cart says %q", text)
		}
	})
}

// Fault: A window closes at some moment of a change, and one member's change takes longer to begin.
// Expected: The site ends with both new versions, or with both old ones.
func TestAClosingWindowRevokesAllMembersOrNone(t *testing.T) {
	t.Parallel()
	for after := 5 * time.Millisecond; after < 10*time.Second; after *= 3 {
		t.Run(after.String(), func(t *testing.T) {
			withGroup(t, func(t *testing.T, w *world) {
				w.stopLeader()
				w.cfg.SettledPollInterval = pollOverDays
				w.lead(2)
				w.edit("a", func(c *model.Cluster) { c.Window, c.MaxConcurrency = "01:00-01:30 UTC", new(uint32(1)) })
				w.setWindow("b", model.WindowNever)
				w.setWindow("c", model.WindowNever)
				w.sims["a"].SetFaults(sim.Faults{Latency: sim.Duration(50 * time.Millisecond)})
				w.passUntil("01:29")
				w.pass(time.Minute - after)
				w.releaseAll("2+ 2")
				if got := w.versionsAt("a"); got != "1/1" && got != "2/2" {
					t.Errorf("got %s", got)
				}
				w.passUntil("01:20")
				w.groupIs("2/2 1/1 1/1: 2 Complete")
			})
		})
	}
}

// Fault: The backup of an unchanged member fails at the first site.
// Expected: The site waits for it. Each other site changes after the backups of both members.
func TestASiteWaitsForTheBackupsOfAllMembers(t *testing.T) {
	backsUp := func(d *model.Deployment) { d.Backup = &model.BackupPolicy{Interval: "24h", BeforeChange: true} }
	withGroup(t, func(t *testing.T, w *world) {
		var mu sync.Mutex
		var made []string
		w.backUpBefore = func(_ context.Context, key, site string, revision uint64) error {
			if key == "stock" && site == "a" {
				return errors.New("the share is full")
			}
			mu.Lock()
			defer mu.Unlock()
			made = append(made, fmt.Sprintf("%s in %s before %d with %s", key, site, revision, w.versionsAt(site)))
			return nil
		}
		w.stopLeader()
		w.lead(2)
		w.releaseAll("2 1", backsUp)
		w.groupIs("1/1 2/1 2/1: 2 Complete")
		mu.Lock()
		defer mu.Unlock()
		for _, want := range []string{"cart in b", "stock in b", "cart in c", "stock in c"} {
			if !slices.Contains(made, want+" before 2 with 1/1") {
				t.Errorf("got the backups %q, want one of %s", made, want)
			}
		}
	}, backsUp)
}

func TestAGroupKeepsANumberForAllMembersOrNone(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		for i := range 13 {
			w.applyAll(fmt.Sprint(i+2, " 1"), func(d *model.Deployment) { d.Rollout.Wave, d.Rollout.Check = nil, nil })
			w.pass(time.Minute)
		}
		for _, key := range memberKeys[:2] {
			var numbers []uint64
			for _, r := range w.historyOf(key) {
				numbers = append(numbers, r.Revision)
			}
			if got, want := fmt.Sprint(numbers), "[1 5 6 7 8 9 10 11 12 13 14]"; got != want {
				t.Errorf("%s: got %s, want %s, because stock's units are those of revision 1", key, got, want)
			}
		}
	})
}

func TestADeletedMemberLeavesItsGroup(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		w.apply(storage.DeleteDeployment{Key: "stock"})
		w.pass(10 * time.Minute)
		w.groupIs("1 1 1: 1 Complete")
		w.releaseAll("2")
		w.groupIs("2 2 2: 2 Complete")
		if got := w.member("cart").RolloutStatus.GroupMembers(); !slices.Equal(got, []string{"cart"}) {
			t.Errorf("got the members %v", got)
		}
	})
}

// Fault: A group's release fails its check at night, and is rolled back.
// Expected: All members need attention, also under a new leader, until a user changes one of them or the package.
// A user's own undo needs none.
func TestARollbackNeedsAttention(t *testing.T) {
	for name, change := range map[string]func(w *world){
		"the package": func(w *world) { w.putPackage(application("1 1")) },
		"all files":   func(w *world) { w.applyAll("2 2") },
		"one member": func(w *world) {
			d := w.member("stock")
			d.ChangeRollout(func(r *model.Rollout) { r.Paused = true })
			w.apply(w.putCommand(*d))
		},
		"an undo": func(w *world) {
			w.releaseAll("2 2")
			w.undoAll(1, "cart", "stock")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withGroup(t, func(t *testing.T, w *world) {
				w.throwsIn("a")
				w.releaseAll("2 bad")
				w.stopLeader()
				w.stopLeader = w.lead(2)
				w.pass(time.Hour)
				for _, key := range memberKeys[:2] {
					s := w.member(key).Summary()
					if s.State != model.StateDegraded || s.RolledBack == nil || s.RolledBack.Revision != 2 || s.RolledBack.Cluster != "a" {
						t.Fatalf("got %+v, want a rollback of revision 2, which failed in a", s)
					}
					contains(t, s.Why, "method add of stock")
				}
				change(w)
				w.pass(10 * time.Minute)
				for _, key := range memberKeys[:2] {
					if got := w.member(key).RolledBack(); got != nil {
						t.Errorf("%s: got %+v, want no rollback that needs attention", key, got)
					}
				}
			})
		})
	}
}
