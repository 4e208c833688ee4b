package namedfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func text(s string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, s)
		return err
	}
}

func content(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestWhatIsThereStaysWhatItIs writes through every kind of name that a regular file has.
func TestWhatIsThereStaysWhatItIs(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		// make prepares dir and returns the path to write; file is where the text must be.
		make func(t *testing.T, dir, file string) string
		// links at dir/link must be a link afterwards, and other names the same file.
		link, other bool
		mode        fs.FileMode
	}{
		"new":      {make: func(_ *testing.T, _, file string) string { return file }, mode: 0o600},
		"existing": {make: func(t *testing.T, _, file string) string { old(t, file); return file }, mode: 0o640},
		"link": {make: func(t *testing.T, dir, file string) string {
			old(t, file)
			must(t, os.Symlink("file", filepath.Join(dir, "link")))
			return filepath.Join(dir, "link")
		}, link: true, mode: 0o640},
		"link to nothing yet": {make: func(t *testing.T, dir, file string) string {
			must(t, os.Symlink(file, filepath.Join(dir, "link")))
			return filepath.Join(dir, "link")
		}, link: true, mode: 0o600},
		"two names": {make: func(t *testing.T, dir, file string) string {
			old(t, file)
			must(t, os.Link(file, filepath.Join(dir, "other")))
			return file
		}, other: true, mode: 0o640},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := filepath.Join(dir, "file")
			path := test.make(t, dir, file)
			must(t, Write(path, 0o600, text("new")))
			if got := content(t, file); got != "new" {
				t.Errorf("got %q", got)
			}
			info, err := os.Stat(file)
			must(t, err)
			if info.Mode() != test.mode {
				t.Errorf("mode %v, want %v", info.Mode(), test.mode)
			}
			if link, err := os.Lstat(filepath.Join(dir, "link")); test.link && (err != nil || link.Mode()&fs.ModeSymlink == 0) {
				t.Errorf("the link is gone: %v, %v", link, err)
			}
			if other, err := os.Stat(filepath.Join(dir, "other")); test.other && (err != nil || !os.SameFile(info, other)) {
				t.Errorf("the names are of different files: %v", err)
			}
			// What fails changes nothing.
			failed := errors.New("failed")
			if err := Write(path, 0o600, func(w io.Writer) error { return errors.Join(text("half")(w), failed) }); !errors.Is(err, failed) {
				t.Errorf("got error %v", err)
			}
			if got := content(t, file); got != "new" {
				t.Errorf("after a failure: %q", got)
			}
			entries, err := os.ReadDir(dir)
			must(t, err)
			for _, entry := range entries {
				if strings.HasSuffix(entry.Name(), partSuffix) {
					t.Errorf("%s is left", entry.Name())
				}
			}
		})
	}
}

func old(t *testing.T, file string) {
	t.Helper()
	must(t, os.WriteFile(file, []byte("old, and longer"), 0o600))
	must(t, os.Chmod(file, 0o640))
}

func TestPipesAndDevicesAreWrittenInto(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	read := make(chan string, 1)
	go func() { // Ends with the writer.
		data, _ := os.ReadFile(pipe)
		read <- string(data)
	}()
	must(t, Write(pipe, 0o600, text("through")))
	if got := <-read; got != "through" {
		t.Errorf("got %q", got)
	}
	must(t, Write("/dev/null", 0o600, text("x")))
	for _, path := range []string{pipe, "/dev/null"} {
		if info, err := os.Stat(path); err != nil || info.Mode().IsRegular() {
			t.Errorf("%s is now %v, %v", path, info, err)
		}
	}
	if err := Write("/dev/full", 0o600, text("x")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a full disk: got %v", err)
	}
	if err := Write(t.TempDir(), 0o600, text("x")); err == nil {
		t.Error("a folder was written into")
	}
	if err := Write(filepath.Join(t.TempDir(), "no", "file"), 0o600, text("x")); !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), partSuffix) {
		t.Errorf("a folder that is not there: got %v", err)
	}
}

// A file that must be new is written only once, by the first writer.
func TestWriteNew(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	written := make(chan error, 8)
	for range cap(written) {
		go func() { written <- WriteNew(path, 0o600, text("first")) }()
	}
	made := 0
	for range cap(written) {
		if err := <-written; err == nil {
			made++
		} else if !errors.Is(err, fs.ErrExist) {
			t.Error(err)
		}
	}
	if made != 1 {
		t.Errorf("%d made it", made)
	}
	if err := WriteNew(path, 0o600, text("second")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("over what is there: %v", err)
	}
	if got := content(t, path); got != "first" {
		t.Errorf("got %q", got)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

// Fault: a file in /dev/shm was taken for a descriptor, so a second backup was appended to the first.
// Expected: it is replaced like any other file.
func TestSharedMemoryHoldsOrdinaryFiles(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{"/dev/shm/a": false, "/dev/shm/a/b": false, "/dev/stdout": true, "/dev/fd/3": true, "/proc/self/fd/3": true} {
		if got := isOpen(path); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}
