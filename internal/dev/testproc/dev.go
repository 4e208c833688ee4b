package testproc

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Dev is a run of oprc-pm dev, which is a node with two simulated clusters. A TestMain starts it,
// because a package's examples have no testing.T.
type Dev struct {
	// URL is the address of the node's API. Socket is the path of the node's admin Unix socket, which gives the user
	// who runs the node full access.
	URL, Socket string

	cmd  *exec.Cmd
	dir  string
	done chan error
}

// StartDev starts a Dev and waits until it has an address. TestMain must stop it and call
// RemoveBinary.
func StartDev() (*Dev, error) {
	program, err := binary()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "oprc-pm-dev-")
	if err != nil {
		return nil, err
	}
	ready := filepath.Join(dir, "ready.json")
	d := &Dev{dir: dir, Socket: filepath.Join(dir, "data", "node", "admin.sock"), done: make(chan error, 1)}
	d.cmd = exec.Command(program, "dev", "--http-addr", "127.0.0.1:0", "--data-dir", filepath.Join(dir, "data"), "--ready-file", ready)
	d.cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + os.TempDir()}
	d.cmd.Stderr = os.Stderr
	if err := d.cmd.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	go func() { d.done <- d.cmd.Wait() }() // ends with the process
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(minWaitTimeout)
	for {
		select {
		case <-tick.C:
			var addrs struct {
				HTTP string `json:"http_addr"`
			}
			if text, err := os.ReadFile(filepath.Clean(ready)); err == nil && json.Unmarshal(text, &addrs) == nil {
				d.URL = "http://" + addrs.HTTP
				return d, nil
			}
		case err := <-d.done:
			return nil, errors.Join(fmt.Errorf("the node ended before it had an address: %w", err), os.RemoveAll(dir))
		case <-limit:
			return nil, errors.Join(fmt.Errorf("the node has no address after %s", minWaitTimeout), d.cmd.Process.Kill(), <-d.done, os.RemoveAll(dir))
		}
	}
}

// Stop stops the process with SIGINT, and removes its data.
func (d *Dev) Stop() error {
	return errors.Join(d.cmd.Process.Signal(syscall.SIGINT), <-d.done, os.RemoveAll(d.dir))
}
