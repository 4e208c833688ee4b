//go:build linux

package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/wait"
)

var cut = fabric.Link{Cut: true}

var networkKinds = []kind{
	{"cut", "a server is cut off from the others", func(ctx context.Context, r *round) (func() error, error) {
		return r.between(anyone(ctx, r), r.servers, cut, cut), nil
	}},
	{"cut-leader", "the leader is cut off from the others", func(ctx context.Context, r *round) (func() error, error) {
		return r.between(theLeader(ctx, r), r.servers, cut, cut), nil
	}},
	{"deaf", "a server hears nothing of the others", func(ctx context.Context, r *round) (func() error, error) {
		return r.between(theLeader(ctx, r), r.servers, fabric.Link{}, cut), nil
	}},
	{"mute", "the others hear nothing of a server", func(ctx context.Context, r *round) (func() error, error) {
		return r.between(theLeader(ctx, r), r.servers, cut, fabric.Link{}), nil
	}},
	{"chase", "whoever leads is cut off, again and again", func(ctx context.Context, r *round) (func() error, error) {
		return meanwhile(ctx, func(ctx context.Context) {
			for ctx.Err() == nil {
				end := r.between(theLeader(ctx, r), r.servers, cut, cut)
				wait.For(ctx, 700*time.Millisecond)
				_ = end() // It cannot fail.
			}
		}), nil
	}},
	{"split", "the servers fall into two groups", func(_ context.Context, r *round) (func() error, error) {
		order := r.random.Perm(len(r.servers))
		size := 1 + r.random.IntN(len(order)-1)
		return r.links(func(from, to int) bool {
			return slices.Contains(order[:size], from) != slices.Contains(order[:size], to)
		}, cut), nil
	}},
	{"ring", "each server reaches its neighbours only", func(_ context.Context, r *round) (func() error, error) {
		n := len(r.servers)
		return r.links(func(from, to int) bool {
			distance := (from - to + n) % n
			return distance != 1 && distance != n-1 || n == 3 && from+to == 2
		}, cut), nil
	}},
	{"blips", "a server is cut off for moments", func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		return meanwhile(ctx, func(ctx context.Context) {
			for ctx.Err() == nil {
				end := r.between(s, r.servers, cut, cut)
				wait.For(ctx, 150*time.Millisecond)
				_ = end() // It cannot fail.
				wait.For(ctx, 150*time.Millisecond)
			}
		}), nil
	}},
	{"far", "all servers are far from each other", func(_ context.Context, r *round) (func() error, error) {
		return r.links(everywhere, fabric.Link{Delay: 30 * time.Millisecond, Jitter: 30 * time.Millisecond}), nil
	}},
	{"far-one", "a server is very far from the others", func(ctx context.Context, r *round) (func() error, error) {
		far := fabric.Link{Delay: 200 * time.Millisecond, Jitter: 100 * time.Millisecond}
		return r.between(theLeader(ctx, r), r.servers, far, far), nil
	}},
	{"loss", "a tenth of all packets is lost", func(_ context.Context, r *round) (func() error, error) {
		return r.links(everywhere, fabric.Link{Loss: 0.1}), nil
	}},
	{"loss-one", "half of a server's packets are lost", func(ctx context.Context, r *round) (func() error, error) {
		bad := fabric.Link{Loss: 0.5}
		return r.between(anyone(ctx, r), r.servers, bad, bad), nil
	}},
	{"repeat", "packets arrive twice, and late", func(_ context.Context, r *round) (func() error, error) {
		return r.links(everywhere, fabric.Link{Duplicate: 0.3, Jitter: 10 * time.Millisecond}), nil
	}},
	{"clients", "clients do not reach a server", func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		r.fabric.SetLink(r.here, s.host, cut)
		return func() error { r.fabric.SetLink(r.here, s.host, fabric.Link{}); return nil }, nil
	}},
	{"answers", "clients do not hear a server's answers", func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		r.fabric.SetLink(s.host, r.here, cut)
		return func() error { r.fabric.SetLink(s.host, r.here, fabric.Link{}); return nil }, nil
	}},
}

func everywhere(from, to int) bool { return true }

// links applies l to the link from one server to another, for each pair of server indexes for which match returns true.
func (r *round) links(match func(from, to int) bool, l fabric.Link) (end func() error) {
	set := func(l fabric.Link) {
		for i, from := range r.servers {
			for j, to := range r.servers {
				if i != j && match(i, j) {
					r.fabric.SetLink(from.host, to.host, l)
				}
			}
		}
	}
	set(l)
	return func() error { set(fabric.Link{}); return nil }
}

// between applies the setting out to the links from s to the servers in others, and the setting in to the links back to
// s.
func (r *round) between(s *server, others []*server, out, in fabric.Link) (end func() error) {
	set := func(out, in fabric.Link) {
		for _, other := range others {
			if other != s {
				r.fabric.SetLink(s.host, other.host, out)
				r.fabric.SetLink(other.host, s.host, in)
			}
		}
	}
	set(out, in)
	return func() error { set(fabric.Link{}, fabric.Link{}); return nil }
}
