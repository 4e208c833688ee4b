package statebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/destination"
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

// Modules lists the sorted ids of the modules that a backup names. Needed are those without which it is
// not whole, see modules.Names.Needed.
type Modules struct{ Named, Needed []string }

// Inspect is backup.Inspect that also returns the modules of a backup.
func Inspect(r io.Reader) (backup.Header, Modules, error) {
	var names modules.Names
	h, err := backup.Read(r, func(key, value []byte) error {
		names.Add(key, value)
		return nil
	})
	return h, Modules{names.All(), names.Needed(h.ModuleURL)}, err
}

// modulesIn returns the modules of the backup in a spool.
func modulesIn(s *spool) (Modules, error) {
	size, err := s.size()
	if err != nil {
		return Modules{}, err
	}
	_, found, err := Inspect(io.NewSectionReader(s.file, 0, size))
	return found, err
}

func moduleName(id string) string { return id + ".wasm" }

// sizesIn returns the sizes of the files in a folder, by name.
func sizesIn(ctx context.Context, folder destination.Destination) (map[string]int64, error) {
	files, err := folder.ListAll(ctx)
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Name] = f.Size
	}
	return sizes, err
}

// verifyEvery is how long a module's copy at a destination is trusted, as long as it keeps its size.
const verifyEvery = 24 * time.Hour

// verifiedCopy is a copy of a module that had the right hash.
type verifiedCopy struct {
	size int64
	at   time.Time
}

// isIntact reports whether a folder has a module. size is that of its file there, or 0.
func (m *Manager) isIntact(ctx context.Context, folder destination.Destination, id string, size int64) (bool, error) {
	key := folder.String() + " " + id
	if size == 0 || m.verified[key].size == size {
		return size > 0, nil
	}
	err := checkCopy(ctx, folder, id)
	if errors.As(err, new(*modules.MismatchError)) {
		m.deps.Logger.Warn("the copy of a module is damaged", "folder", folder.String(), "module", id)
		return false, nil
	}
	if err == nil {
		m.verified[key] = verifiedCopy{size, m.deps.Now()}
	}
	return err == nil, err
}

// checkCopy reads a module in a folder, and compares it with its id.
func checkCopy(ctx context.Context, folder destination.Destination, id string) error {
	module, err := folder.Open(ctx, moduleName(id))
	if err != nil {
		return err
	}
	got, _, err := modules.Hash(module)
	if err = errors.Join(err, module.Close()); err == nil && got != id {
		return &modules.MismatchError{Got: got, Want: id}
	}
	return err
}

// saveModules copies the modules of a backup that a destination lacks, or has in a damaged copy. A module
// that the control plane can't supply is an error only if it is needed: a document may name one on
// another server.
func (m *Manager) saveModules(ctx context.Context, d destination.Destination, file *spool) error {
	found, err := modulesIn(file)
	if err != nil || len(found.Named) == 0 {
		return err
	}
	folder := d.Folder(sharedModules)
	present, err := sizesIn(ctx, folder)
	if err != nil {
		return err
	}
	var lacking []string
	for _, id := range found.Named {
		if intact, err := m.isIntact(ctx, folder, id, present[moduleName(id)]); err != nil {
			return fmt.Errorf("module %s: %w", id, err)
		} else if intact {
			continue
		}
		module, size, err := m.deps.Modules.Open(ctx, id)
		if err != nil {
			m.deps.Logger.Warn("backup lacks a module", "destination", d.String(), "module", id, "err", err)
			if slices.Contains(found.Needed, id) {
				lacking = append(lacking, id)
			}
			continue
		}
		if err := errors.Join(saveModule(ctx, folder, id, size, module), module.Close()); err != nil {
			return fmt.Errorf("module %s: %w", id, err)
		}
		m.verified[folder.String()+" "+id] = verifiedCopy{size, m.deps.Now()}
	}
	if len(lacking) > 0 {
		return fmt.Errorf("deployments need %s that no node supplies, such as %s", model.Counted(len(lacking), "module"), lacking[0])
	}
	return nil
}

// isWhole reports whether a destination has a backup with all modules that it needs.
func (m *Manager) isWhole(ctx context.Context, d destination.Destination, f destination.File) (bool, error) {
	source, err := d.Open(ctx, f.Name)
	if err != nil {
		return false, err
	}
	defer func() { _ = source.Close() }() // only read
	watched := &watchedReader{Reader: source}
	_, found, damage := Inspect(watched)
	if watched.err != nil || damage != nil {
		return false, watched.err
	}
	folder := d.Folder(sharedModules)
	present, err := sizesIn(ctx, folder)
	for _, id := range found.Needed {
		if intact, unread := m.isIntact(ctx, folder, id, present[moduleName(id)]); !intact {
			return false, errors.Join(err, unread)
		}
	}
	return true, nil
}

// saveModule writes a module and reads it back. It removes a copy that it could not verify.
func saveModule(ctx context.Context, folder destination.Destination, id string, size int64, module io.Reader) error {
	err := folder.Put(ctx, moduleName(id), size, func(w io.Writer) error {
		_, err := io.Copy(w, module)
		return err
	})
	if err != nil {
		return err
	}
	if err := checkCopy(ctx, folder, id); err != nil {
		return errors.Join(fmt.Errorf("read it again: %w", err), folder.Remove(ctx, moduleName(id)))
	}
	return nil
}

// restoreModules stores the modules of a backup, and returns those that are missing, damaged or
// refused. An error means that another attempt may succeed.
func (m *Manager) restoreModules(ctx context.Context, c candidate, file *spool) (lacking []string, err error) {
	found, err := modulesIn(file)
	if err != nil {
		return nil, err
	}
	lacking = found.Named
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

func (m *Manager) restoreModule(ctx context.Context, folder destination.Destination, id string, size int64) (restored bool, err error) {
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
