// Package namedfile writes files at paths that users give, in the way that they expect. A file
// appears or changes only once its new content is complete. Links to it, its permissions and its
// owner are preserved. Anything that is not a regular file (a pipe, a terminal, /dev/null) is
// written to directly.
//
// The package does not interpret the content, and starts no goroutines.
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

// partSuffix is the suffix of files that are not complete yet.
const partSuffix = ".partial"

// Write replaces the content of the file at path with the output of write. A new file gets the
// permissions perm, minus the umask.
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
		// The directory is not writable, but the existing file may be, so stage the new content in the temporary
		// directory.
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
	// The file can't be replaced by a rename, for example because it has hard links or another owner, or is a mount
	// point. So copy the new content into it.
	if err := copyInto(target, part); err != nil {
		return fmt.Errorf("%w (the new content is in %s)", err, part)
	}
	return os.Remove(part)
}

// Bytes returns a function for Write or WriteNew that writes content.
func Bytes(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

// CheckWritable returns the error with which Write would fail for a path, or nil. Call it before long work whose result
// goes to that path. It changes nothing.
func CheckWritable(path string) error {
	if there, err := os.Stat(path); err == nil && !there.Mode().IsRegular() && !there.IsDir() {
		return nil // opening and closing a pipe would send EOF to its reader
	}
	trial := errors.New("only a trial")
	if err := Write(path, 0o600, func(io.Writer) error { return trial }); !errors.Is(err, trial) {
		return err
	}
	return nil
}

// WriteNew is like Write, but the file must not exist yet. An existing file is kept, and the error
// is fs.ErrExist.
func WriteNew(path string, perm fs.FileMode, write func(io.Writer) error) error {
	if _, err := os.Lstat(path); err == nil {
		return &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	}
	part, err := writePart(path, perm, write)
	if err != nil {
		return err
	}
	// Create the file exclusively first, so that only one of several concurrent writers succeeds.
	claim, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, perm) //nolint:gosec // the user names it
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	if err := errors.Join(claim.Close(), os.Rename(part, path)); err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return nil
}

// isOpen reports whether a path is below /dev or /proc, such as /dev/stdout, and thus refers to a file that a process
// has open. It excludes /dev/shm, which is an ordinary directory.
func isOpen(path string) bool {
	absolute, err := filepath.Abs(path)
	return err == nil && !strings.HasPrefix(absolute, "/dev/shm/") && (strings.HasPrefix(absolute, "/dev/") || strings.HasPrefix(absolute, "/proc/"))
}

// writeInto writes directly into an existing file. It appends to a file that a process has open.
func writeInto(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0) //nolint:gosec // the user names it
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}

// maxLinks is the maximum number of links to follow, as in the kernel.
const maxLinks = 40

// follow resolves a chain of symbolic links, and returns the final target even if that does not exist yet.
func follow(path string) (string, error) {
	for range maxLinks {
		to, err := os.Readlink(path)
		switch {
		case errors.Is(err, syscall.EINVAL), errors.Is(err, fs.ErrNotExist): // not a link
			return path, nil
		case err != nil:
			return "", err
		}
		if !filepath.IsAbs(to) {
			to = Sibling(path, to)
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
		if at, ok := errors.AsType[*fs.PathError](err); ok {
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

// takeAttributes gives the new file part the permissions and the owner of the existing file, which there describes. If
// that fails, or the existing file has hard links, it returns false, and part must not be renamed over that file.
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

// copyInto overwrites the content of the file target with that of the file part. target keeps its links, permissions
// and owner.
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
