// Package namedfile writes the files that people name, as they mean it: a file appears or
// changes only when its new content is whole; links to it, its permissions and its owner
// stay; and what is no regular file (a pipe, a terminal, /dev/null) is written into.
//
// It does not know what it writes, and starts no goroutine.
package namedfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// partSuffix ends the names of files that are not whole yet.
const partSuffix = ".partial"

// Write makes what write writes the content of the file at path. A file that was not there
// gets the permissions perm, less the umask.
func Write(path string, perm fs.FileMode, write func(io.Writer) error) error {
	there, err := os.Stat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if there != nil && (!there.Mode().IsRegular() || isOpen(path)) {
		return writeInto(path, write)
	}
	target, err := follow(path)
	if err != nil {
		return err
	}
	part, err := writePart(target, perm, write)
	if there != nil && errors.Is(err, fs.ErrPermission) {
		// The file may be changed, and its folder not.
		part, err = writePart(filepath.Join(os.TempDir(), filepath.Base(target)), perm, write)
	}
	if err != nil {
		return err
	}
	if there == nil || takeAttributes(part, there) {
		if err = os.Rename(part, target); err == nil {
			return nil
		}
	}
	if there == nil {
		return errors.Join(err, os.Remove(part))
	}
	// It has other names, another owner, or is a mount of its own.
	if err := copyInto(target, part); err != nil {
		return fmt.Errorf("%w (what was to be written is in %s)", err, part)
	}
	return os.Remove(part)
}

// Check says why Write would fail for a path, before long work whose result is to go there. It
// changes nothing.
func Check(path string) error {
	if there, err := os.Stat(path); err == nil && !there.Mode().IsRegular() && !there.IsDir() {
		return nil // to open and close a pipe would end its reader
	}
	trial := errors.New("only a trial")
	if err := Write(path, 0o600, func(io.Writer) error { return trial }); !errors.Is(err, trial) {
		return err
	}
	return nil
}

// WriteNew is Write for a file that must not be there yet: otherwise that one stays, and the
// error is fs.ErrExist.
func WriteNew(path string, perm fs.FileMode, write func(io.Writer) error) error {
	if _, err := os.Lstat(path); err == nil {
		return &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	}
	part, err := writePart(path, perm, write)
	if err != nil {
		return err
	}
	// Of several that write it at once only one gets the name.
	claim, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, perm) //nolint:gosec // the user names it
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	if err := errors.Join(claim.Close(), os.Rename(part, path)); err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return nil
}

// isOpen tells whether a path names something that a process has open.
func isOpen(path string) bool {
	absolute, err := filepath.Abs(path)
	return err == nil && (strings.HasPrefix(absolute, "/dev/") || strings.HasPrefix(absolute, "/proc/"))
}

// writeInto writes into what is there. What is written to an open file comes after what it
// holds.
func writeInto(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0) //nolint:gosec // the user names it
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}

// maxLinks is how many links are followed, as kernels do.
const maxLinks = 40

// follow returns what a path leads to, also when that is not there yet.
func follow(path string) (string, error) {
	for range maxLinks {
		to, err := os.Readlink(path)
		switch {
		case errors.Is(err, syscall.EINVAL), errors.Is(err, fs.ErrNotExist): // no link
			return filepath.Clean(path), nil
		case err != nil:
			return "", err
		}
		if !filepath.IsAbs(to) {
			to = filepath.Join(filepath.Dir(path), to)
		}
		path = to
	}
	return "", &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
}

// writePart writes and syncs a file beside target, and returns its name.
func writePart(target string, perm fs.FileMode, write func(io.Writer) error) (string, error) {
	part := target + "." + rand.Text()[:8] + partSuffix
	file, err := os.OpenFile(part, os.O_CREATE|os.O_EXCL|os.O_WRONLY, perm) //nolint:gosec // the user names its folder
	if err != nil {
		var at *fs.PathError
		if errors.As(err, &at) {
			at.Path = target
		}
		return "", err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(part))
	}
	return part, nil
}

// takeAttributes gives part the permissions and the owner of the file that it is to
// replace. Where that cannot be, or the file has other names, it must not be replaced.
func takeAttributes(part string, there fs.FileInfo) bool {
	old, ok := there.Sys().(*syscall.Stat_t)
	if !ok || old.Nlink > 1 {
		return false
	}
	info, err := os.Stat(part)
	if err != nil {
		return false
	}
	if now, ok := info.Sys().(*syscall.Stat_t); !ok || (now.Uid != old.Uid || now.Gid != old.Gid) && os.Chown(part, int(old.Uid), int(old.Gid)) != nil {
		return false
	}
	return os.Chmod(part, there.Mode()) == nil
}

// copyInto replaces the content of a file, and only that.
func copyInto(target, part string) error {
	in, err := os.Open(part) //nolint:gosec // made here
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()                          // only read
	out, err := os.OpenFile(target, os.O_WRONLY|os.O_TRUNC, 0) //nolint:gosec // the user names it
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
