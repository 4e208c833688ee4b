package statebackup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

func byDefault(c *Config) { c.Interval, c.IsDefault, c.Count = DefaultInterval, true, 3 }

// lead runs a manager's work as the leader, until stop is called or the test ends.
func lead(t *testing.T, m *Manager) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() { m.Lead(ctx, 1) })
	done.Go(func() { m.RunWarningUpdates(ctx) })
	stop = func() {
		cancel()
		done.Wait()
	}
	t.Cleanup(stop)
	synctest.Wait()
	return stop
}

// wantAfter lets time pass, and then counts the backups of a store that have a mark.
func wantAfter(t *testing.T, pause time.Duration, d destination.Destination, s *memory.Store, kind destination.Trigger, want int) {
	t.Helper()
	<-time.After(pause)
	synctest.Wait()
	files, err := d.List(t.Context())
	got := 0
	for _, f := range files {
		if f.Trigger == kind && f.ClusterID == s.Status().ClusterID {
			got++
		}
	}
	if err != nil || got != want {
		t.Fatalf("got %d backups with the mark %q, want %d: %v, %v", got, kind, want, files, err)
	}
}

func putPackage(t *testing.T, s *memory.Store) {
	t.Helper()
	put, err := storage.NewPutPackage(model.Package{Name: "shop"}, storage.Upsert, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, put)
}

func runNow(t *testing.T, m *Manager) model.StoredBackup {
	t.Helper()
	made, err := m.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return made[0]
}

func TestDefaultScheduleBeginsWithTheFirstPackage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, d := newStore(t, 0), destination.NewDirectory(t.TempDir())
		lead(t, newManager(t, s, byDefault, d))
		wantAfter(t, 2*time.Hour, d, s, destination.TriggerHourly, 0)
		putPackage(t, s)
		wantAfter(t, 10*time.Second, d, s, destination.TriggerHourly, 1)
		wantAfter(t, 59*time.Minute, d, s, destination.TriggerHourly, 1)
		wantAfter(t, 2*time.Minute, d, s, destination.TriggerHourly, 2)
	})
}

// Fault: A nightly job asks for backups, and the default schedule makes many more.
// Expected: Each kind keeps its own count.
func TestHourlyBackupsPushOutNoOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, d := newStore(t, 1), destination.NewDirectory(t.TempDir())
		m := newManager(t, s, byDefault, d)
		lead(t, m)
		for night := range 4 {
			<-time.After(time.Minute)
			runNow(t, m)
			wantAfter(t, 5*time.Hour, d, s, destination.TriggerExplicit, min(night+1, 3))
			wantAfter(t, 0, d, s, destination.TriggerHourly, 3)
		}
	})
}

// Fault: The control plane is installed anew, without a restore, and gets a package.
// Expected: No destination gets a backup that would hide the real one, until an operator asks for one.
func TestDefaultScheduleHidesNoOtherControlPlane(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "copied.backup"} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			d, second := destination.NewDirectory(dir), destination.NewDirectory(t.TempDir())
			former := newManager(t, newStore(t, 5), nil, d)
			kept := runNow(t, former).Name
			if name != "" {
				if err := os.Rename(filepath.Join(dir, kept), filepath.Join(dir, name)); err != nil {
					t.Fatal(err)
				}
				kept = name
			}
			s := newStore(t, 1)
			m := newManager(t, s, byDefault, d, second)
			lead(t, m)
			putSite(t, s, storage.Site{Token: "a"})
			<-time.After(time.Minute)
			putSite(t, s, storage.Site{})
			wantAfter(t, 10*time.Minute, d, s, destination.TriggerHourly, 0)
			wantAfter(t, 0, second, s, destination.TriggerHourly, 0)
			wantAfter(t, 0, d, s, destination.TriggerRevocation, 0)
			if got := m.Warning(); !strings.Contains(got, kept) {
				t.Errorf("the warning is %q, want one that names %s", got, kept)
			}
			runNow(t, m)
			<-time.After(time.Minute)
			runNow(t, former) // a control plane that shares the destination stops nothing
			wantAfter(t, time.Hour, d, s, destination.TriggerHourly, 1)
			if got := m.Warning(); got != "" {
				t.Errorf("the warning stays: %s", got)
			}
		})
	}
}

func TestDefaultScheduleGoesOnAfterARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := destination.NewDirectory(t.TempDir())
		runNow(t, newManager(t, newStore(t, 5), nil, d))
		s := newStore(t, 0)
		m := newManager(t, s, func(c *Config) { byDefault(c); c.RestoreIfEmpty = true }, d)
		m.RunInitialRestore(t.Context())
		lead(t, m)
		wantAfter(t, 10*time.Second, d, s, destination.TriggerHourly, 1)
		if got := m.Warning(); got != "" {
			t.Errorf("got the warning %q", got)
		}
	})
}
