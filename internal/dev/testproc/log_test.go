package testproc

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// fullPipe is the end of a pipe into which nothing fits any more, and the other end,
// from which nobody reads. Both are closed with the test.
func fullPipe(t *testing.T) (write *os.File) {
	t.Helper()
	var ends [2]int
	syscall.ForkLock.RLock() // no process that starts meanwhile gets them
	err := syscall.Pipe(ends[:])
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	syscall.ForkLock.RUnlock()
	if err = errors.Join(err, syscall.SetNonblock(ends[1], true)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(ends[0]) })
	for err := error(nil); !errors.Is(err, syscall.EAGAIN); {
		if _, err = syscall.Write(ends[1], []byte("x")); err != nil && !errors.Is(err, syscall.EAGAIN) {
			t.Fatal(err)
		}
	}
	if err := syscall.SetNonblock(ends[1], false); err != nil {
		t.Fatal(err)
	}
	write = os.NewFile(uintptr(ends[1]), "pipe")
	t.Cleanup(func() { write.Close() })
	return write
}

// TestBlockedLog: nobody takes a node's log, from its first line on. It starts, writes,
// reads and stops as ever.
//
// Fault: Nobody reads a node's log output.
// Expected: The node goes on; lines that find no room are dropped and counted.
func TestBlockedLog(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1)
	n := c.Nodes[0]
	n.Stop(t, 15*time.Second)
	log := fullPipe(t)
	blocked := &Process{name: "blocked", cmd: exec.Command(Binary(t), n.cmd.Args[1:]...), log: n.log, done: make(chan struct{})}
	blocked.cmd.Stderr, blocked.cmd.Env = log, n.cmd.Env
	if err := blocked.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the process; Kill waits for it
		blocked.err = blocked.cmd.Wait()
		close(blocked.done)
	}()
	t.Cleanup(blocked.Kill)
	n.Process = blocked
	c.WaitReady(t, 0, 30*time.Second)
	if status, text, err := c.tryPut(n, "p"); err != nil || status != http.StatusCreated {
		t.Errorf("write: %d %s, %v", status, text, err)
	}
	response, err := c.HTTP.Get(n.URL("/api/v1/packages/p"))
	if err != nil {
		t.Fatal(err)
	}
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		t.Errorf("read: %s", response.Status)
	}
	n.Stop(t, 15*time.Second)
}
