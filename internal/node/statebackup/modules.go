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

// WebAssembly modules are not part of the backup file, because a restore holds the whole file in memory. Modules are
// stored next to the backup, named by their hashes. They are never removed, because an older backup, or a copy of a
// backup, may need them.

const (
	// sharedModules is the folder in which a destination keeps the modules of all its backups.
	sharedModules = "modules"
	// ownModules is appended to the name of a saved backup file to form the name of the folder with that backup's
	// modules.
	ownModules = ".modules"
)

// ModuleStore is where the control plane keeps modules.
type ModuleStore interface {
	// Open returns a module and its size. It asks the other nodes if this one lacks it.
	Open(ctx context.Context, id string) (io.ReadCloser, int64, error)
	// Put stores a module. It rejects content whose hash does not match id.
	Put(ctx context.Context, id string, size int64, module io.Reader) (int64, error)
}

// ModuleFolders returns the folders that may hold the modules of a backup file: first the file's own folder, then the
// folder that all backups at a destination share.
func ModuleFolders(name string) []string { return []string{name + ownModules, sharedModules} }

// Modules lists the sorted ids of a backup's modules. Referenced has every module that the backup refers to. Needed has
// the modules without which the backup is incomplete; see modules.Names.Needed.
type Modules struct{ Referenced, Needed []string }

// Inspect is backup.Inspect that also returns the modules of a backup.
func Inspect(r io.Reader) (backup.Header, Modules, error) {
	var names modules.References
	h, err := backup.Read(r, func(key, value []byte) error {
		names.Add(key, value)
		return nil
	})
	return h, Modules{names.All(), names.Needed(h.ModuleURL)}, err
}

// modulesIn returns the modules that the backup in the temporary file s refers to.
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

// verifiedCopy records the size of a module's copy at a destination, and when its hash was found to be correct.
type verifiedCopy struct {
	size int64
	at   time.Time
}

// isIntact reports whether a folder has an undamaged copy of a module. size is the size of the module's file in that
// folder, or 0 if there is no such file.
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

// checkCopy reads a module from a folder, and checks that its hash matches its id.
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

// saveModules copies a backup's modules to a destination, unless an intact copy is already there. A module that the
// control plane can't supply is an error only if it is listed in Modules.Needed, because a document may refer to a
// module on another server.
func (m *Manager) saveModules(ctx context.Context, d destination.Destination, file *spool) error {
	found, err := modulesIn(file)
	if err != nil || len(found.Referenced) == 0 {
		return err
	}
	folder := d.Folder(sharedModules)
	present, err := sizesIn(ctx, folder)
	if err != nil {
		return err
	}
	var lacking []string
	for _, id := range found.Referenced {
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
		if err := errors.Join(m.saveModule(ctx, folder, id, size, module), module.Close()); err != nil {
			return fmt.Errorf("module %s: %w", id, err)
		}
		m.verified[folder.String()+" "+id] = verifiedCopy{size, m.deps.Now()}
	}
	if len(lacking) > 0 {
		return fmt.Errorf("deployments need %s that no node supplies, such as %s", model.Counted(len(lacking), "module"), lacking[0])
	}
	return nil
}

// isWhole reports whether the backup f is undamaged, and the destination has intact copies of all modules that f needs.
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
func (m *Manager) saveModule(ctx context.Context, folder destination.Destination, id string, size int64, module io.Reader) error {
	attempts := 0
	err := folder.Put(ctx, moduleName(id), size, func(w io.Writer) error {
		if attempts++; attempts == 1 {
			_, err := io.Copy(w, module)
			return err
		}
		again, _, err := m.deps.Modules.Open(ctx, id)
		if err != nil {
			return err
		}
		_, err = io.Copy(w, again)
		return errors.Join(err, again.Close())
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
	lacking = found.Referenced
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
