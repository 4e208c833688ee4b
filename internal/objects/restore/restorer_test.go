package restore

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	backupfile "github.com/oprc/oprc-pm/storage/backup"
)

func (w *world) serves(want string) {
	if w.Helper(); w.served() != want {
		w.Errorf("the class serves %q, want %q", w.served(), want)
	}
}

func (w *world) says(f facts, parts ...string) {
	w.Helper()
	for _, part := range parts {
		if !strings.Contains(f.Message, part) {
			w.Errorf("the restore is %s and says %q, want %q in it", f.Step, f.Message, part)
		}
	}
}

// stall requests a restore at a site without room for a second claim, and waits until it is stuck.
func (w *world) stall() facts {
	w.Helper()
	w.set("bad")
	w.sim.SetFaults(sim.Faults{Volumes: platform.ClaimsNeverBind})
	w.request(w.good)
	return w.until("it is stuck", func(f facts) bool { return f.Stuck })
}

// Fault: A version changes, creates and deletes objects. After a restore, the user wants that state back.
// Expected: Both restores are exact, and the claims take turns. A new unit, and one that lost its Deployment, find the live claim.
func TestARestoreCanBeUndone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("bad")
		w.must(w.sim.Gateway().Put(class, "created", []byte("1")))
		w.must(w.sim.Gateway().Delete(class, "deleted"))
		ids := func() string {
			list, _ := w.sim.Gateway().List(class)
			return strings.Join(slices.Sorted(slices.Values(list)), " ")
		}
		first := w.restore(w.good)
		if w.serves("good"); ids() != "a deleted z" || first.Claim != first.Replaces+"-b" || first.Deletes != nil {
			w.Errorf("got the objects %s and %+v", ids(), first.RestoreClaims)
		}
		w.deploy("till:2", "more")
		w.must(w.sim.DeleteObject("deployments", w.facts().units[0].CRMID+"-odgm"))
		wait.For(w.Context(), 2*time.Minute)
		w.serves("good")
		second := w.restore(w.backup(first.SavedAs))
		if w.serves("bad"); ids() != "a created z" || second.Claim != first.Replaces || second.Deletes.SavedAs != first.SavedAs {
			w.Errorf("got the objects %s and %+v", ids(), second.RestoreClaims)
		}
		w.isTidy()
	})
}

// Fault: The live claim is deleted, and the cluster then refuses a release.
// Expected: The restore works, and says that it saved nothing. The release then runs on the restored objects.
func TestTheClaimIsGone(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, image := range []string{"till:2", "till:3"} { // the second time, a replaced claim exists
			w.restore(w.good)
			unit := w.facts().units[0]
			w.must(w.sim.DeleteObject("persistentvolumeclaims", unit.LiveClaim()))
			w.must(w.sim.EvictGrid(unit.CRMID))
			w.put(image, strings.ReplaceAll(image, ":", ""))
			w.until("the release is refused", func(f facts) bool { return f.deployment.RolloutStatus.Phase == model.RolloutFailed })
			w.serves("")
			w.request(w.good)
			w.says(w.reaches(model.RestoreDone), "nothing was saved", unit.LiveClaim()+" is gone")
			w.until("one unit is left", func(f facts) bool { return len(f.units) == 1 })
			w.runs(image)
			w.serves("good")
		}
	})
}

// Fault: A site has no room for a second claim, and a release comes meanwhile.
// Expected: The restore waits and says so. The release waits for it without a deadline, and both end once there is room.
func TestAReleaseWaitsForARestore(t *testing.T) {
	inWorld(t, func(w *world) {
		w.says(w.stall(), "room for a second claim")
		w.put("till:2", "more")
		wait.For(w.Context(), time.Hour)
		if s := w.facts().deployment.RolloutStatus; s.Phase != model.RolloutProgressing || s.Cause != model.CauseRestore {
			w.Errorf("the rollout is %+v", s)
		}
		w.serves("bad")
		w.sim.SetFaults(sim.Faults{})
		w.runs("till:2")
		if w.serves("good"); w.facts().SavedAs == "" {
			w.Error("the release began before the replaced objects were saved")
		}
	})
}

// Fault: Before the switch, the deployment moves to another project, or the control plane is restored from an earlier backup.
// Expected: The restore is canceled.
func TestARestoreLosesItsRight(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]func(w *world, earlier []byte){
		"another project": func(w *world, _ []byte) {
			record, err := storage.NewProjectRecord(model.Project{Name: "other"})
			w.must(err)
			w.apply(storage.PutAccess{Records: []storage.AccessRecord{record}})
			w.apply(storage.MovePackages{Names: []string{"shops"}, Project: "other"})
		},
		"restored from a backup": func(w *world, earlier []byte) {
			w.depose()
			_, _, err := backupfile.Restore(w.Context(), w.store, bytes.NewReader(earlier), backupfile.RestoreOptions{Force: true})
			w.must(err)
			w.elect()
		},
	} {
		t.Run(reason, func(t *testing.T) {
			inWorld(t, func(w *world) {
				var state bytes.Buffer
				_, err := backupfile.Save(w.Context(), w.store, &state, backupfile.SaveOptions{Node: "n", Driver: "test", Dir: w.TempDir(), At: time.Now()})
				w.must(err)
				w.stall()
				change(w, state.Bytes())
				w.sim.SetFaults(sim.Faults{})
				w.says(w.reaches(model.RestoreCanceled), reason)
				w.serves("bad")
				w.isTidy()
			})
		})
	}
}

// Fault: New nodes get a state that was saved while a restore was filling. That restore has ended since.
// Expected: It is reported as done, with the backup of the replaced objects, and later writes stay.
func TestAnOldRecordLearnsOfItsSwitch(t *testing.T) {
	inWorld(t, func(w *world) {
		old := w.stall().ObjectRestore
		w.sim.SetFaults(sim.Faults{})
		done := w.restored()
		w.set("later")
		w.depose()
		wait.For(w.Context(), time.Hour)
		old.Restored = "another state"
		command, err := done.Replace(old)
		w.must(err)
		w.apply(command)
		w.elect()
		if got := w.until("it has ended", func(f facts) bool { return f.Step.HasEnded() }); got.Step != model.RestoreDone || got.SavedAs != done.SavedAs {
			w.Errorf("got %s with the backup %q, want Done with %q", got.Step, got.SavedAs, done.SavedAs)
		}
		if got := w.facts().SwitchedAt; got.After(done.EndedAt) {
			w.Errorf("the switch is dated %v, after the end at %v", got, done.EndedAt)
		}
		w.serves("later")
	})
}

// Fault: The backup is damaged, is gone, or has a partition that the data grid lacks.
// Expected: The restore is canceled with the reason, and leaves no trace.
func TestABackupThatCannotBeRestored(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("bad")
		f := w.facts()
		for reason, spoil := range map[string]func(file string) error{
			"is damaged":  func(file string) error { return os.Truncate(file, 10) },
			"is gone":     os.Remove,
			"partition 1": func(string) error { return nil },
		} {
			made, _, err := w.archive.BackUpOnRequest(w.Context(), &backup.Subject{Deployment: f.deployment, Owner: f.presentOwner}, site, func(_ context.Context, to objects.Output) (int, error) {
				_, err := io.WriteString(to, `{"oprc_pm_export":1,"deployment":"till","collections":["shops.Till"]}`+"\n"+`{"id":"a"}`+"\n"+`{"id":"b","partition":1}`+"\n"+`{"count":2}`+"\n")
				return 2, err
			})
			w.must(err)
			b := w.backup(made.ID)
			w.must(spoil(b.Files[0]))
			w.request(b)
			w.says(w.reaches(model.RestoreCanceled), reason)
			wait.For(w.Context(), 10*time.Second)
			w.serves("bad")
			w.isTidy()
		}
	})
}

// Fault: Newer backups push the one that is being restored out of the rotation.
// Expected: Retention spares it until the restore has ended, and never removes the backup of replaced objects.
func TestRetentionSparesARestore(t *testing.T) {
	inWorld(t, func(w *world) {
		w.putDeployment(model.Deployment{Key: key, PackageName: "shops", ClassKey: "Till", TargetEnvs: []string{site}, Backup: &model.BackupPolicy{Interval: "24h", Keep: new(uint32(1))}})
		w.stall()
		w.backUp()
		w.sim.SetFaults(sim.Faults{})
		saved := w.restored().SavedAs
		w.serves("good")
		newest := w.backUp()
		if all := w.backups(); len(all) != 2 || all[0].ID != newest.ID || all[1].ID != saved || !all[1].Replaced {
			w.Errorf("got the backups %+v", all)
		}
	})
}

// Fault: No data grid starts on the replaced claim.
// Expected: The restore ends after a while, and says so. The next one waits for a person, because that claim has the only copy.
func TestTheReplacedClaimIsUnreadable(t *testing.T) {
	inWorld(t, func(w *world) {
		first := w.request(w.good)
		w.afterCall.Store(new(func(*http.Request) {
			if f := w.facts(); f.Step == model.RestoreSaving || f.Claim == first.Replaces {
				_ = w.sim.DeleteObject("deployments", first.Replaces+"-isolated") // it may not exist
			}
		}))
		w.says(w.restored(), "can't be read", "they stay on claim "+first.Replaces)
		w.request(w.good)
		wait.For(w.Context(), 30*time.Minute)
		w.says(w.facts(), "no backup has the objects", "delete pvc "+first.Replaces)
		w.afterCall.Store(nil)
		w.must(w.sim.DeleteObject("persistentvolumeclaims", first.Replaces))
		w.restored()
	})
}

// Fault: The destination fails after the switch, each time after all objects were read.
// Expected: The restore is stuck, tries ever more rarely, and holds up no release. A user can give the save up.
func TestASaveThatFails(t *testing.T) {
	inWorld(t, func(w *world) {
		var attempts atomic.Int64
		w.depose()
		w.archive.SpareBytes = func(string) (int64, error) { attempts.Add(1); return 0, nil }
		w.elect()
		w.runs("till:1")
		w.request(w.good)
		w.says(w.until("it is stuck", func(f facts) bool { return f.Stuck }), "does not fit")
		w.deploy("till:2", "more")
		if wait.For(w.Context(), 30*time.Minute); attempts.Load() > 20 {
			w.Errorf("it read all objects %d times in half an hour", attempts.Load())
		}
		command, err := records.Cancel(new(w.facts().ObjectRestore))
		w.must(err)
		w.apply(command)
		w.says(w.restored(), "were not saved, because a user asked")
		w.isTidy()
	})
}

// Fault: Somebody makes both claims live.
// Expected: No new data grid starts, and the unit names both.
func TestTwoLiveClaims(t *testing.T) {
	inWorld(t, func(w *world) {
		f := w.restore(w.good)
		w.apply(storage.DeleteDeployment{Key: key})
		w.until("the record is removed with the deployment", func(f facts) bool { return f.ID == "" })
		w.must(w.sim.DeleteObject("persistentvolumeclaims", f.Replaces))
		w.createClaim(f.Replaces)
		w.put("till:1")
		w.until("the unit names both", func(now facts) bool {
			return len(now.units) == 1 && strings.Contains(now.units[0].LastError, f.Replaces+" and "+f.Claim+" both exist")
		})
		w.serves("")
	})
}

func (w *world) createClaim(name string) {
	body := `{"metadata":{"name":"` + name + `"},"spec":{"accessModes":["ReadWriteOncePod"],"resources":{"requests":{"storage":"1Gi"}}}}`
	request, err := http.NewRequestWithContext(w.Context(), http.MethodPost, w.sim.URL()+"/api/v1/namespaces/"+site+"/persistentvolumeclaims", strings.NewReader(body))
	w.must(err)
	response, err := w.network.Transport().RoundTrip(request)
	w.must(err)
	w.must(response.Body.Close())
}
