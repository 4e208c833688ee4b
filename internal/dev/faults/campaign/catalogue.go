//go:build linux

package campaign

import (
	"context"
	"slices"
)

// kind is a kind of fault.
type kind struct {
	name, about string
	// strike injects the fault, and returns the function that ends it, or nil if there was no
	// target.
	strike func(ctx context.Context, r *round) (end func() error, err error)
}

var (
	// kindsForRaft are the faults for servers that store the documents themselves.
	kindsForRaft = slices.Concat(processKinds, networkKinds, diskKinds, clockKinds, pointKinds, platformKinds, siteKinds, operatorKinds, copyKinds, twinKinds)
	// kinds lists all faults, grouped by target.
	kinds = slices.Concat(kindsForRaft, releaseKinds, etcdKinds)
)

// Kind describes a kind of fault.
type Kind struct{ Name, About string }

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

// nothing is the end function of a fault that ends by itself.
func nothing() error { return nil }
