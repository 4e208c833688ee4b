//go:build linux

package campaign

import (
	"context"
	"path/filepath"
	"syscall"
	"time"
)

var operatorKinds = []kind{
	{"transfer", "leadership is handed over", func(ctx context.Context, r *round) (func() error, error) {
		return nothing, r.command(ctx, "cluster", "transfer-leader", "--server", "http://"+anyone(ctx, r).address(apiPort))
	}},
	{"backup", "a backup is saved", func(ctx context.Context, r *round) (func() error, error) {
		return nothing, r.command(ctx, "cluster", "snapshot", "save", filepath.Join(r.Dir, "backup"), "--server", "http://"+anyone(ctx, r).address(apiPort))
	}},
	{"compact", "a stopped server's files are made smaller", func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		release := s.hold()
		s.kill()
		return func() error { release(); return nil }, r.command(ctx, "cluster", "compact", "--data-dir", s.dataDir())
	}},
}

// command runs oprc-pm with args, as an operator would. Whether the command succeeds is not checked, because other
// faults may be active.
func (r *round) command(ctx context.Context, args ...string) error {
	p, err := launch(r.here, r.Program, filepath.Join(r.Dir, "commands.log"), nil, args...)
	if err != nil {
		return err
	}
	select {
	case <-p.done:
	case <-time.After(20 * time.Second):
		p.signal(syscall.SIGKILL)
		<-p.done
	case <-ctx.Done():
		p.signal(syscall.SIGKILL)
		<-p.done
	}
	return nil
}
