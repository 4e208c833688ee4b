package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// Files writes small files so that they survive a crash intact. Its fault is nil except in tests.
type Files struct{ fault bolt.Fault }

// WriteJSON replaces path atomically: after a crash, either the old file or the new one is there,
// intact.
func (f Files) WriteJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", filepath.Base(path), err)
	}
	return f.writeFileSync(path, append(b, '\n'))
}

func (f Files) writeFileSync(path string, b []byte) error {
	tmp := path + ".tmp"
	err := f.writeNew(tmp, b)
	if err == nil {
		err = f.rename(tmp, path)
	}
	if err != nil {
		_ = os.Remove(tmp) // the next attempt truncates it
		return err
	}
	// gofail: var smallAfterRename struct{}
	return f.syncDir(filepath.Dir(path))
}

func (f Files) rename(from, to string) error {
	err := f.fault.Before("rename", to)
	if err == nil {
		// gofail: var smallBeforeRename struct{}
		err = os.Rename(from, to)
	}
	return bolt.Refused("rename", to, err)
}

func (f Files) writeNew(path string, b []byte) error {
	err := f.fault.Before("create", path)
	if err != nil {
		return bolt.Refused("create", path, err)
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return bolt.Refused("create", path, err)
	}
	if err = f.fault.Before("write", path); err == nil {
		_, err = file.Write(b)
	}
	if err != nil {
		return errors.Join(bolt.Refused("write", path, err), file.Close())
	}
	// gofail: var smallBeforeSync struct{}
	err = errors.Join(f.fault.Before("sync", path), file.Sync(), file.Close())
	return bolt.Refused("sync", path, err)
}

// removeSync deletes path durably; an absent file is not an error.
func (f Files) removeSync(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return bolt.Refused("remove", path, err)
	}
	return f.syncDir(filepath.Dir(path))
}

func (f Files) syncDir(dir string) error { return f.fault.SyncDir(dir) }

// makeDir durably creates a directory and its missing parents. If a power loss removed one of them,
// the node would start as a new node.
func (f Files) makeDir(dir string) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	above := filepath.Dir(dir)
	if above != dir {
		if err := f.makeDir(above); err != nil {
			return err
		}
	}
	err := f.fault.Before("create", dir)
	if err == nil {
		// gofail: var dirBeforeMake struct{}
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return bolt.Refused("create", dir, err)
	}
	err = f.syncDir(above)
	if errors.Is(err, os.ErrPermission) {
		return nil // the user may be allowed to create a directory there, but not to read the parent
	}
	return err
}

func writeJSON(path string, v any) error { return Files{}.WriteJSON(path, v) }

func removeSync(path string) error { return Files{}.removeSync(path) }

func syncDir(dir string) error { return Files{}.syncDir(dir) }
