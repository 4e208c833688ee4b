package modules

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/storage/dirsync"
)

const (
	// subfolder and extension are the directory name and the file extension for modules. They are the same as in the
	// platform's legacy package manager.
	subfolder = "wasm-modules"
	extension = ".wasm"
	// unfinished is the name prefix of a file that is still being written.
	unfinished = ".new-"
)

var (
	// ErrMissing means that a folder has no intact copy of a module.
	ErrMissing = errors.New("the module is missing")
	// ErrDamaged means that a module's file no longer matches its hash. It wraps ErrMissing.
	ErrDamaged = fmt.Errorf("%w: its file is damaged", ErrMissing)
	// ErrTooLarge means that a module exceeds MaxSize.
	ErrTooLarge = fmt.Errorf("a module may have at most %d bytes", MaxSize)
)

// MismatchError means that the SHA-256 of some content differs from the module id that was given for it.
type MismatchError struct{ Got, Want string }

func (e *MismatchError) Error() string {
	return fmt.Sprintf("the content has the SHA-256 %s, not %s", e.Got, e.Want)
}

// Folder is a directory of modules. It is safe for concurrent use, even by several processes.
type Folder struct{ dir string }

// NewFolder returns the Folder for a directory. The directory is created when the first module is stored.
func NewFolder(dir string) Folder { return Folder{dir} }

// FolderUnder returns the Folder for the subdirectory wasm-modules of dir, where nodes and the platform keep modules.
func FolderUnder(dir string) Folder { return NewFolder(filepath.Join(dir, subfolder)) }

// path returns the path of a module's file. It avoids filepath.Join, which resolves ".." lexically, and so gets it
// wrong after a symbolic link.
func (f Folder) path(id string) string { return f.dir + string(filepath.Separator) + id + extension }

// Open verifies a module's hash, and returns the module and its size. The error wraps ErrMissing if
// the folder has no intact copy.
func (f Folder) Open(id string) (module *os.File, size int64, err error) {
	if !IsID(id) {
		return nil, 0, ErrMissing
	}
	file, err := os.Open(f.path(id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, ErrMissing
	}
	if err != nil {
		return nil, 0, fmt.Errorf("read a module: %w", err)
	}
	got, size, err := Hash(file)
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	switch {
	case err != nil:
		err = fmt.Errorf("read a module: %w", err)
	case got != id:
		err = ErrDamaged
	default:
		return file, size, nil
	}
	_ = file.Close() // it was only read
	return nil, 0, err
}

// Has reports whether the folder has an intact copy of a module.
func (f Folder) Has(id string) bool {
	file, _, err := f.Open(id)
	return err == nil && file.Close() == nil
}

// Put reads a module to its end and stores it, replacing a damaged copy. The write is atomic, and
// survives a power loss once Put returns. Errors: *MismatchError, ErrTooLarge, or those of the
// reader and the disk.
func (f Folder) Put(id string, module io.Reader) (size int64, err error) {
	if err := makeDir(f.dir); err != nil {
		return 0, fmt.Errorf("store a module: %w", err)
	}
	file, err := os.CreateTemp(f.dir, unfinished+"*")
	if err != nil {
		return 0, fmt.Errorf("store a module: %w", err)
	}
	if size, err = copyChecked(file, id, module); err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = os.Rename(file.Name(), f.path(id))
	}
	if err != nil {
		return 0, errors.Join(fmt.Errorf("store a module: %w", err), os.Remove(file.Name()))
	}
	return size, dirsync.Sync(f.dir)
}

// copyChecked copies a module, and fails if it exceeds MaxSize or its hash differs from id.
func copyChecked(to io.Writer, id string, module io.Reader) (int64, error) {
	got, size, err := Hash(io.TeeReader(io.LimitReader(module, MaxSize+1), to))
	switch {
	case err != nil:
		return 0, err
	case size > MaxSize:
		return 0, ErrTooLarge
	case got != id:
		return 0, &MismatchError{Got: got, Want: id}
	}
	return size, nil
}

// PutBytes is Put for a module that is in memory already. It returns the id.
func (f Folder) PutBytes(module []byte) (id string, err error) {
	id = IDOf(module)
	_, err = f.Put(id, bytes.NewReader(module))
	return id, err
}

// Sizes returns the sizes of all stored modules, by id. It verifies no hash.
func (f Folder) Sizes() (map[string]int64, error) {
	entries, err := os.ReadDir(f.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list modules: %w", err)
	}
	sizes := map[string]int64{}
	for _, entry := range entries {
		id, ok := strings.CutSuffix(entry.Name(), extension)
		if !ok || !IsID(id) {
			continue
		}
		if info, err := entry.Info(); err == nil {
			sizes[id] = info.Size()
		}
	}
	return sizes, nil
}

// touch sets the modification time of a module's file to now, so that Store.Prune treats the module as new.
func (f Folder) touch(id string) {
	_ = os.Chtimes(f.path(id), time.Time{}, time.Now()) // at worst it is pruned and uploaded again
}

// tidy removes the unfinished files that a crash left behind. It keeps those that were modified within the last hour,
// because this process or another may still be writing them.
func (f Folder) tidy() {
	entries, _ := os.ReadDir(f.dir) // the next call tries again
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), unfinished) {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > time.Hour {
			_ = os.Remove(filepath.Join(f.dir, entry.Name()))
		}
	}
}

// makeDir creates a directory and its parents, so that they survive a power loss.
func makeDir(dir string) error {
	_, err := os.Stat(dir)
	parent := filepath.Dir(dir)
	if !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return dirsync.Sync(parent)
}
