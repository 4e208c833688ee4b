package rollout

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Forecast predicts the rest of a rollout, assuming that nothing fails.
type Forecast struct {
	// Waves are the waves (sets of clusters that change together) that have yet to start.
	Waves []model.Wave
	// Held names the clusters that are in no wave, with the reason why they wait.
	Held []HeldClusters
}

// Preview predicts the remaining waves. It repeats Decide as if each unit ran and passed, and as if a user resumed and
// approved the rollout. When nothing else can happen, its simulated clock jumps to the next opening of a cluster's
// maintenance window.
func Preview(policy Policy, previous *model.RolloutStatus, clusters []Cluster, clock Clock) Forecast {
	policy.Paused, policy.BacksUpFirst, policy.RunsPreCheck, clock.StalledFor, clusters = false, false, false, 0, slices.Clone(clusters)
	for i := range clusters {
		clusters[i].Unverified, clusters[i].Unchecked, clusters[i].Restoring, clusters[i].parts = false, false, 0, nil
		clusters[i].Preparation, clusters[i].SinceLastAnswer = Preparation{}, 0
		if clusters[i].isUnresponsive() {
			clusters[i].Link = Online
		}
	}
	if previous != nil && previous.Phase != model.RolloutComplete {
		previous = &model.RolloutStatus{Revision: previous.Revision, Behind: previous.Behind, Missed: previous.Missed, Unapproved: previous.Unapproved}
	}
	var forecast Forecast
	// Stop after this much simulated time without a change. Otherwise the loop might never end, because something else
	// may block a cluster each time its window opens.
	const patience = 16 * 24 * time.Hour
	for lastChange := clock.Now; ; {
		r := assess(policy, previous, clusters, clock)
		r.admit()
		_, opening := r.nextOpening((*Cluster).online)
		wave, changed := r.carryOut()
		switch {
		case len(wave.Clusters) > 0:
			if r.hasWindows {
				wave.At, wave.CatchesUp = clock.Now.Truncate(time.Minute), !r.open
			}
			forecast.Waves = append(forecast.Waves, wave)
			clock.Now = clock.Now.Add(r.waveTime())
			lastChange = clock.Now
		case changed:
		case !r.completes && !opening.IsZero() && opening.Sub(lastChange) < patience:
			clock.Now = opening
		case r.needsApproval:
			policy.Unapproved = false
		case r.completes:
			previous = new(r.status())
			policy.pass(r.all)
		default:
			if away := r.all.where(func(c *Cluster) bool { return c.offline() && c.Has != HasUpdate && !c.held() && !c.frozen() }); len(away) > 0 {
				forecast.Waves = append(forecast.Waves, model.Wave{Clusters: away.names(), Offline: true})
			}
			if frozen := r.all.where(isFrozenByUser); len(frozen) > 0 {
				forecast.Held = []HeldClusters{{frozenHold, frozen.names()}}
			}
			if refusing := r.all.where(refuses); len(refusing) > 0 {
				forecast.Held = append(forecast.Held, HeldClusters{refusal(refusing[0]), refusing.names()})
			}
			forecast.Held = append(forecast.Held, r.held("")...)
			return forecast
		}
	}
}

// carryOut simulates the success of all changes that are in progress or begin now. It returns the clusters that begin
// to get the update (the newest revision), and whether any cluster has changed.
func (r *round) carryOut() (wave model.Wave, changed bool) {
	for _, i := range r.order {
		c, step := r.all[i], r.steps[i]
		isUnderWay := step.Due != DueNeither && (step.Begins != 0 || c.State != Running || c.InWave)
		goodDiffers := !r.Passed && !c.Unchanged
		// Testing a wave, by letting it run for a soak time or by a check, takes longer than the start of a unit. So
		// the clusters that wait for the good revision (the newest one that has passed) get it before the next wave.
		getsGood := isUnderWay && step.Due == DueGood || r.tests() && step.GoodHold.Cause == model.CauseWave
		switch {
		case c.offline():
		case getsGood && goodDiffers:
			if c.Has != HasGood {
				c.Revision = r.Good // it decides the order of the waves
			}
			c.succeed(HasGood)
			changed = true
		case isUnderWay:
			c.succeed(HasUpdate)
			changed = true
			if step.Begins != 0 {
				wave.Clusters, wave.Canary = append(wave.Clusters, c.Name), wave.Canary || r.isCanary(c)
			}
		}
	}
	return wave, changed
}

func (c *Cluster) succeed(with Content) {
	c.Has, c.State, c.Check, c.Health = with, Running, Check{}, Health{}
	c.Serves, c.NeverRanHere, c.InWave, c.RunsOlderRevision = true, false, false, false
}

// pass makes the update the good revision.
func (p *Policy) pass(all fleet) {
	p.Passed, p.Rollback, p.Unapproved, p.Good, p.Fallback = true, false, false, p.Revision, FallbackSame
	for _, c := range all {
		c.GoodHold = c.UpdateHold
		if c.Has == HasGood || c.Has == HasOther {
			c.Has = HasOlder
		}
	}
}
