package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A deployment with placement.everywhere uses the usual rollout, except for its newcomers: the sites that have
// never run the class. A newcomer has nothing to protect, and its failure says little about the revision.

// isNewcomer reports whether the records of a site show no unit that has run.
func isNewcomer(units []model.UnitStatus, cluster string) bool {
	return !slices.ContainsFunc(unitsIn(units, cluster), func(u model.UnitStatus) bool { return !u.Untried })
}

// markUntried marks the new records of newcomers. The stored records count too, because a replaced unit's
// record ends in the command that adds its successor's.
func (in input) markUntried(units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		if _, old := findUnit(in.units, refOf(*u)); !old {
			u.Untried = in.isNewcomer(u.Cluster)
		}
		// An offline site may match again before its unit is gone. It returns as a newcomer all the same.
		u.Untried = u.Untried || u.Phase == model.UnitDeleting && in.desired.plan.UnitIn(u.Cluster) == nil
	}
}

func (in input) isNewcomer(cluster string) bool {
	return isNewcomer(in.units, cluster) && isNewcomer(in.stored.units, cluster)
}

// advanceSites is rollout.advance for a deployment that runs everywhere. good means that the revision has
// completed a rollout.
func (in input) advanceSites(r rollout, good bool) progress {
	if r.spec.MaxOffline == nil {
		if r.spec.MaxOffline = new(model.Share("50%")); r.partial {
			r.spec.MaxOffline = new(model.Share("0"))
		}
	}
	all, holdsAll := r.clusters, in.desired.plan.HoldsAll()
	for i := range all {
		if c := &all[i]; holdsAll && c.stage == stageStale {
			_, atStake := in.desired.plan.StakeIn(c.cluster)
			c.held = !r.returning || atStake || c.blocked // a bad revision must not stay for the sake of other sites
		}
	}
	r.clusters, r.good = slices.DeleteFunc(slices.Clone(all), in.standsAside(r, good)), good
	p := r.advance()
	switch phase := p.status.Phase; {
	case phase == model.RolloutRolledBack:
	case holdsAll && phase == model.RolloutComplete: // or the held document would count as good
		p.say(model.RolloutPaused, model.RolloutHeld, "objects would be lost")
		r.date(&p)
	case len(all) == 0 && !good:
		p.say(model.RolloutProgressing, model.RolloutChanging, "waiting for a cluster that matches")
		r.date(&p)
	}
	p.status.Total = uint32(len(all))
	goesOn := p.status.Phase == model.RolloutProgressing
	for _, c := range all {
		newcomer := in.isNewcomer(c.cluster)
		proven := good || p.status.Phase == model.RolloutComplete
		// A site whose old unit has just ended for its successor is in the middle of its wave.
		emptied := !newcomer && c.stage == stageEmpty && goesOn && (c.canary || !r.unapproved)
		switch {
		case (newcomer && proven || emptied) && !c.offline && !c.held:
			p.start[c.cluster] = true
		case newcomer && !goesOn:
			delete(p.start, c.cluster)
		}
	}
	return p
}

// standsAside returns a function that reports whether the rollout is judged without a site.
func (in input) standsAside(r rollout, good bool) func(clusterState) bool {
	veterans := slices.ContainsFunc(r.clusters, func(c clusterState) bool { return !in.isNewcomer(c.cluster) && !c.offline })
	hopeful := func(c clusterState) bool {
		return !c.offline && !c.held && !c.fails() && c.unit.Reason != model.ReasonObjectsAtStake
	}
	others := slices.ContainsFunc(r.clusters, hopeful)
	late := r.count(stageFresh) > 0 && (r.carried(model.RolloutFailed) || r.stalled(model.RolloutChanging) >= r.limit())
	return func(c clusterState) bool {
		needsApproval := r.unapproved && c.waits()
		return in.isNewcomer(c.cluster) && !c.canary && !needsApproval && (good || late || veterans && r.revision > 1 || others && !hopeful(c))
	}
}

// siteSelection returns the value of SiteSelection. It stays while a change is held, so that the next plan
// still knows that the deployment removes the sites.
func (o observer) siteSelection() string {
	p, before := &o.desired.plan, o.stored.deployment.SiteSelection
	switch {
	case o.desired.deleting, o.desired.unplanned, !p.Everywhere() && len(p.Stakes) > 0:
		return before
	case p.Everywhere() && (p.HoldsAll() || o.givenUp()):
		return cmp.Or(before, "none")
	}
	return p.Selection
}

// pace delays the next reconcile of a deployment that runs everywhere. A reconcile reads all of its records,
// so the results of many sites must share one.
func (r *run) pace(in input, d decision) {
	if d.observed.SiteSelection == "" {
		return
	}
	pause := r.cfg.SitesInterval
	if sameObserved(d.observed, in.stored.deployment.DeploymentObserved) {
		pause = min(pause, pause*time.Duration(len(d.units))/1000)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cacheOf(in.stored.deployment.Key).notBefore = time.Now().Add(pause)
}

// pauseLeft returns the rest of the delay of pace.
func (r *run) pauseLeft(key string) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Until(r.cacheOf(key).notBefore)
}

// maxSiteTurns limits the calls that begin together. A thousand at once would starve the probes, and the sites
// would look lost. A turn ends after siteTurn, so hung sites can't stop the others.
const maxSiteTurns, siteTurn = 64, 5 * time.Second

// performInTurn waits for a turn, and then queues a call in its lane.
func (r *run) performInTurn(ctx context.Context, c unitCall) {
	select {
	case r.siteTurns <- struct{}{}:
		defer func() { <-r.siteTurns }()
	case <-ctx.Done():
		return
	}
	turn, end := context.WithTimeout(ctx, siteTurn)
	r.laneOf(laneKey{cluster: c.record.Cluster}).submit(ctx, c.call == callStatus, func(ctx context.Context) {
		defer end()
		r.perform(ctx, c)
	})
	<-turn.Done()
}

// fewerEvents keeps the events of many sites from pushing all others out of the store.
func fewerEvents(events []model.Event) []model.Event {
	left := model.MaxWorstSites
	return slices.DeleteFunc(events, func(e model.Event) bool {
		if e.Unit == "" || e.Reason == model.ReasonObjectsCarried {
			return e.Unit != ""
		}
		left--
		return left < 0
	})
}
