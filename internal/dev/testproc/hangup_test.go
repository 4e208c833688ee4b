package testproc

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestHangupReloads: SIGHUP makes a node read its settings again. It takes over what can change,
// says what needs a restart, and goes on when the file has become unusable.
func TestHangupReloads(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "config.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("observability: {log_level: info}\n")
	c := NewCluster(t, 1, "--config", file)
	n := c.Nodes[0]
	for _, step := range []struct{ file, want string }{
		{"observability: {log_level: debug}\nserver: {max_conns: 99, max_header_bytes: 2048}\n",
			`msg="the settings were read again" changed="[server.max_conns observability.log_level]" need_a_restart=[server.max_header_bytes]`},
		{"server: {max_cons: 9}\n", "server.max_cons: unknown key"},
	} {
		write(step.file)
		n.Signal(t, syscall.SIGHUP)
		waitFor(t, 10*time.Second, step.want, func() error {
			if !n.Running() || !strings.Contains(n.Log(), step.want) {
				return fmt.Errorf("running: %v", n.Running())
			}
			return nil
		})
	}
	if status, body, err := c.Get(n, "/readyz"); err != nil || status != http.StatusOK {
		t.Errorf("the node does not serve any more: %d %s, %v", status, body, err)
	}
}

// startWith starts the only node of a cluster with inputs and outputs of the test's.
func startWith(t *testing.T, c *Cluster, log *os.File, attach func(*exec.Cmd)) {
	t.Helper()
	n := c.Nodes[0]
	cmd := exec.Command(Binary(t), "server", "--node-name", "n", "--data-dir", n.DataDir,
		"--http-addr", n.Addrs.HTTP, "--cluster-addr", n.Addrs.Cluster, "--gossip-addr", n.Addrs.Gossip)
	cmd.Env = []string{"HOME=" + c.dir}
	attach(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	n.Process = &Process{name: "n", cmd: cmd, log: log, done: make(chan struct{})}
	go func() { n.err = cmd.Wait(); close(n.done) }()
	t.Cleanup(n.Kill)
}

// TestLogReaderGoes: a node whose log goes into a pipe does not end with whoever read that.
func TestLogReaderGoes(t *testing.T) {
	t.Parallel()
	c := notStarted(t, 1)
	n := c.Nodes[0]
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	startWith(t, c, pipe, func(cmd *exec.Cmd) { cmd.Stdout, cmd.Stderr = pipe, pipe })
	if err := errors.Join(reader.Close(), pipe.Close()); err != nil {
		t.Fatal(err)
	}
	c.WaitReady(t, 0, 30*time.Second) // which it logs
	n.Signal(t, syscall.SIGTERM)
	if code := n.Wait(t, 20*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestHangupEndsInOrder: a command whose terminal is gone tidies up, as it does after ^C.
func TestHangupEndsInOrder(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1)
	hangups := make(chan os.Signal, 1) // not ignored, as under nohup
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	stored := func() int {
		_, body, err := c.Get(c.Nodes[0], "/api/v1/packages")
		if err != nil {
			t.Error(err)
		}
		return strings.Count(string(body), `"name":"bench-`)
	}
	bench := Start(t, "bench", t.TempDir(), "bench", "--documents", "10", "--clients", "1", "--duration", "1m", "--server", "http://"+c.Nodes[0].Addrs.HTTP)
	waitFor(t, 20*time.Second, "the documents are stored", func() error {
		if n := stored(); n < 10 {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})
	bench.Signal(t, syscall.SIGHUP)
	if code := bench.Wait(t, 20*time.Second); code != 130 {
		t.Errorf("exit code %d, the output is\n%s", code, bench.Log())
	}
	if n := stored(); n != 0 {
		t.Errorf("%d documents are left", n)
	}
}
