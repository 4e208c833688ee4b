//go:build linux

package campaign

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/clock"
	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/wait"
)

// restartPause is the delay before a server that exited is restarted, as a supervisor would.
const restartPause = 300 * time.Millisecond

// server is one node of the control plane, with its own host and disk. It is restarted whenever it exits, unless a call
// of hold keeps it down.
type server struct {
	name  string
	host  *fabric.Host
	disk  *disk.Disk
	dir   string
	args  []string
	clock string
	// points are the failpoints that were set since the last fault-free period.
	points []string

	mu sync.Mutex // guards what follows
	// program is the path of the binary. It may change from one start to the next.
	program string
	process *process
	// held counts the calls of hold that have not been released. The server is not started while held is above 0.
	held int
	// autoRecover imitates an operator. If it is true and the server has exited with a suggested recovery command, that
	// command is run before the next start.
	autoRecover bool
	wake        chan struct{}
}

// supervise keeps restarting the server until ctx ends, and then stops it.
func (s *server) supervise(ctx context.Context) error {
	for {
		p, err := s.start(ctx)
		if p == nil {
			return err
		}
		if !wait.On(ctx, p.done) {
			s.kill()
			return nil
		}
		if !wait.For(ctx, restartPause) {
			return nil
		}
	}
}

// start waits until no call of hold keeps the server down, and then starts the process.
func (s *server) start(ctx context.Context) (*process, error) {
	for {
		s.mu.Lock()
		if s.held == 0 {
			defer s.mu.Unlock()
			// The recovery command runs under mu, so a caller of hold also waits for it to finish.
			if err := s.runRecovery(); err != nil {
				return nil, err
			}
			p, err := launch(s.host, s.program, filepath.Join(s.dir, s.name+".log"),
				[]string{clock.OffsetFileEnv + "=" + s.clock, "GOFAIL_HTTP=" + failpointAddress, "GOMAXPROCS=2"}, s.args...)
			if err != nil {
				return nil, fmt.Errorf("start %s: %w", s.name, err)
			}
			s.process = p
			return p, nil
		}
		s.mu.Unlock()
		if !wait.On(ctx, s.wake) {
			return nil, nil
		}
	}
}

// running returns the process, if there is one.
func (s *server) running() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil || !s.process.runs() {
		return nil
	}
	return s.process
}

// kill kills the process and waits until it has exited.
func (s *server) kill() {
	p := s.running()
	if p == nil {
		return
	}
	p.signal(syscall.SIGKILL)
	// End the disk's faults, because a process that is blocked on a hanging disk cannot die.
	s.disk.Heal()
	<-p.done
}

// hold keeps the server from being started until release is called.
func (s *server) hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.held--
		wait.Wake(s.wake)
	}
}

// setClock shifts the server's wall clock by the given offset. 0 makes the clock correct again.
func (s *server) setClock(by time.Duration) error {
	next := s.clock + ".next"
	if err := os.WriteFile(next, []byte(by.String()), 0o600); err != nil {
		return err
	}
	return os.Rename(next, s.clock)
}

// dataDir returns the server's data directory, as the server sees it.
func (s *server) dataDir() string { return filepath.Join(s.disk.Dir, "data") }

// address returns the server's address with the given port.
func (s *server) address(port int) string { return fmt.Sprintf("%s:%d", s.host.Addr, port) }
