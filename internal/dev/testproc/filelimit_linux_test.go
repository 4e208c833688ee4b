package testproc

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// limitFiles lets no file that a process writes grow beyond a limit: the kernel then
// fails writes as it does on a full disk, wherever they are.
func limitFiles(t *testing.T, n *Node, limit syscall.Rlimit) {
	t.Helper()
	_, _, errno := syscall.RawSyscall6(syscall.SYS_PRLIMIT64, uintptr(n.cmd.Process.Pid), syscall.RLIMIT_FSIZE,
		uintptr(unsafe.Pointer(&limit)), 0, 0, 0)
	if errno != 0 {
		t.Fatalf("limit the files of %s: %v", n.Name, errno)
	}
}

// TestFilesCannotGrow: the kernel refuses a node's writes. It stops with exit code
// 70 and names the file; started again where it can write, it has everything that
// it acknowledged.
func TestFilesCannotGrow(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1)
	n := c.Nodes[0]
	mustPut(t, c, n, "before")
	limitFiles(t, n, syscall.Rlimit{Cur: 400 << 10, Max: 400 << 10})
	var acknowledged []string
	for i := 0; n.Running(); i++ {
		name := fmt.Sprintf("p%d", i)
		if status, _, err := c.tryPut(n, name); err == nil && status == http.StatusCreated {
			acknowledged = append(acknowledged, name)
		}
		if i > 20_000 {
			t.Fatal("the files grew on")
		}
	}
	if code := n.Wait(t, time.Second); code != 70 {
		t.Errorf("exit code %d, want 70", code)
	}
	if log := n.Log(); !strings.Contains(log, "file too large") || !strings.Contains(log, ".db") {
		t.Errorf("the log names neither the fault nor the file:\n%s", tail(n.log.Name(), 4<<10))
	}
	if len(acknowledged) == 0 {
		t.Error("nothing was acknowledged: the test shows nothing")
	}
	if code, out := oprcPM(t, "check", n.DataDir); code != 0 {
		t.Errorf("check: exit code %d\n%s", code, out)
	}
	c.Start(t, 0)
	c.WaitReady(t, 0, 20*time.Second)
	for _, name := range append(acknowledged, "before") {
		if status, _, err := c.Get(n, "/api/v1/packages/"+name); err != nil || status != http.StatusOK {
			t.Errorf("acknowledged package %s: status %d, %v", name, status, err)
		}
	}
}

// TestAuditOnAFullDisk: the kernel takes no more of a node's audit record. The node does what
// audit.on_full says, reads go on, and with room again so do changes, and a whole record.
//
// Fault: The disk of the audit record is full.
// Expected: Changes go on, or are refused, as audit.on_full says; reads go on.
func TestAuditOnAFullDisk(t *testing.T) {
	t.Parallel()
	var unlimited syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &unlimited); err != nil {
		t.Fatal(err)
	}
	for onFull, whileFull := range map[string]int{"continue": http.StatusCreated, "refuse": http.StatusServiceUnavailable} {
		t.Run(onFull, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			record, settings := filepath.Join(dir, "audit"), filepath.Join(dir, "settings.yaml")
			// No other file of the node grows.
			mustWrite(t, settings, fmt.Sprintf("storage: {type: memory}\naudit: {dir: %q, on_full: %s}\n", record, onFull))
			c := NewCluster(t, 1, "--config", settings)
			n := c.Nodes[0]
			limitFiles(t, n, syscall.Rlimit{Cur: 64 << 10, Max: unlimited.Max})
			puts := 0
			put := func() (status int, body string) {
				t.Helper()
				puts++
				status, body, err := c.tryPut(n, fmt.Sprint("p", puts))
				if err != nil {
					t.Fatal(err)
				}
				return status, body
			}
			waitFor(t, 30*time.Second, "the record to find no room", func() error {
				for range 20 {
					put()
				}
				_, text, err := c.Get(n, "/metrics")
				if err == nil && !strings.Contains(string(text), "\noprc_audit_failing 1\n") {
					err = fmt.Errorf("it still does after %d changes", puts)
				}
				return err
			})
			if status, body := put(); status != whileFull || status != http.StatusCreated && !strings.Contains(body, "audit.on_full") {
				t.Errorf("a change: status %d, want %d: %s", status, whileFull, body)
			}
			if status, _, err := c.Get(n, "/api/v1/packages/p1"); err != nil || status != http.StatusOK {
				t.Errorf("a read: status %d, %v", status, err)
			}
			limitFiles(t, n, unlimited)
			waitFor(t, 30*time.Second, "changes to be recorded again", func() error {
				status, body := put()
				_, text, err := c.Get(n, "/metrics")
				if err == nil && (status != http.StatusCreated || !strings.Contains(string(text), "\noprc_audit_failing 0\n")) {
					err = fmt.Errorf("status %d: %s", status, body)
				}
				return err
			})
			n.Stop(t, 20*time.Second)
			if code, out := oprcPM(t, "audit", "check", record); code != 0 || strings.Contains(out, "could not write") {
				t.Errorf("the record: exit code %d: %s", code, out)
			}
		})
	}
}
