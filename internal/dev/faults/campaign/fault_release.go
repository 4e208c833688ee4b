//go:build linux

package campaign

import (
	"context"
	"slices"
)

// releaseKinds are the faults for an upgrade test, in which some servers run an earlier release and others the current
// one. Bugs in the earlier release can no longer be fixed, so kindsForReleases has only the faults that the earlier
// release survives.
var (
	releaseKinds = []kind{
		{"upgrade", "a server is upgraded", func(_ context.Context, r *round) (func() error, error) {
			return r.change(r.EarlierProgram, r.Program), nil
		}},
		{"step-back", "a server goes back to the earlier release", func(_ context.Context, r *round) (func() error, error) {
			if len(r.running(r.EarlierProgram)) == 0 {
				return nil, nil // The last upgrade is permanent.
			}
			return r.change(r.Program, r.EarlierProgram), nil
		}},
	}
	kindsForReleases = slices.Concat(releaseKinds, releaseKinds, processKinds, networkKinds, platformKinds)
)

// running returns the servers that run the given program.
func (r *round) running(program string) []*server {
	return slices.DeleteFunc(slices.Clone(r.servers), func(s *server) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.program != program
	})
}

// change picks a random server that runs the binary named by from, kills it, and makes it run the binary named by to.
// The server starts again when end is called.
func (r *round) change(from, to string) (end func() error) {
	servers := r.running(from)
	if len(servers) == 0 {
		return nil
	}
	s := servers[r.random.IntN(len(servers))]
	release := s.hold()
	s.kill()
	s.mu.Lock()
	s.program = to
	s.mu.Unlock()
	return func() error { release(); return nil }
}

// upgradeAll permanently upgrades all servers to the current release.
func (r *round) upgradeAll() {
	for len(r.running(r.EarlierProgram)) > 0 {
		_ = r.change(r.EarlierProgram, r.Program)() // It cannot fail.
	}
}
