package statebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// folderStore is a ModuleStore that counts how often it is read.
type folderStore struct {
	modules.Folder
	opened int
}

func (s *folderStore) Open(_ context.Context, id string) (io.ReadCloser, int64, error) {
	s.opened++
	return s.Folder.Open(id)
}

func (s *folderStore) Put(_ context.Context, id string, _ int64, module io.Reader) (int64, error) {
	return s.Folder.Put(id, module)
}

// withModules returns a state whose packages name modules, those modules, and their ids.
func withModules(t *testing.T, contents ...string) (s *memory.Store, held *folderStore, ids []string) {
	t.Helper()
	s, held = newStore(t, 0), &folderStore{Folder: modules.NewFolder(t.TempDir())}
	for i, content := range contents {
		id, err := held.PutBytes([]byte(content))
		if err != nil {
			t.Fatal(err)
		}
		url := "http://pm/api/v1/artifacts/" + id
		c, err := storage.NewPutPackage(model.Package{
			Name: fmt.Sprintf("p%d", i), Functions: []model.Function{{Key: "f", ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: &url}}},
		}, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, c)
		ids = append(ids, id)
	}
	return s, held, ids
}

// TestModulesLieBesideTheBackups: each is copied once, outlives pruning, and is no backup itself.
//
// Fault: A control plane starts from a destination where one module is damaged.
// Expected: It has the other modules, and an event names that one.
func TestModulesLieBesideTheBackups(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d destination.Destination) {
		s, held, ids := withModules(t, "whole", "damaged")
		m := newManager(t, s, func(c *Config) { c.Count = 1 }, d)
		m.deps.Modules = held
		for hours := range 2 {
			m.deps.Now = func() time.Time { return time.Now().Add(time.Duration(hours-2) * time.Hour) }
			if _, err := m.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if files, err := d.ListAll(t.Context()); err != nil || len(files) != 1 || held.opened != 2 {
			t.Fatalf("got files %v (%v) and %d copies of modules, want 1 and 2", files, err, held.opened)
		}

		put(t, d.Folder(sharedModules), moduleName(ids[1]), []byte("damages"))
		fresh, restored, _ := withModules(t)
		f := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
		f.deps.Modules = restored
		f.RunInitialRestore(t.Context())
		if !restored.Has(ids[0]) {
			t.Error("the intact module is not back")
		}
		var alarms []string
		if _, err := fresh.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
			return storage.ListEvents(r, storage.EventQuery{}, func(e model.Event, _ []byte) (bool, error) {
				if e.Type == model.EventAlarm {
					alarms = append(alarms, e.Message)
				}
				return true, nil
			})
		}); err != nil || len(alarms) != 1 || !strings.HasSuffix(alarms[0], ": "+ids[1]) {
			t.Errorf("got alarms %q (%v), want one that names %s", alarms, err, ids[1])
		}
	})
}

// Fault: The shared copy of a module is damaged; later no node has a new module that a package needs.
// Expected: The next backup mends the copy. Those without the new module fail, and the whole one stays.
func TestBackupsWithoutANeededModuleFail(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d destination.Destination) {
		s, held, ids := withModules(t, "first")
		m := newManager(t, s, func(c *Config) { c.Count, c.ModuleURL = 1, "http://pm/api/v1/artifacts" }, d)
		m.deps.Modules = held
		hour := -10
		run := func() ([]model.StoredBackup, error) {
			hour++
			m.deps.Now = func() time.Time { return time.Now().Add(time.Duration(hour) * time.Hour) }
			return m.Run(t.Context())
		}
		if _, err := run(); err != nil {
			t.Fatal(err)
		}
		put(t, d.Folder(sharedModules), moduleName(ids[0]), []byte("fir5t"))
		whole, err := run()
		if err = errors.Join(err, checkCopy(t.Context(), d.Folder(sharedModules), ids[0])); err != nil {
			t.Fatalf("after the copy was damaged: %v", err)
		}

		lost := modules.IDOf([]byte("lost"))
		c, err := storage.NewPutPackage(model.Package{
			Name: "new", Functions: []model.Function{{Key: "f", ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: new(m.cfg.ModuleURL + "/" + lost)}}},
		}, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, c)
		for range 3 {
			if _, err := run(); err == nil || !strings.Contains(err.Error(), lost) {
				t.Errorf("got %v, want an error that names the module", err)
			}
		}
		files, err := d.List(t.Context())
		slices.SortFunc(files, destination.NewestFirst)
		if err != nil || len(files) != 2 || files[1].Name != whole[0].Name || m.metrics.failed.Get() != 3 {
			t.Errorf("got %v (%v) and %d failures, want the newest backup, %s and 3", files, err, m.metrics.failed.Get(), whole[0].Name)
		}
	})
}

// withFolder is a destination whose subdirectory is another one.
type withFolder struct {
	destination.Destination
	folder destination.Destination
}

func (w withFolder) Folder(string) destination.Destination { return w.folder }

// TestModuleThatCannotBeReadBack: the documents are saved, the run fails, and no bad copy stays for
// the next backup to trust.
func TestModuleThatCannotBeReadBack(t *testing.T) {
	t.Parallel()
	s, held, ids := withModules(t, "module")
	folder := &corrupting{Destination: destination.NewDirectory(t.TempDir()), bad: true}
	d := withFolder{destination.NewDirectory(t.TempDir()), folder}
	m := newManager(t, s, nil, d)
	m.deps.Modules = held
	if _, err := m.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "is kept, but lacks modules: module "+ids[0]) {
		t.Errorf("got %v, want an error that names the module", err)
	}
	if files, err := d.List(t.Context()); err != nil || len(files) != 1 {
		t.Errorf("got backups %v (%v), want one", files, err)
	}
	if files, err := folder.ListAll(t.Context()); err != nil || len(files) != 0 {
		t.Errorf("got modules %v (%v), want none", files, err)
	}
}
