package ownersocket_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/auth/ownersocket"
)

// Only the owner can access the socket, wherever the directory is. A stale socket is replaced; a
// socket in use and other files are kept. The path may exceed the system's limit for socket paths.
func TestListen(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), strings.Repeat("long", 30))} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, ownersocket.Name)
		l, err := ownersocket.Listen(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("socket: %v, %v, want mode 0600", info, err)
		}
		if _, err := ownersocket.Listen(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "another process") {
			t.Errorf("listen beside another process: %v", err)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		if _, err := os.Lstat(path); !os.IsNotExist(err) {
			t.Errorf("the closed socket is still there: %v", err)
		}
		if err := os.WriteFile(path, []byte("kept"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ownersocket.Listen(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "not a socket") {
			t.Errorf("listen in the place of a file: %v", err)
		}
	}
}

// TestLeftBehind: a process that was killed leaves its socket.
func TestLeftBehind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l, err := ownersocket.Listen(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, ownersocket.Name)
	if err := os.Rename(path, path+".left"); err != nil {
		t.Fatal(err)
	}
	// Closing removes what has the name, which is nothing.
	_ = l.Close()
	if err := os.Rename(path+".left", path); err != nil {
		t.Fatal(err)
	}
	again, err := ownersocket.Listen(t.Context(), dir)
	if err != nil {
		t.Fatalf("listen where a dead process did: %v", err)
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}

// TestNoShortName: where folders for temporary files have a long path, too, the error says what to
// do.
func TestNoShortName(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	if err := os.MkdirAll(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", long)
	if _, err := ownersocket.Listen(t.Context(), long); err == nil || !strings.Contains(err.Error(), "set TMPDIR") {
		t.Errorf("got error %v", err)
	}
	if left, err := os.ReadDir(long); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}
