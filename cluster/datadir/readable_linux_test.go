package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// TestFilesOfAnotherUser: a node that may not read one of its files reports that and names the
// file. It does not treat the file as missing or the directory as damaged.
func TestFilesOfAnotherUser(t *testing.T) {
	t.Parallel()
	for _, name := range []string{snapshotMeta, snapshotSum, "state.bin", "."} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			above := t.TempDir()
			dir := filepath.Join(above, "node")
			s, err := openTestStores(t, dir, LogStoreWAL)
			if err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s, 5)
			list, err := s.Snaps.List()
			if err := errors.Join(err, s.Close()); err != nil || len(list) != 1 {
				t.Fatalf("%d snapshots, %v", len(list), err)
			}
			d, err := Open(t.Context(), dir, Options{LogStore: LogStoreWAL})
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			path := d.File(SnapsDir, list[0].ID, name)
			if err := os.Chmod(path, 0); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = os.Chmod(path, 0o700) }() //nolint:gosec // so that it can be removed
			var damage *DamageError
			err = asNobody(t, above, d.Verify)
			if !errors.Is(err, fs.ErrPermission) || errors.As(err, &damage) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "chown -R") {
				t.Errorf("got %v, want the file and what to do", err)
			}
		})
	}
}

// asNobody runs do on a thread that lacks root's right to read everything and that owns all files
// in dir.
func asNobody(t *testing.T, dir string, do func() error) error {
	t.Helper()
	const nobody = 65534
	if os.Geteuid() != 0 {
		return do()
	}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, nobody, nobody))
	})
	err = errors.Join(err, os.Chmod(filepath.Dir(dir), 0o711)) //nolint:gosec // of this test
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with the goroutine
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETFSUID, nobody, 0, 0); errno != 0 {
			result <- errno
			return
		}
		result <- do()
	}()
	return <-result
}
