package statebackup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// TestInitialRestoreSkipsDamage takes the newest backup that is whole.
//
// Fault: The newest backup is damaged at a first start.
// Expected: The one before is taken.
func TestInitialRestoreSkipsDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := destination.NewDirectory(dir)
	s := newStore(t, 3)
	m := newManager(t, s, nil, d)
	if _, err := m.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	bad := filepath.Join(dir, "oprc-other-20991231T000000Z-99.backup")
	if err := os.WriteFile(bad, []byte("OPRCBKUP\x01 and no more"), 0o600); err != nil {
		t.Fatal(err)
	}
	fresh := newStore(t, 0)
	newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d).RunInitialRestore(t.Context())
	if _, err := fresh.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		if document, err := r.Get(storage.PackageKey("p2")); document == nil {
			t.Errorf("the backup before the damaged one was not restored: %v", err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// TestInitialRestoreTakesAnyName: the contents of the files, not their names, determine the newest
// backup.
func TestInitialRestoreTakesAnyName(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d destination.Destination) {
		s := newStore(t, 0)
		m := newManager(t, s, nil, d)
		// save makes a package, and a backup of a day before today.
		save := func(file, name string, days int) []byte {
			t.Helper()
			c, err := storage.NewPutPackage(model.Package{Name: name}, storage.Upsert, 0)
			if err != nil {
				t.Fatal(err)
			}
			apply(t, s, c)
			m.deps.Now = func() time.Time { return time.Now().AddDate(0, 0, -days) }
			var b bytes.Buffer
			if err := m.Save(t.Context(), &b, storage.Linearizable, nil); err != nil {
				t.Fatal(err)
			}
			put(t, d, file, b.Bytes())
			return b.Bytes()
		}
		save("oprc-other-20991231T000000Z-99.backup", "first", 4)
		save(destination.FileName("c", backup.Header{CreatedAt: time.Now().AddDate(0, 0, -3), Index: 2}, destination.TriggerExplicit), "second", 3)
		whole := save("pm.backup", "third", 2)
		put(t, d, "cut", whole[:len(whole)-9])
		put(t, d, "notes.txt", []byte("hi"))

		fresh := newStore(t, 0)
		f := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
		var log bytes.Buffer
		f.deps.Logger = slog.New(slog.NewTextHandler(&log, nil))
		f.RunInitialRestore(t.Context())
		if !strings.Contains(log.String(), "began with pm.backup of ") {
			t.Errorf("the newest backup was not restored; log:\n%s", log.String())
		}
		for _, passed := range []string{"name=notes.txt", "name=cut"} {
			if !strings.Contains(log.String(), passed) {
				t.Errorf("the log does not say %s:\n%s", passed, log.String())
			}
		}
	})
}

func put(t testing.TB, d destination.Destination, name string, data []byte) {
	t.Helper()
	if err := d.Put(t.Context(), name, int64(len(data)), func(w io.Writer) error { _, err := w.Write(data); return err }); err != nil {
		t.Fatal(err)
	}
}

// TestInitialRestoreThoughANodeWasLost: changes to the nodes before the backup is available don't
// cancel the restore.
func TestInitialRestoreThoughANodeWasLost(t *testing.T) {
	t.Parallel()
	d := destination.NewDirectory(t.TempDir())
	if _, err := newManager(t, newStore(t, 3), nil, d).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	fresh := newStore(t, 0)
	m := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
	lost := model.Event{At: time.Unix(1, 0), Type: model.EventAlarm, Kind: model.EventAboutNode, Name: "n3", Reason: "VoterLost"}
	apply(t, fresh, storage.RecordEvents{Events: []model.Event{lost}})
	if m.NotReadyReason(t.Context()) == "" {
		t.Error("the cluster begins without its backup")
	}
	m.RunInitialRestore(t.Context())
	if got := reasons(t, fresh); m.NotReadyReason(t.Context()) != "" || !slices.Contains(got, ReasonRestored) {
		t.Errorf("events: %v, want that the backup was restored", got)
	}
}

// TestInitialRestoreWaitsForTheRelease: a backup that a later release made is no damaged one. A node
// that cannot read it restores no older one in its place.
func TestInitialRestoreWaitsForTheRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := destination.NewDirectory(dir)
	if _, err := newManager(t, newStore(t, 3), nil, d).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	later := filepath.Join(dir, destination.FileName("other", backup.Header{CreatedAt: time.Now().Add(time.Second), Index: 99}, destination.TriggerExplicit))
	if err := os.WriteFile(later, fmt.Appendf(nil, "OPRCBKUP%c%100s", backup.Version+1, "what nobody knows yet"), 0o600); err != nil {
		t.Fatal(err)
	}
	fresh := newStore(t, 0)
	m := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
	var version *backup.VersionError
	if err := m.restoreInitial(t.Context()); !errors.As(err, &version) || m.NotReadyReason(t.Context()) == "" {
		t.Errorf("got error %v, want that the node waits; events: %v", err, reasons(t, fresh))
	}
}

// TestInitialRestoreByWrongClocks restores a cluster's latest state, even if an earlier backup has
// a future timestamp or this node's clock is behind.
func TestInitialRestoreByWrongClocks(t *testing.T) {
	t.Parallel()
	day := func(month time.Month) time.Time { return time.Date(2026, month, 1, 0, 0, 0, 0, time.UTC) }
	for name, tt := range map[string]struct{ first, last, now time.Time }{
		"all are right":                 {day(1), day(2), day(3)},
		"the first was made in advance": {day(12), day(2), day(3)},
		"this node is behind":           {day(4), day(5), day(3)},
		"this node is between them":     {day(1), day(5), day(3)},
	} {
		d := destination.NewDirectory(t.TempDir())
		for index, at := range []time.Time{tt.first, tt.last} {
			file := destination.FileName("c", backup.Header{CreatedAt: at, Index: uint64(index)}, destination.TriggerExplicit)
			if err := d.Put(t.Context(), file, 1, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err }); err != nil {
				t.Fatal(err)
			}
		}
		m := newManager(t, newStore(t, 0), nil, d)
		m.deps.Now = func() time.Time { return tt.now }
		if all, err := m.candidates(t.Context(), m.deps.Destinations, m.deps.Logger); err != nil || len(all) != 2 || all[0].file.Index != 1 {
			t.Errorf("%s: the backups are tried in the order %v, %v", name, all, err)
		}
	}
}

func TestInitialRestoreOfNothing(t *testing.T) {
	t.Parallel()
	fresh, d := newStore(t, 0), destination.NewDirectory(t.TempDir())
	put(t, d, "notes.txt", []byte("hi"))
	m := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
	var log bytes.Buffer
	m.deps.Logger = slog.New(slog.NewTextHandler(&log, nil))
	m.RunInitialRestore(t.Context())
	for _, want := range []string{"notes.txt", "began empty: there is no backup in " + d.String()} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log does not say %q:\n%s", want, log.String())
		}
	}
	if m.NotReadyReason(t.Context()) != "" || !slices.Equal(reasons(t, fresh), []string{ReasonNoBackup}) {
		t.Errorf("without any backup: undecided %q, events %v", m.NotReadyReason(t.Context()), reasons(t, fresh))
	}
}

// TestInitialRestoreCancelledByAWrite: the log says that the node no longer waits for a backup.
func TestInitialRestoreCancelledByAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := destination.NewDirectory(t.TempDir())
		put(t, d, "pm.backup", []byte("OPRCBKUP\x01 and no more"))
		fresh := newStore(t, 0)
		m := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty, c.Retry = true, time.Second }, d)
		var log bytes.Buffer
		m.deps.Logger = slog.New(slog.NewTextHandler(&log, nil))
		done := make(chan struct{})
		go func() {
			defer close(done)
			m.RunInitialRestore(t.Context())
		}()
		synctest.Wait()
		c, err := storage.NewPutPackage(model.Package{Name: "early"}, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, fresh, c)
		<-done
		for _, want := range []string{"turn backup.restore_if_empty off", "a client wrote to the cluster first"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("the log does not say %q:\n%s", want, log.String())
			}
		}
	})
}
