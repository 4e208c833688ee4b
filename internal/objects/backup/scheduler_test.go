package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func refused(context.Context, string, string) error {
	return fmt.Errorf("dial a private address: %w", syscall.ECONNREFUSED)
}

// Fault: In one month, the leader changes every eight hours, a site is offline for four days, the destination is
// down for two, and a site loses its objects.
// Expected: Each site gets one backup a day when it can. Each trouble is reported once, and ends by itself. The
// last backup with the lost objects stays.
func TestAMonthOfBackups(t *testing.T) {
	inWorld(t, 3, 1, func(w *world) {
		days := func(n int) {
			for range 3 * n {
				w.elect()
				w.pass(day / 3)
			}
		}
		w.elect()
		w.pass(30 * time.Second) // the next leader interrupts the first backups
		w.holds("s0", "")
		days(1)
		w.set(func() { clear(w.made); w.writes = 0 })
		days(7)
		for _, site := range w.sites {
			w.holds(site, "100 100 100")
			if times := w.made[site]; len(times) != 7 || (times[6].Sub(times[0])-6*day).Abs() > pollInterval {
				w.Errorf("%s was backed up at %v, want at the same time on seven days", site, times)
			}
		}
		if s := w.subject().BackupStatus; w.writes > 21 || s.Objects != 300 || s.Clusters != 3 || s.Size != 3*w.list("s0")[0].Size {
			w.Errorf("got %d writes for 21 backups, and the status %+v", w.writes, s)
		}

		w.set(func() { w.offline = "s1" })
		days(4)
		w.says(model.ReasonObjectBackupOverdue, "cluster s1 is overdue: the cluster is offline")
		w.holds("s1", "100 100 100")
		w.set(func() { w.offline = "" })
		w.pass(time.Minute + pollInterval)
		w.says(model.ReasonObjectsBackedUp, "")

		w.set(func() { w.fault = refused })
		days(2)
		w.says(model.ReasonObjectBackupOverdue, "overdue: place-0: connection refused")
		if s := w.subject().BackupStatus; s.Objects != 300 {
			w.Errorf("a leader that can't list forgot the last backups: %+v", s)
		}
		w.set(func() { w.fault = nil })
		w.pass(time.Hour + 2*time.Minute)
		w.says(model.ReasonObjectsBackedUp, "")

		good := w.list("s2")[0]
		w.set(func() { w.objects["s2"] = 0 })
		days(8)
		w.holds("s2", "0 0 0 100p")
		w.says(model.ReasonObjectBackupPinned, good.ID)
		if _, err := Latest(w.list("s2")); err == nil || !strings.Contains(err.Error(), good.ID) || !strings.Contains(err.Error(), w.list("s2")[0].ID) {
			w.Errorf("latest: got %v, want a refusal that names both backups", err)
		}
		w.set(func() { w.objects["s2"] = 120 })
		days(7)
		w.holds("s2", "120 120 120 100p")
		if b, err := Latest(w.list("s2")); err != nil || b.Objects != 120 {
			w.Errorf("latest, after the objects have grown back: got %d objects and %v", b.Objects, err)
		}
		w.must(os.Remove(w.files("s2/*.pinned")[0]))
		days(2)
		w.holds("s2", "120 120 120")

		const fine, overdue = model.ReasonObjectsBackedUp, model.ReasonObjectBackupOverdue
		want := []string{model.ReasonAwaitingBackup, fine, overdue, fine, model.ReasonObjectBackupFailed, overdue, fine, model.ReasonObjectBackupPinned, fine}
		if !slices.Equal(w.reasons, want) || len(w.files("*/*")) != 18 {
			w.Errorf("got the reasons %v, want %v; got %d files, want 18", w.reasons, want, len(w.files("*/*")))
		}
	})
}

func TestBackupsAreSpreadAndFewAtOnce(t *testing.T) {
	inWorld(t, 24, 1, func(w *world) {
		w.elect()
		w.pass(day + time.Hour)
		hours := map[int]bool{}
		for _, site := range w.sites {
			hours[w.list(site)[0].CreatedAt.Hour()] = true
		}
		if w.most != atOnce-1 || len(hours) < 12 {
			w.Errorf("got %d at once, in %d different hours", w.most, len(hours))
		}
	})
}

func TestAChangeOfLeaderDoesNotPutOffTheFirstDeadline(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.offline = "s0"
		for range 13 {
			w.elect()
			w.says(model.ReasonAwaitingBackup, "")
			w.pass(59 * time.Minute)
		}
		w.says(model.ReasonObjectBackupOverdue, "offline")
	})
}

// Fault: One of two destinations takes no file for two days.
// Expected: The other one gets its daily backups and no more, and the deployment is overdue.
func TestRetriesLeaveTheOtherDestinationAlone(t *testing.T) {
	inWorld(t, 1, 2, func(w *world) {
		w.fault = func(_ context.Context, call, _ string) error { return map[string]error{"put": syscall.EACCES}[call] }
		w.elect()
		w.pass(2 * day)
		if w.says(model.ReasonObjectBackupOverdue, "place-0: permission denied"); len(w.made["s0"]) != 3 {
			w.Errorf("got backups at %v, want the first one and two more", w.made["s0"])
		}
	})
}

// Fault: A backup breaks at each of its steps, and its files can't be removed.
// Expected: It is not listed, the next attempt succeeds, and a later one removes the files.
func TestAnInterruptedBackupDoesNotCount(t *testing.T) {
	for name, c := range map[string]struct {
		suffix string
		fault  func(ctx context.Context) error
		says   string
	}{
		"other bytes": {".gz", func(context.Context) error { return errGarble }, "differs"},
		"hung upload": {".gz", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, "stood still"},
		"no receipt":  {".sha256", func(context.Context) error { return syscall.EIO }, "input/output"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, 1, func(w *world) {
				w.fault = func(ctx context.Context, call, name string) error {
					if call == "put" && strings.HasSuffix(name, c.suffix) {
						return c.fault(ctx)
					}
					return map[string]error{"remove": syscall.EIO}[call]
				}
				w.elect()
				w.pass(10 * time.Minute)
				w.says(model.ReasonObjectBackupFailed, c.says)
				w.holds("s0", "")
				w.set(func() { w.fault = nil })
				w.pass(10 * time.Minute)
				w.holds("s0", "100")
				if w.pass(2 * day); len(w.files("*/*")) != 6 {
					w.Errorf("got the files %v, want those of three backups", w.files("*/*"))
				}
			})
		})
	}
}

func TestRequestedBackupsRotateAmongThemselves(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(2 * time.Minute)
		for range 5 {
			w.set(func() { w.objects["s0"]++ })
			_, err := w.request("s0")
			w.must(err)
		}
		if w.holds("s0", "105r 104r 103r 100"); w.subject().BackupStatus.Objects != 105 {
			w.Errorf("the leader has not learned of the last one: %+v", w.subject().BackupStatus)
		}
	})
}

func TestTheBackupsOfADeletedDeploymentStay(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(day)
		w.apply(storage.DeleteDeployment{Key: "till"})
		w.apply(storage.RecordUnitStatus{Deployment: "till", Generation: 2, Forget: true, Remove: []storage.UnitRef{{Cluster: "s0", Unit: "u"}}})
		w.pass(3 * day)
		w.set(func() { w.objects["s0"] = 0 })
		w.deploy()
		w.pass(50 * time.Minute)
		w.says(model.ReasonAwaitingBackup, "time for a restore")
		w.set(func() { w.objects["s0"] = 90 })
		w.pass(4 * day)
		w.holds("s0", "90 90 90 100 100")
	})
}

func TestAHungDestinationIsOverdue(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(time.Hour)
		mounted := make(chan struct{})
		defer close(mounted)
		w.set(func() { w.fault = func(context.Context, string, string) error { <-mounted; return nil } })
		w.pass(36 * time.Hour)
		w.says(model.ReasonObjectBackupOverdue, "")
	})
}

func TestAFailureEndsAlsoIfNoBackupIsDue(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(2 * time.Minute)
		w.set(func() { w.fault = refused })
		w.elect()
		w.pass(4 * time.Minute)
		w.says(model.ReasonObjectBackupFailed, "refused")
		w.set(func() { w.fault = nil })
		w.pass(10 * time.Minute)
		w.says(model.ReasonObjectsBackedUp, "")
		w.holds("s0", "100")
	})
}

// After a failed release, an operator reads "Last backup" to learn whether the objects can be brought back.
func TestTheStatusCountsABackupBeforeAChange(t *testing.T) {
	inWorld(t, 8, 1, func(w *world) {
		w.elect()
		w.pass(10 * time.Minute)
		writes := w.writes
		var release sync.WaitGroup
		for _, site := range w.sites {
			w.set(func() { w.objects[site] = 1000 })
			release.Go(func() {
				if err := w.scheduler.BackUpBeforeChange(w.Context(), "till", site, 2); err != nil {
					w.Error(err)
				}
			})
			w.pass(time.Second)
		}
		release.Wait()
		w.pass(2 * pollInterval)
		if got := w.subject().BackupStatus.Objects; got != 8000 || w.writes-writes > 2 {
			w.Errorf("got %d objects after %d writes, want 8000 after at most 2", got, w.writes-writes)
		}
	})
}

func TestKeepSparesRescuedBackups(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		const rescues = 5
		for range rescues {
			_, err := w.scheduler.BackUpAfterFullVolume(w.Context(), "till", "s0")
			w.must(err)
			w.pass(day)
			_, err = w.request("s0")
			w.must(err)
		}
		kinds := map[string]int{}
		for _, b := range w.list("s0") {
			kinds[b.Kind()]++
		}
		if kinds["rescued"] != rescues || kinds["requested"] >= rescues {
			w.Errorf("got %v, want all rescued backups, and fewer requested ones", kinds)
		}
	})
}

func TestARestoreMakesOneBackupDue(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(3 * day)
		w.set(func() { w.objects["s0"] = 90 })
		done := storage.ObjectRestore{Created: *w.subject().CreatedAt, ObjectRestore: model.ObjectRestore{
			ID: "r", Deployment: "till", Cluster: "s0", Step: model.RestoreDone, SwitchedAt: time.Now(), EndedAt: time.Now(),
		}}
		command, err := done.Replace(done, model.Event{At: time.Now(), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: "till", Reason: model.ReasonRestoreDone})
		w.must(err)
		w.apply(command)
		for range 2 {
			w.pass(time.Minute + time.Second)
			w.holds("s0", "90 100 100 100")
			w.elect()
		}
		w.pass(day)
		w.holds("s0", "90 90 100")
	})
}

// Fault: More sites have thin links than the leader has turns.
// Expected: The other sites get their backups meanwhile, within those turns.
func TestSlowSitesHoldUpNoOthers(t *testing.T) {
	inWorld(t, 10, 1, func(w *world) {
		slow, quick := w.sites[:5], w.sites[5:]
		for _, site := range slow {
			w.set(func() { w.objects[site] = slowCount })
		}
		w.elect()
		w.pass(3 * time.Minute)
		for _, site := range quick {
			w.holds(site, "100")
		}
		w.pass(time.Hour)
		if w.holds(slow[4], "777"); w.most != len(slow)+atOnce-1 {
			w.Errorf("%d exports ran at once", w.most)
		}
	})
}

func TestWorkForOneSiteListsNoOther(t *testing.T) {
	inWorld(t, 3, 1, func(w *world) {
		w.elect()
		w.pass(10 * time.Minute)
		var walked []string
		w.set(func() {
			w.objects["s1"] = 150
			w.fault = func(_ context.Context, call, name string) error {
				if call == "walk" {
					w.set(func() { walked = append(walked, filepath.Base(name)) })
				}
				return nil
			}
		})
		_, err := w.request("s1")
		w.must(err)
		w.set(func() { w.objects["s1"] = 170 })
		w.must(w.scheduler.BackUpBeforeChange(w.Context(), "till", "s1", 2))
		w.pass(2 * pollInterval)
		if got := slices.Compact(walked); !slices.Equal(got, []string{"s1"}) || w.subject().BackupStatus.Objects != 370 {
			w.Errorf("got listings of %q and %d objects, want only s1 and 370", got, w.subject().BackupStatus.Objects)
		}
	})
}

// Fault: A bucket has four backups and is full, and keep is lowered to one.
// Expected: The next backup fails and makes room, and the one after it succeeds.
func TestALowerKeepMakesRoomInAFullBucket(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		s := w.subject()
		request := func() error {
			_, _, err := w.BackUpOnRequest(w.Context(), s, "s0", func(ctx context.Context, to objects.Output) (int, error) { return w.export(ctx, nil, nil, "s0", to) })
			return err
		}
		s.Backup.Keep = new(uint32(7))
		for range 4 {
			w.must(request())
		}
		w.fault = func(_ context.Context, call, _ string) error {
			if call == "put" && len(w.files("s0/*.gz")) >= 4 {
				return errors.New("bucket quota exceeded")
			}
			return nil
		}
		s.Backup.Keep = new(uint32(1))
		if request() == nil {
			w.Error("the bucket was not full")
		}
		w.holds("s0", "100r")
		w.must(request())
	})
}
