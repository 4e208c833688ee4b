package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// warns checks how many events have a reason.
func (w *world) warns(reason string, want int) {
	w.Helper()
	got := 0
	_, err := w.Store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return storage.ListEvents(r, storage.EventQuery{}, func(e model.Event, _ []byte) (bool, error) {
			if e.Reason == reason && e.Type == model.EventWarning {
				got++
			}
			return true, nil
		})
	})
	if w.must(err); got != want {
		w.Errorf("got %d warnings with the reason %s, want %d", got, reason, want)
	}
}

// Fault: the export or the receipt of the last backup is cut short, and a user reads the backup twice.
// Expected: it is marked, with one Warning. A new one is made at once, and keep counts only intact ones.
func TestADamagedBackupIsReplaced(t *testing.T) {
	for _, suffix := range []string{".gz", ".sha256"} {
		t.Run(suffix, func(t *testing.T) {
			inWorld(t, 1, 1, func(w *world) {
				w.elect()
				w.pass(4 * day)
				last := w.list("s0")[0]
				w.must(os.Truncate(w.files("s0/" + last.ID + "*" + suffix)[0], 10))
				for range 2 {
					if _, err := w.VerifyAndOpen(w.Context(), w.list("s0")[0]); model.CodeOf(err) != model.CodeConflict {
						w.Errorf("got %v, want that it is damaged", err)
					}
				}
				w.pass(5 * time.Minute)
				if all := w.list("s0"); len(all) != 4 || all[0].Damaged || all[1].ID != last.ID || !all[1].Damaged {
					w.Errorf("got %+v, want a new backup, the damaged one, and two more", all)
				}
				w.pass(4 * day)
				if left := w.files("s0/" + last.ID + "*"); len(left) > 0 {
					w.Errorf("%q are left after four more backups", left)
				}
				w.warns(model.ReasonObjectBackupDamaged, 1)
				w.warns(model.ReasonObjectBackupVanished, 0)
			})
		})
	}
}

func TestAMendedBackupLosesItsMark(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		_, err := w.request("s0")
		w.must(err)
		file := w.list("s0")[0].Files[0]
		whole, err := os.ReadFile(file)
		w.must(err)
		for _, content := range [][]byte{whole[1:], whole} {
			w.must(os.WriteFile(file, content, 0o600))
			if _, err := w.VerifyAndOpen(w.Context(), w.list("s0")[0]); w.list("s0")[0].Damaged != (len(content) < len(whole)) {
				w.Errorf("with %d of %d bytes: got %v and %+v", len(content), len(whole), err, w.list("s0"))
			}
		}
	})
}

// Fault: one of two directories is unmounted while a leader runs, and again between two leaders.
// Expected: each time there is one Warning, for all sites.
func TestVanishedBackupsAreReported(t *testing.T) {
	inWorld(t, 3, 2, func(w *world) {
		w.elect()
		w.pass(5 * day)
		w.elect()
		w.pass(day)
		w.warns(model.ReasonObjectBackupVanished, 0)
		w.must(os.RemoveAll(w.Destinations[0].Directory))
		w.pass(2 * time.Hour)
		w.warns(model.ReasonObjectBackupVanished, 1)
		w.depose()
		w.must(os.RemoveAll(w.Destinations[0].Directory))
		w.elect()
		w.warns(model.ReasonObjectBackupVanished, 2)
	})
}

// Fault: A listing begins just before a backup is stored, with no time between them, and ends after that backup.
// Expected: The backup that it lacks is not said to have vanished.
func TestAnOvertakenListingHasLostNothing(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		k := &keeper{Scheduler: NewScheduler(Deps{Archive: w.Archive, Metrics: metrics.NewSet()}), key: w.subject().Key}
		k.read(w.Context())
		earlier := k.list(w.Context(), listing{})
		_, _, err := w.BackUpOnRequest(w.Context(), w.subject(), "s0", func(context.Context, objects.Output) (int, error) { return 0, nil })
		w.must(err)
		k.learn(w.Context(), k.list(w.Context(), listing{}))
		k.learn(w.Context(), earlier)
		w.warns(model.ReasonObjectBackupVanished, 0)
	})
}

// Fault: A bucket is added beside the directory, and the next leader finds it empty.
// Expected: No backup is said to have vanished.
func TestANewBucketHasLostNothing(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.pass(2 * day)
		w.depose()
		w.Destinations = append(w.Destinations, Destination{Destination: destination.NewDirectory(w.T.TempDir()), SettingName: "backup.s3"})
		w.elect()
		w.pass(day)
		w.warns(model.ReasonObjectBackupVanished, 0)
	})
}

// Fault: a pinned backup has lost its receipt, another is dated in the future, and in the end the policy is gone.
// Expected: retention removes none of them. The one from the future is not the latest.
func TestWhatRetentionLeavesAlone(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		const pinned, future = "19990101T000000Z-00000001", "20990101T000000Z-00000001"
		s := w.subject()
		planted := []string{pinned + destination.ExportSuffix, pinned + pinSuffix, future + destination.ExportSuffix, future + ".requested-99-" + incarnationOf(&s.Deployment) + ".sha256"}
		for _, name := range planted {
			w.must(w.put(w.Context(), w.Destinations[0], s.folderOf("s0"), name, 1, strings.NewReader("x")))
		}
		for range 4 {
			_, err := w.request("s0")
			w.must(err)
		}
		w.holds("s0", "100r 100r 100r 99r")
		if latest, err := Latest(w.list("s0")); err != nil || latest.ID == future || !strings.Contains(FutureBackupWarning(w.list("s0")), future) || len(w.files("s0/"+pinned+"*")) != 2 {
			w.Errorf("the latest is %s (%v), and the files are %q", latest.ID, err, w.files("s0/*"))
		}
		document, err := model.EncodeDeployment(model.Deployment{Key: "till", PackageName: "p", ClassKey: "C"})
		w.must(err)
		w.apply(storage.PutDeployment{Key: "till", Package: "p", Class: "C", Document: document})
		for range 6 {
			_, err := w.request("s0")
			w.must(err)
		}
		w.holds("s0", strings.Repeat("100r ", 9)+"99r")
	})
}

// withSites returns an archive that has seven backups of each site.
func withSites(tb testing.TB, sites int) *Archive {
	dir := tb.TempDir()
	for site := range sites {
		folder := filepath.Join(dir, rootFolder, "till/default", fmt.Sprint("s", site))
		if err := os.MkdirAll(folder, 0o700); err != nil {
			tb.Fatal(err)
		}
		for i := range 7 * 2 {
			name := fmt.Sprintf("2020010%dT000000Z-00000000%s", 1+i/2, []string{destination.ExportSuffix, ".scheduled-1-a.sha256"}[i%2])
			if err := os.WriteFile(filepath.Join(folder, name), []byte("x"), 0o600); err != nil {
				tb.Fatal(err)
			}
		}
	}
	return &Archive{Destinations: []Destination{{Destination: destination.NewDirectory(dir)}}}
}

func TestTheListOfASiteReadsNoOtherSite(t *testing.T) {
	t.Parallel()
	a := withSites(t, 11)
	for cluster, want := range map[string]int{"s1": 7, "": 77, "s": 0, "..": 0, "s1/../s2": 0} {
		if got, err := a.List(t.Context(), "till", cluster); err != nil || len(got) != want {
			t.Errorf("%q: got %d backups, %v, want %d", cluster, len(got), err, want)
		}
	}
}

func BenchmarkListOneSite(b *testing.B) {
	for _, sites := range []int{10, 1000} {
		b.Run(fmt.Sprint("sites=", sites), func(b *testing.B) {
			a := withSites(b, sites)
			for b.Loop() {
				if got, err := a.List(b.Context(), "till", "s1"); err != nil || len(got) != 7 {
					b.Fatal(got, err)
				}
			}
		})
	}
}
