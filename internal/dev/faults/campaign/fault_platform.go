//go:build linux

package campaign

import (
	"context"
	"net/http"
	"syscall"

	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
)

var platformKinds = []kind{
	{"crm-kill", "a cluster's CRM is killed", func(_ context.Context, r *round) (func() error, error) {
		r.anySim().signal(syscall.SIGKILL)
		return nothing, nil
	}},
	{"crm-hang", "a cluster's CRM hangs", func(_ context.Context, r *round) (func() error, error) {
		s := r.anySim()
		s.signal(syscall.SIGSTOP)
		return func() error { s.signal(syscall.SIGCONT); return nil }, nil
	}},
	{"crm-refuses", "a CRM takes no connections", misbehaving(`{"refuse":true}`)},
	{"crm-slow", "a CRM takes its time", misbehaving(`{"latency":"700ms"}`)},
	{"crm-cut", "a server does not reach a CRM", func(ctx context.Context, r *round) (func() error, error) {
		s, sim := theLeader(ctx, r), r.anySim()
		r.fabric.SetLink(s.host, sim.host, cut)
		return func() error { r.fabric.SetLink(s.host, sim.host, fabric.Link{}); return nil }, nil
	}},
}

func (r *round) anySim() *sim { return r.sims[r.random.IntN(len(r.sims))] }

// misbehaving returns a fault that picks a random simulated cluster, and turns on faults that are built into its
// simulator. The argument describes those faults in JSON.
func misbehaving(faults string) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := r.anySim()
		set := func(ctx context.Context, faults string) error {
			return until(ctx, readyLimit, s.name+" is spoken to", func() error {
				s.signal(syscall.SIGCONT) // another fault may have paused it; that fault ends with this one
				return s.control(ctx, r.http, http.MethodPut, "/sim/faults", faults, nil)
			})
		}
		return func() error { return set(context.WithoutCancel(ctx), "{}") }, set(ctx, faults)
	}
}
