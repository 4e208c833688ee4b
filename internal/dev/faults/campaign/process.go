//go:build linux

package campaign

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/wait"
)

// process is one run of the program on a host.
type process struct {
	cmd *exec.Cmd
	// done is closed when the process has exited. code is then its exit code.
	done chan struct{}
	code int
}

// launch starts the program on a host, and appends its output to a file.
func launch(h *fabric.Host, program, log string, env []string, args ...string) (*process, error) {
	if err := os.MkdirAll(filepath.Dir(log), 0o700); err != nil {
		return nil, err
	}
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	p := &process{cmd: exec.Command(program, args...), done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = out, out
	p.cmd.Env = append([]string{"PATH=/usr/bin:/bin", "HOME=" + filepath.Dir(log)}, env...)
	if err := h.Start(p.cmd); err != nil {
		return nil, errors.Join(err, out.Close())
	}
	go func() { // Ends with the process.
		_ = p.cmd.Wait() // The exit code is all that matters.
		_ = out.Close()
		p.code = p.cmd.ProcessState.ExitCode()
		close(p.done)
	}()
	return p, nil
}

// keepRunning launches a process again whenever it exits, until ctx ends.
func keepRunning(ctx context.Context, started func(*process), h *fabric.Host, program, log string, env []string, args ...string) error {
	for ; ctx.Err() == nil; wait.For(ctx, restartPause) {
		p, err := launch(h, program, log, env, args...)
		if err != nil {
			return err
		}
		if started(p); !wait.On(ctx, p.done) {
			p.signal(syscall.SIGKILL)
			<-p.done
		}
	}
	return nil
}

// signal sends a signal. It does nothing if the process has exited.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

func (p *process) runs() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}
