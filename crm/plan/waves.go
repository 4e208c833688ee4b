package plan

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Wave is a set of clusters that change together.
type Wave struct {
	Clusters []string `json:"clusters"`
	// Canary: the clusters are canaries, so the waves without this mark wait for an approval.
	Canary bool `json:"canary,omitempty"`
	// Offline: this last entry is no wave. Its clusters change after they return.
	Offline bool `json:"offline,omitempty"`
}

// WaitingCluster is a cluster that a rollout has yet to change.
type WaitingCluster struct {
	Name string
	// Canary: it must pass before a user can approve the revision.
	Canary bool
	// Offline: it is recorded as unreachable. Failing: it is not, but calls to it fail now.
	Offline, Failing bool
	// Revision is that of its old unit, or 0 if it has none. Serves: a unit runs there.
	Revision uint64
	Serves   bool
}

// Waves returns the order in which a rollout changes the waiting clusters, if nothing else happens.
// total counts all clusters of the plan. atOnce lifts the limit on the size of a wave. A rollback
// begins with the newest units, because those have the bad revision. Otherwise the clusters that answer
// and serve come first, in the given order.
func Waves(spec *model.Rollout, waiting []WaitingCluster, total int, atOnce, rollback bool) []Wave {
	waiting = slices.Clone(waiting)
	slices.SortStableFunc(waiting, func(a, b WaitingCluster) int {
		newer := 0
		if rollback {
			newer = cmp.Compare(b.Revision, a.Revision)
		}
		return cmp.Or(b2i(a.Offline)-b2i(b.Offline), b2i(b.Canary)-b2i(a.Canary), b2i(a.Failing)-b2i(b.Failing), newer, b2i(b.Serves)-b2i(a.Serves))
	})
	size := total
	if !atOnce && spec.Way() == model.RolloutWaves {
		size = spec.Wave.Of(total, 1, 1)
	}
	var waves []Wave
	for _, c := range waiting {
		own := Wave{Canary: c.Canary && !c.Offline, Offline: c.Offline}
		last := len(waves) - 1
		if last < 0 || waves[last].Canary != own.Canary || waves[last].Offline != own.Offline || !own.Offline && len(waves[last].Clusters) == size {
			waves, last = append(waves, own), last+1
		}
		waves[last].Clusters = append(waves[last].Clusters, c.Name)
	}
	return waves
}

// NeedsApproval reports whether a revision may go beyond its canaries only after a user's approval.
// The first revision needs none, because it replaces nothing.
func NeedsApproval(spec *model.Rollout, revision model.Revision) bool {
	return len(spec.Canaries()) > 0 && revision.Revision > 1 && revision.GoodSince == nil && spec.Approved != revision.Approval()
}
