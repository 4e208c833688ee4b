//go:build linux

package disk

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestCopyLeavesSocketsBehind(t *testing.T) {
	t.Parallel()
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	socket, err := net.Listen("unix", filepath.Join(from, "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := errors.Join(os.Mkdir(filepath.Join(from, "d"), 0o700), os.WriteFile(filepath.Join(from, "d", "f"), []byte("x"), 0o600), Copy(to, from)); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(to, "d", "f")); err != nil || string(text) != "x" {
		t.Errorf("got %q, %v, want the file's content", text, err)
	}
	if _, err := os.Lstat(filepath.Join(to, "s")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the socket was copied: %v", err)
	}
}
