package testproc

import (
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestSuccessorWaitsForTheProcessBefore: a node is started while the process before it,
// which has its directory and its ports, has not ended. It waits, says so, and serves as
// soon as that is gone.
//
// Fault: A node starts while its old process still runs.
// Expected: It waits, says so, and starts as soon as directory and port are free. A second node
// that was started by mistake gives up.
func TestSuccessorWaitsForTheProcessBefore(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1)
	n := c.Nodes[0]
	mustPut(t, c, n, "kept")
	before := n.Process
	before.Signal(t, syscall.SIGSTOP) // it ends no sooner than the test wants
	c.Start(t, 0)
	waitFor(t, 20*time.Second, "the successor to wait", func() error {
		if !n.Running() {
			t.Fatalf("it ended: %v\n%s", n.err, n.Log())
		}
		if !strings.Contains(n.Log(), "another process has the data directory") {
			return errors.New("it says nothing")
		}
		return nil
	})
	before.Kill()
	begun := time.Now()
	c.WaitReady(t, 0, 20*time.Second)
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("it took %v to serve once the process before had ended", took)
	}
	if status, _, err := c.Get(n, "/api/v1/packages/kept"); err != nil || status != http.StatusOK {
		t.Errorf("status %d, %v", status, err)
	}
}
