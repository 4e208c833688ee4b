package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file implements rule R15 of DESIGN.md. A site is sick if its class was already down, or failed its check, before
// the update (the newest revision). Such a site is excused: its failures do not count against the update. It gets the
// update only after the update has passed at a healthy site, called a healthy peer.

// isHealthyPeer reports whether a cluster can test the update for the sick sites, or has done so. The cluster must be
// healthy, must have run the class before, and must be neither blocked by the update's plan nor left behind by the
// rollout. A cluster is left behind if it is offline, or if its maintenance window never opens.
func isHealthyPeer(c *Cluster) bool { return !c.excused && !c.NeverRanHere && !c.behind() && !c.held() }

// changedMembers returns the keys of the members that the update changes in a cluster. Members are the deployments of a
// group, which share one rollout. For a deployment that is in no group, the key is "".
func (c *Cluster) changedMembers() (keys []string) {
	if c.parts == nil && !c.SameAsGood {
		return []string{""}
	}
	for _, p := range c.parts {
		if !p.SameAsGood {
			keys = append(keys, p.of.Key)
		}
	}
	return keys
}

// coversChangesOf returns a predicate that reports whether the clusters in f can test the update for another cluster.
// They can if each member that the update changes in that cluster also changes in some cluster of f.
func (f fleet) coversChangesOf() func(*Cluster) bool {
	judged := map[string]bool{}
	for _, judge := range f {
		for _, key := range judge.changedMembers() {
			judged[key] = true
		}
	}
	return func(c *Cluster) bool {
		return !slices.ContainsFunc(c.changedMembers(), func(key string) bool { return !judged[key] })
	}
}

// findAwaitingHealthyPeer sets awaitsHealthyPeer on the sick clusters that must wait. A cluster whose class is down
// does not wait, because it has nothing to lose and the update may be its fix.
func (r *round) findAwaitingHealthyPeer() {
	if r.Passed || !r.all.any(isExcused) {
		return
	}
	hasPassed := func(c *Cluster) bool { return isHealthyPeer(c) && c.runsUpdate() && (!c.InWave || r.wave.passed) }
	isJudged := r.all.where(hasPassed).coversChangesOf()
	for _, c := range r.all.where(isExcused) {
		c.awaitsHealthyPeer = c.Has != HasUpdate && !c.needsFix() && !isJudged(c)
	}
}

// needsFix reports whether the members that the update changes are down.
func (c *Cluster) needsFix() bool { return c.Down && !c.Serves }

// healthyPeerFirst is the gate that makes a sick site wait until a healthy site has passed (R15). A failure at a sick
// site does not stop the rollout, so a bad update would otherwise stay there.
func healthyPeerFirst(_ *round, c *Cluster, change Change) Hold {
	if change != Release || !c.awaitsHealthyPeer {
		return Hold{}
	}
	return Hold{model.CauseWave, "it was already failing, and waits until the release has passed in a healthy cluster", UntilItsTurn}
}
