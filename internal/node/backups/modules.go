package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/backup"
)

// Modules are not in the backup file, because a restore holds that in memory. They lie beside it,
// named by their hashes, and are never removed: an older backup or a copy of one may need them.

const (
	// sharedModules is the folder in which a destination keeps the modules of all its backups.
	sharedModules = "modules"
	// ownModules follows the name of a saved backup, and gives the folder with its modules.
	ownModules = ".modules"
)

// ModuleStore is where the control plane keeps modules.
type ModuleStore interface {
	// Open returns a module and its size. It asks the other nodes if this one lacks it.
	Open(ctx context.Context, id string) (io.ReadCloser, int64, error)
	// Put stores a module, and refuses content that does not have the id.
	Put(ctx context.Context, id string, size int64, module io.Reader) (int64, error)
}

// ModuleFolders returns where the modules of a backup file may be: first the folder that belongs to
// the file, then the one that a destination shares.
func ModuleFolders(name string) []string { return []string{name + ownModules, sharedModules} }

// Inspect is backup.Inspect that also returns the sorted ids of the modules that a backup names.
func Inspect(r io.Reader) (h backup.Header, named []string, err error) {
	ids := map[string]bool{}
	h, err = backup.Read(r, func(key, value []byte) error {
		for _, id := range modules.NamedBy(key, value) {
			ids[id] = true
		}
		return nil
	})
	return h, slices.Sorted(maps.Keys(ids)), err
}

// namedIn returns the modules that the backup in a spool names.
func namedIn(s *spool) ([]string, error) {
	size, err := s.size()
	if err != nil {
		return nil, err
	}
	_, named, err := Inspect(io.NewSectionReader(s.file, 0, size))
	return named, err
}

func moduleName(id string) string { return id + ".wasm" }

// sizesIn returns the sizes of the files in a folder, by name.
func sizesIn(ctx context.Context, folder Destination) (map[string]int64, error) {
	files, err := folder.ListAll(ctx)
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Name] = f.Size
	}
	return sizes, err
}

// saveModules copies the modules of a backup that a destination lacks. A module that the control
// plane can't supply is no error: a document may name one on another server.
func (m *Manager) saveModules(ctx context.Context, d Destination, file *spool) error {
	named, err := namedIn(file)
	if err != nil || len(named) == 0 {
		return err
	}
	folder := d.Folder(sharedModules)
	present, err := sizesIn(ctx, folder)
	if err != nil {
		return err
	}
	for _, id := range named {
		if present[moduleName(id)] > 0 {
			continue
		}
		module, size, err := m.deps.Modules.Open(ctx, id)
		if err != nil {
			m.deps.Logger.Warn("backup lacks a module", "destination", d.String(), "module", id, "err", err)
			continue
		}
		if err := errors.Join(saveModule(ctx, folder, id, size, module), module.Close()); err != nil {
			return fmt.Errorf("module %s: %w", id, err)
		}
	}
	return nil
}

// saveModule writes a module and reads it back. It removes a copy that it could not verify, because
// later backups trust what they find.
func saveModule(ctx context.Context, folder Destination, id string, size int64, module io.Reader) error {
	err := folder.Put(ctx, moduleName(id), size, func(w io.Writer) error {
		_, err := io.Copy(w, module)
		return err
	})
	if err != nil {
		return err
	}
	written, err := folder.Open(ctx, moduleName(id))
	if err == nil {
		var got string
		got, _, err = modules.Hash(written)
		if err = errors.Join(err, written.Close()); err == nil && got != id {
			err = &modules.MismatchError{Got: got, Want: id}
		}
	}
	if err != nil {
		return errors.Join(fmt.Errorf("read it again: %w", err), folder.Remove(ctx, moduleName(id)))
	}
	return nil
}

// restoreModules stores the modules of a backup, and returns those that are missing, damaged or
// refused. An error means that another attempt may succeed.
func (m *Manager) restoreModules(ctx context.Context, c candidate, file *spool) (lacking []string, err error) {
	if lacking, err = namedIn(file); err != nil {
		return nil, err
	}
	for _, name := range ModuleFolders(c.file.Name) {
		if len(lacking) == 0 {
			break
		}
		folder := c.from.Folder(name)
		present, err := sizesIn(ctx, folder)
		if err != nil {
			return nil, err
		}
		var left []string
		for _, id := range lacking {
			restored := false
			if size := present[moduleName(id)]; size > 0 {
				if restored, err = m.restoreModule(ctx, folder, id, size); err != nil {
					return nil, fmt.Errorf("module %s: %w", id, err)
				}
			}
			if !restored {
				left = append(left, id)
			}
		}
		lacking = left
	}
	return lacking, nil
}

func (m *Manager) restoreModule(ctx context.Context, folder Destination, id string, size int64) (restored bool, err error) {
	source, err := folder.Open(ctx, moduleName(id))
	if err != nil {
		return false, err
	}
	defer func() { _ = source.Close() }() // only read
	watched := &watchedReader{Reader: source}
	_, err = m.deps.Modules.Put(ctx, id, size, watched)
	if err == nil || watched.err != nil || model.CodeOf(err) == model.CodeUnavailable {
		return err == nil, err
	}
	m.deps.Logger.Error("module was not restored", "folder", folder.String(), "module", id, "err", err)
	return false, nil
}
