package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file has rule R15: an excused site gets an update only after that has passed at a judge.

// isJudge reports whether the update can pass in a cluster, or has. A cluster that is offline or frozen is behind.
func isJudge(c *Cluster) bool { return !c.excused && !c.Untried && !c.behind() && !c.held() }

// changedMembers returns the keys of the members that the update changes in a cluster. Outside a group, the key is "".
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

// speaksFor returns a test of whether these judges get each change that the update makes in another cluster.
func (f fleet) speaksFor() func(*Cluster) bool {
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

// findUnjudged sets awaitsJudge. A class that is down has nothing to lose, and the update may be its fix.
func (r *round) findUnjudged() {
	if r.Passed || !r.all.any(isExcused) {
		return
	}
	hasPassed := func(c *Cluster) bool { return isJudge(c) && c.runsUpdate() && (!c.InWave || r.wave.passed) }
	isJudged := r.all.where(hasPassed).speaksFor()
	for _, c := range r.all.where(isExcused) {
		c.awaitsJudge = c.Has != HasUpdate && !c.needsFix() && !isJudged(c)
	}
}

// needsFix reports whether the members that the update changes are down.
func (c *Cluster) needsFix() bool { return c.Down && !c.Serves }

// unjudged is the gate of R15. The failure of an excused site stops nothing, so a bad update would stay there.
func unjudged(_ *round, c *Cluster, change Change) Hold {
	if change != Release || !c.awaitsJudge {
		return Hold{}
	}
	return Hold{model.CauseWave, "it is sick, and waits until a well cluster has passed", UntilItsTurn}
}
