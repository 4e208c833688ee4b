//go:build linux

package campaign

import (
	"context"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

type choice func(ctx context.Context, r *round) *server

var processKinds = []kind{
	{"kill", "a server is killed", killed(anyone)},
	{"kill-leader", "the leader is killed", killed(theLeader)},
	{"kill-most", "most servers are killed at once", func(_ context.Context, r *round) (func() error, error) {
		return killAll(r, len(r.servers)/2+1), nil
	}},
	{"kill-all", "all servers are killed at once", func(_ context.Context, r *round) (func() error, error) {
		return killAll(r, len(r.servers)), nil
	}},
	{"stop", "a server is told to stop", stopped(anyone)},
	{"stop-leader", "the leader is told to stop", stopped(theLeader)},
	{"hang", "a server hangs", hung(anyone)},
	{"hang-leader", "the leader hangs", hung(theLeader)},
	{"slow", "a server gets a fifth of its time", func(ctx context.Context, r *round) (func() error, error) {
		return slowed(ctx, anyone(ctx, r)), nil
	}},
	{"slow-leader", "the leader gets a fifth of its time", func(ctx context.Context, r *round) (func() error, error) {
		return slowed(ctx, theLeader(ctx, r)), nil
	}},
}

func killed(who choice) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := who(ctx, r)
		release := s.hold()
		s.kill()
		return func() error { release(); return nil }, nil
	}
}

func killAll(r *round, count int) (end func() error) {
	var release []func()
	for _, i := range r.random.Perm(len(r.servers))[:count] {
		release = append(release, r.servers[i].hold())
		if p := r.servers[i].running(); p != nil {
			p.signal(syscall.SIGKILL)
		}
	}
	return func() error {
		for _, f := range release {
			f()
		}
		return nil
	}
}

func stopped(who choice) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := who(ctx, r)
		release := s.hold()
		if p := s.running(); p != nil {
			p.signal(syscall.SIGTERM)
		}
		// The shutdown may outlast the fault. The server then restarts once it has exited.
		return func() error { release(); return nil }, nil
	}
}

func hung(who choice) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		p := who(ctx, r).running()
		if p == nil {
			return nil, nil
		}
		p.signal(syscall.SIGSTOP)
		return func() error { p.signal(syscall.SIGCONT); return nil }, nil
	}
}

// slowed lets a process run for a fifth of the time.
func slowed(ctx context.Context, s *server) (end func() error) {
	p := s.running()
	if p == nil {
		return nil
	}
	return meanwhile(ctx, func(ctx context.Context) {
		for ctx.Err() == nil {
			p.signal(syscall.SIGSTOP)
			wait.For(ctx, 80*time.Millisecond)
			p.signal(syscall.SIGCONT)
			wait.For(ctx, 20*time.Millisecond)
		}
	})
}

// meanwhile runs f in a goroutine. The returned function cancels f's context, and waits until f has returned.
func meanwhile(ctx context.Context, f func(context.Context)) (end func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(ctx)
	}()
	return func() error {
		cancel()
		<-done
		return nil
	}
}
