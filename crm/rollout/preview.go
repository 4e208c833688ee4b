package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Wave is a set of clusters that get the update together.
type Wave struct {
	Clusters []string `json:"clusters"`
	// Canary: the clusters are canaries, so the waves without this mark wait for an approval.
	Canary bool `json:"canary,omitempty"`
	// Offline: this last entry is no wave. Its clusters change after they return.
	Offline bool `json:"offline,omitempty"`
}

// Forecast is the rest of a rollout if nothing fails.
type Forecast struct {
	// Waves are those that have yet to start.
	Waves []Wave
	// Held names the clusters that are in no wave, with the gate's reason.
	Held []Held
}

// Preview repeats Decide as if each unit ran and passed, and as if a user resumed and approved.
func Preview(policy Policy, previous *model.RolloutStatus, clusters []Cluster, clock Clock) Forecast {
	policy.Paused, clock.Stalled, clusters = false, 0, slices.Clone(clusters)
	for i := range clusters {
		clusters[i].Unverified = false
	}
	if previous != nil && previous.Phase != model.RolloutComplete {
		previous = &model.RolloutStatus{Revision: previous.Revision, Behind: previous.Behind, Unapproved: previous.Unapproved}
	}
	var forecast Forecast
	for {
		r := assess(policy, previous, clusters, clock)
		r.admit()
		wave, changed := r.carryOut()
		switch {
		case len(wave.Clusters) > 0:
			forecast.Waves = append(forecast.Waves, wave)
		case changed:
		case r.needsApproval:
			policy.Unapproved = false
		case r.completes:
			previous = new(r.status())
			policy.pass(r.all)
		default:
			if away := r.all.where(func(c *Cluster) bool { return c.offline() && c.Has != HasUpdate && !c.held() }); len(away) > 0 {
				forecast.Waves = append(forecast.Waves, Wave{Clusters: away.names(), Offline: true})
			}
			forecast.Held = r.held("")
			return forecast
		}
	}
}

// carryOut lets all changes succeed that are under way or begin, and returns the clusters that begin to get
// the update.
func (r *round) carryOut() (wave Wave, changed bool) {
	for _, i := range r.order {
		c, step := r.all[i], r.steps[i]
		isUnderWay := step.Due != DueNeither && (step.Begins != 0 || c.State != Running || c.InWave)
		goodDiffers := !r.Passed && !c.Unchanged
		// A soak or a check outlasts the start of a unit, so the clusters that wait for the good revision get it first.
		getsGood := isUnderWay && step.Due == DueGood || r.tests() && step.GoodWait.Cause == model.CauseWave
		switch {
		case c.offline():
		case getsGood && goodDiffers:
			c.succeed(HasGood)
			changed = true
		case isUnderWay:
			c.succeed(HasUpdate)
			if changed = true; step.Begins != 0 {
				wave.Clusters, wave.Canary = append(wave.Clusters, c.Name), wave.Canary || r.isCanary(c)
			}
		}
	}
	return wave, changed
}

func (c *Cluster) succeed(with Content) {
	c.Has, c.State, c.Check = with, Running, Check{}
	c.Serves, c.Untried, c.InWave = true, false, false
}

// pass makes the update the good revision.
func (p *Policy) pass(all fleet) {
	p.Passed, p.Rollback, p.Unapproved, p.Good, p.Fallback = true, false, false, p.Revision, FallbackSame
	for _, c := range all {
		if c.GoodHold = c.UpdateHold; c.Has == HasGood || c.Has == HasOther {
			c.Has = HasOlder
		}
	}
}
