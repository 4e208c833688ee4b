package fsm

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// What was written before a fault is not trusted afterwards, even under the same
// boot: it is rebuilt from what is synced.
func TestStateIsRebuiltAfterFault(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{nil, errors.New("write refused by the disk")} {
		dir := t.TempDir()
		f, err := tryOpen(dir)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, f, logEntry(t, 7, storage.MintClusterID{ClusterID: "c"}))
		want := uint64(7)
		if fault != nil {
			_ = f.fail(fault)
			want = 0
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if got := openFSM(t, dir).AppliedIndex(); got != want {
			t.Errorf("applied after fault %v and restart: got %d, want %d", fault, got, want)
		}
	}
}

// TestSuspectWithoutRoomForTheMark: no mark can be written to a full disk. The boot mark must then
// be removed, or a state with failed writes would be trusted.
func TestSuspectWithoutRoomForTheMark(t *testing.T) {
	t.Parallel()
	dir, full := t.TempDir(), false
	f, err := tryOpen(dir, func(c *Config) {
		c.Fault = func(op, path string) error {
			if full && op == "write" && strings.HasSuffix(path, "boot.new") {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	apply(t, f, logEntry(t, 7, storage.MintClusterID{ClusterID: "c"}))
	_ = f.fail(errors.New("write refused by the disk"))
	full = true
	if err := f.Close(); err != nil {
		t.Errorf("close: %v, want none: nothing is trusted without a mark", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "boot")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the mark of the running boot is still there: %v", err)
	}
	if got := openFSM(t, dir).AppliedIndex(); got != 0 {
		t.Errorf("applied after the restart: got %d, want the state rebuilt from nothing", got)
	}
}
