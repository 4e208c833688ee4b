package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/namedfile"
)

const (
	// startTimeout is how long a child may take to listen, and a cluster to
	// become ready.
	startTimeout = time.Minute
	// stopTimeout is how long a child may take to exit before it is killed.
	stopTimeout = time.Minute
	// pollInterval is how often a file or an address is polled.
	pollInterval = 5 * time.Millisecond
)

// ready is what a server writes when it listens. Addresses are HOST:PORT.
type ready struct {
	HTTPAddr    string `json:"http_addr"`
	ClusterAddr string `json:"cluster_addr,omitempty"`
	GossipAddr  string `json:"gossip_addr,omitempty"`
	PID         int    `json:"pid"`
}

// writeReadyFile writes r atomically, so that a reader never sees a partial file.
func writeReadyFile(path string, r ready) error {
	data, err := json.Marshal(r)
	if err == nil {
		err = namedfile.Write(path, 0o600, namedfile.Bytes(append(data, '\n')))
	}
	if err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}

// childConfig describes the process to start.
type childConfig struct {
	name       string
	executable string
	args       []string
	// env is the whole environment.
	env []string
	// readyFile is the file that the child writes once it listens, or empty if it writes none.
	readyFile string
	// logFile receives the child's output.
	logFile string
	// endsBySignal is set for a program that, like etcd, ends a graceful stop by raising SIGTERM
	// again.
	endsBySignal bool
}

// child is a process that the harness started. It does not outlive the harness.
type child struct {
	cfg   childConfig
	cmd   *exec.Cmd
	ready ready
	// done is closed when the process has exited; err is its result.
	done chan struct{}
	err  error

	stopOnce sync.Once
	stopErr  error
}

// startChild starts a process and waits until it has written its ready file.
func startChild(ctx context.Context, cfg childConfig) (*child, error) {
	if err := os.Remove(cfg.readyFile); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("start %s: %w", cfg.name, err)
	}
	c, err := spawnChild(cfg)
	if err != nil {
		return nil, err
	}
	if err := c.awaitListening(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", cfg.name, err), c.stop())
	}
	return c, nil
}

// spawnChild starts a process without waiting for it.
func spawnChild(cfg childConfig) (*child, error) {
	log, err := os.OpenFile(cfg.logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", cfg.name, err)
	}
	defer func() { _ = log.Close() }() // The child has its own descriptor.
	// Not CommandContext: when ctx is done, the child is stopped gracefully, not killed.
	cmd := exec.Command(cfg.executable, cfg.args...)
	cmd.Env = cfg.env
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", cfg.name, err)
	}
	c := &child{cfg: cfg, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = cmd.Wait()
	}()
	return c, nil
}

func (c *child) awaitListening(ctx context.Context) error {
	return c.poll(ctx, "listen", func() (bool, error) {
		data, err := os.ReadFile(c.cfg.readyFile)
		if errors.Is(err, os.ErrNotExist) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if err := json.Unmarshal(data, &c.ready); err != nil || c.ready.HTTPAddr == "" {
			return false, fmt.Errorf("ready file holds %q", data)
		}
		return true, nil
	})
}

// awaitOK waits until the child answers a GET of path with success.
func (c *child) awaitOK(ctx context.Context, path string) error {
	return c.poll(ctx, "become ready", func() (bool, error) { return Get(ctx, c.ready.HTTPAddr, readyTimeout, path, nil) == nil, nil })
}

// poll waits until condition holds, the child exits, or the timeout expires.
func (c *child) poll(ctx context.Context, what string, condition func() (bool, error)) error {
	err := poll(ctx, startTimeout, pollInterval, func() (bool, string, error) {
		if ok, err := condition(); ok || err != nil {
			return ok, "", err
		}
		select {
		case <-c.done:
			return false, "", fmt.Errorf("ended before it could %s: %w%s", what, ExitError(c.err), c.logTail())
		default:
			return false, "it did not " + what, nil
		}
	})
	if errors.Is(err, errGaveUp) {
		return fmt.Errorf("%w%s", err, c.logTail())
	}
	return err
}

// ExitError returns err or, if err is nil, an error for an unexpected clean exit.
func ExitError(err error) error {
	return cmp.Or(err, errors.New("exit status 0"))
}

// stop sends SIGTERM to the child and kills it if it does not exit. It fails if the child did not
// exit cleanly. It may be called more than once.
func (c *child) stop() error {
	c.stopOnce.Do(func() {
		// An error means that the process has already exited.
		_ = c.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-c.done:
		case <-time.After(stopTimeout):
			_ = c.cmd.Process.Kill()
			<-c.done
			c.stopErr = fmt.Errorf("stop %s: did not end within %s and was killed%s", c.cfg.name, stopTimeout, c.logTail())
			return
		}
		graceful := c.cfg.endsBySignal && strings.HasPrefix(c.cmd.ProcessState.String(), "signal: terminated")
		if c.err != nil && !graceful {
			c.stopErr = fmt.Errorf("stop %s: %w%s", c.cfg.name, c.err, c.logTail())
		}
	})
	return c.stopErr
}

// kill kills the child and waits until it has exited.
func (c *child) kill() error {
	c.stopOnce.Do(func() {
		_ = c.cmd.Process.Kill() // It may have exited already.
		<-c.done
	})
	return nil
}

func (c *child) process() Process {
	return Process{Name: c.cfg.name, PID: c.cmd.Process.Pid, MetricsAddr: c.ready.HTTPAddr}
}

// logTail returns the end of the child's output, for an error message.
func (c *child) logTail() string {
	const most = 2 << 10
	data, err := os.ReadFile(c.cfg.logFile)
	if data = bytes.TrimSpace(data); err != nil || len(data) == 0 {
		return ""
	}
	data = data[max(0, len(data)-most):]
	return fmt.Sprintf("; the end of %s:\n%s", filepath.Base(c.cfg.logFile), data)
}
