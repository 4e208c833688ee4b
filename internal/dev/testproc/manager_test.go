package testproc

import (
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestServiceManager: systemd hears that the node is ready when it answers, and when it stops.
func TestServiceManager(t *testing.T) {
	t.Parallel()
	c := notStarted(t, 1)
	n := c.Nodes[0]
	path := filepath.Join(dataDir(t), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = manager.Close() })
	heard := func(want string) {
		t.Helper()
		said := make([]byte, 100)
		err := manager.SetReadDeadline(time.Now().Add(60 * time.Second))
		size, rerr := manager.Read(said)
		if err = errors.Join(err, rerr); err != nil || string(said[:size]) != want {
			t.Fatalf("systemd hears %q, want %q: %v", said[:size], want, err)
		}
	}
	log, err := os.Create(filepath.Join(c.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(Binary(t), "server", "--node-name", "n", "--data-dir", n.DataDir,
		"--http-addr", n.Addrs.HTTP, "--cluster-addr", n.Addrs.Cluster, "--gossip-addr", n.Addrs.Gossip)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, []string{"HOME=" + c.dir, "NOTIFY_SOCKET=" + path}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	n.Process = &Process{name: "n", cmd: cmd, log: log, done: make(chan struct{})}
	go func() { n.err = cmd.Wait(); close(n.done) }()
	t.Cleanup(n.Kill)
	heard("READY=1")
	if status, _, err := c.Get(n, "/livez"); err != nil || status != http.StatusOK {
		t.Errorf("it does not answer yet: %d, %v", status, err)
	}
	n.Signal(t, syscall.SIGTERM)
	heard("STOPPING=1")
	if code := n.Wait(t, 30*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
