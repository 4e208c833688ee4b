//go:build linux

package campaign

import (
	"context"
	"slices"
)

// kind is a kind of fault.
type kind struct {
	name, about string
	// inject starts the fault. It returns the function that ends the fault, or nil if the fault found no target.
	inject func(ctx context.Context, r *round) (end func() error, err error)
}

var (
	// kindsForRaft are the faults for servers that store their state in their own Raft log, and not in etcd.
	kindsForRaft = slices.Concat(processKinds, networkKinds, diskKinds, clockKinds, pointKinds, platformKinds, siteKinds, operatorKinds, copyKinds, twinKinds, outageKinds)
	// kinds lists all faults, grouped by target.
	kinds = slices.Concat(kindsForRaft, releaseKinds, etcdKinds, storeOutageKinds)
)

// Kind describes a kind of fault.
type Kind struct{ Name, Description string }

// Kinds lists all kinds of faults.
func Kinds() (list []Kind) {
	for _, k := range kinds {
		list = append(list, Kind{k.name, k.about})
	}
	return list
}

// anyone picks a random server.
func anyone(_ context.Context, r *round) *server { return r.servers[r.random.IntN(len(r.servers))] }

// theLeader picks the leader, or a random server if there is no leader.
func theLeader(ctx context.Context, r *round) *server {
	if s := r.leader(ctx); s != nil {
		return s
	}
	return anyone(ctx, r)
}

// nothing is a no-op. A fault that ends by itself returns it as the function that ends the fault.
func nothing() error { return nil }
