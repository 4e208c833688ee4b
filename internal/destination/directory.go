package destination

import (
	"bufio"
	"context"
	"crypto/rand"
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

// PartialSuffix marks a file that is being written.
const PartialSuffix = ".partial"

// stalePartial is the age at which a partial file left by a crash is removed.
const stalePartial = 24 * time.Hour

// ChangesFolder is the folder for the changes to objects that are collected from sites. In a local directory, the
// node's Unix group may read what is stored below this folder, as far as the umask allows. All other folders are for
// the owner only.
const ChangesFolder = "changes"

// directory is a Destination in the local file system. path is either root or a folder below root.
type directory struct{ root, path string }

// NewDirectory stores backups in a directory, which is created when the first backup is written.
func NewDirectory(path string) Destination { return &directory{path, path} }

func (d *directory) String() string { return d.path }

func (d *directory) Close() {}

func (d *directory) Folder(name string) Destination {
	return &directory{d.root, filepath.Join(d.path, name)}
}

// mode returns the permissions for the folder d.path. Files in that folder get the same permissions, without the
// execute bits.
func (d *directory) mode() fs.FileMode {
	if strings.HasPrefix(d.path, filepath.Join(d.root, ChangesFolder)+string(filepath.Separator)) {
		return 0o750
	}
	return 0o700
}

// partialName returns the name of a file while it is being written. The name has a random part, because two nodes may
// write a backup with the same name at the same time.
func partialName(path string) string { return path + "." + rand.Text()[:8] + PartialSuffix }

// Put writes a temporary file, syncs it and renames it.
func (d *directory) Put(ctx context.Context, name string, _ int64, write func(w io.Writer) error) (err error) {
	if err = os.MkdirAll(d.root, 0o700); err == nil {
		err = os.MkdirAll(d.path, d.mode())
	}
	if err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	path := filepath.Join(d.path, name)
	partial := partialName(path)
	file, err := os.OpenFile(partial, os.O_CREATE|os.O_EXCL|os.O_WRONLY, d.mode()&^0o111)
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	buffered := bufio.NewWriterSize(file, 1<<16)
	err = write(&contextWriter{ctx, buffered})
	if err == nil {
		err = errors.Join(buffered.Flush(), file.Sync())
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = os.Rename(partial, path)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write backup: %w", err), removeIfThere(partial))
	}
	return dirsync.Sync(d.path)
}

func (d *directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	file, err := os.Open(filepath.Join(d.path, name))
	if err != nil {
		return nil, fmt.Errorf("open backup: %w", err)
	}
	return file, nil
}

// List implements Destination. It also removes old partial files that a crash left behind.
func (d *directory) List(context.Context) ([]File, error) {
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	var files []File
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil || !info.Mode().IsRegular() {
			continue // removed in the meantime, or not ours
		}
		name, partial := strings.CutSuffix(entry.Name(), PartialSuffix)
		if partial && !strings.HasSuffix(name, fileSuffix) {
			name = strings.TrimSuffix(name, filepath.Ext(name)) // strip the writer's suffix
		}
		file, ok := ParseName(name, info.Size())
		switch {
		case !ok:
		case !partial:
			files = append(files, file)
		case time.Since(info.ModTime()) > stalePartial:
			if err := removeIfThere(filepath.Join(d.path, entry.Name())); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

// ListAll implements Destination. It follows symbolic links.
func (d *directory) ListAll(context.Context) ([]File, error) {
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list files: %w", err)
	}
	var files []File
	for _, entry := range entries {
		info, err := os.Stat(filepath.Join(d.path, entry.Name()))
		if err == nil && info.Mode().IsRegular() && !strings.HasSuffix(entry.Name(), PartialSuffix) {
			files = append(files, anyFile(entry.Name(), info.Size()))
		}
	}
	return files, nil
}

func (d *directory) Walk(context.Context) (files []File, _ error) {
	err := fs.WalkDir(os.DirFS(d.path), ".", func(name string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && !entry.IsDir() {
			if info, err = entry.Info(); err == nil {
				files = append(files, File{Name: name, Size: info.Size()})
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // never created, or removed in the meantime
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list files: %w", err)
	}
	return files, nil
}

func (d *directory) Folders(context.Context) (names []string, _ error) {
	entries, err := os.ReadDir(d.path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("list folders: %w", err)
	}
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

func (d *directory) Remove(_ context.Context, name string) error {
	return removeIfThere(filepath.Join(d.path, name))
}

func removeIfThere(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove backup: %w", err)
	}
	return nil
}

// contextWriter fails once its context ends.
type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (w *contextWriter) Write(p []byte) (int, error) {
	if err := context.Cause(w.ctx); err != nil {
		return 0, err
	}
	return w.w.Write(p)
}
