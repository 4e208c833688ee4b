package status

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// countSites adapts the status of a deployment that runs at every site. It replaces the lists of clusters with counts.
// It also recomputes Condition and the condition Ready, because otherwise the worst site alone would decide them for
// the whole deployment.
func (o observer) countSites(observed *model.DeploymentObserved) {
	clusters := o.Desired.Selected()
	for _, u := range o.Records {
		if o.Desired.Deleting || u.Phase != model.UnitDeleting {
			clusters = append(clusters, u.Cluster)
		}
	}
	slices.Sort(clusters)
	counts, worst := &model.SiteCounts{}, model.DeploymentRunning
	var serves, down bool
	for _, cluster := range slices.Compact(clusters) {
		state, why := o.siteState(cluster)
		if eviction := o.Site(cluster).PodEvictionMessage; eviction != "" && !o.Desired.Deleting {
			state, why = model.SiteFailing, eviction
		}
		broke := state == model.SiteFailing && o.failsToRun(cluster)
		counts.Total++
		*counts.Of(state)++
		if state == model.SiteChanging && o.Delays[cluster].Queued {
			counts.Queued++
		}
		if why != "" {
			counts.Worst = append(counts.Worst, model.SiteTrouble{Cluster: cluster, State: state, Why: why})
		}
		runs := runsIn(o.Records, cluster)
		serves = serves || runs
		if runs && state != model.SiteOffline && state != model.SiteFailing {
			counts.Serving++
		}
		down = down || broke && !runs && slices.ContainsFunc(plan.UnitsIn(o.Records, cluster), func(u model.UnitStatus) bool { return u.Phase == model.UnitDown })
		if broke || state == model.SiteChanging || state == model.SiteWaiting && !isClosed(o.Holds[cluster]) {
			worst = model.DeploymentDeploying
		}
	}
	order := []model.SiteState{model.SiteFailing, model.SiteHeld, model.SiteWaiting, model.SiteOffline}
	slices.SortStableFunc(counts.Worst, func(a, b model.SiteTrouble) int { return slices.Index(order, a.State) - slices.Index(order, b.State) })
	counts.Worst = counts.Worst[:min(len(counts.Worst), model.MaxWorstSites)]
	switch p := o.Progress; {
	case o.Desired.Deleting:
		worst = model.DeploymentDeleted
	case down, !serves && counts.Changing == 0 && (counts.Total == 0 || observed.Condition == model.DeploymentDown):
		worst = model.DeploymentDown
	case !serves, p == nil, p.Phase != model.RolloutComplete, p.Generation != observed.ObservedGeneration:
		worst = model.DeploymentDeploying
	}
	s := observed.Status
	observed.Condition, s.Sites, s.ReplicationFactor = worst, counts, 1
	s.SelectedEnvs, s.HeldIn, s.AchievedQuorumAvailability = nil, nil, nil
	for i, c := range observed.Conditions {
		if c.Type == model.ConditionReady && !o.Desired.Deleting && !o.Desired.Unplanned && !o.givenUp() {
			if c = verdict(c.Type, model.ConditionTrue, "Running", "%s", counts); worst != model.DeploymentRunning {
				c.Status, c.Reason = model.ConditionFalse, "UnitsNotRunning"
			}
			c.LastTransitionTime = transitionTime(o.Deployment.Conditions, c, o.Now)
			observed.Conditions[i] = c
		}
	}
}

// siteState returns the state of a site. why is empty unless the site should be listed in model.SiteCounts.Worst.
func (o observer) siteState(cluster string) (state model.SiteState, why string) {
	p, there := &o.Desired.Plan, plan.UnitsIn(o.Records, cluster)
	planned := p.UnitIn(cluster)
	hold := o.Holds[cluster]
	_, atStake := p.UnitAtStakeIn(cluster)
	at := slices.IndexFunc(there, func(u model.UnitStatus) bool {
		return planned != nil && u.ID == planned.ID && u.Content() == planned.Content()
	})
	failing := slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning && u.Verdict().Fails() })
	switch {
	case o.isOffline(cluster):
		return model.SiteOffline, cmp.Or(o.Outage(cluster), &Outage{}).text(o.StablePeriod)
	case o.Desired.Deleting:
		return model.SiteChanging, ""
	case failing >= 0:
		return o.unitState(there[failing], there)
	case planned == nil && !o.Desired.Unplanned && len(p.UnitsAtStake) == 0:
		return model.SiteWaiting, ""
	case planned == nil && !o.Desired.Unplanned:
		return model.SiteHeld, "it no longer matches, and its unit stays until a user allows the loss of objects"
	case atStake:
		return model.SiteHeld, "the change would lose its objects"
	case slices.Contains(p.Blocked, cluster):
		return model.SiteHeld, "its secrets need access to Kubernetes"
	case hold.Until == rollout.UntilUserActs && len(there) > 0 && !slices.ContainsFunc(there, plan.CouldServe):
		return model.SiteHeld, "it has lost its unit, and gets none: " + hold.Text
	case at >= 0:
		return o.unitState(there[at], there)
	case len(there) == 0:
		return model.SiteWaiting, cmp.Or(hold.Text, "it gets its unit when the rollout goes on")
	}
	// The site has units, but not the planned one.
	old := there[max(0, slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning }))]
	state, why = o.unitState(old, nil)
	if state != model.SiteFailing && old.Setback.At != 0 && slices.Contains(o.Progress.UnpreparedClusters(), cluster) {
		return model.SiteWaiting, rollout.SetbackText(old.Setback)
	}
	if state == model.SiteRunning && !o.Desired.Unplanned {
		if state = model.SiteWaiting; slices.Contains(o.Progress.MissedClusters(), cluster) || hold.LeavesClusterBehind() || hold.Cause == model.CauseDependency {
			why = hold.Text
		}
	}
	return state, why
}

// isClosed reports whether a site waits because of its maintenance window, or because its preparation for the change (a
// backup, or the download of modules) has failed or is late. A complete rollout does not wait for such a site.
func isClosed(hold rollout.Hold) bool {
	return hold.Cause == model.CauseWindow || hold.Cause == model.CauseFrozen || hold.LeavesClusterBehind()
}

// unitState derives the state of a reachable site from one of its units. there holds all units of the site.
func (o observer) unitState(u model.UnitStatus, there []model.UnitStatus) (model.SiteState, string) {
	switch v := u.Verdict(); {
	case u.Reason == model.ReasonObjectsAtStake:
		return model.SiteHeld, u.Message
	case v.Fails():
		return model.SiteFailing, v.Text()
	case u.Phase == model.UnitRunning && u.Runs == "" && !o.Desired.Plan.OldVersionMayAnswer(u, there):
		return model.SiteRunning, ""
	}
	return model.SiteChanging, ""
}

// failsToRun reports whether a failing site counts against the deployment's condition. Programs wait until that
// condition is RUNNING, so a site counts only if one of its units does not run, or fails the rollout's check.
func (o observer) failsToRun(cluster string) bool {
	there := plan.UnitsIn(o.Records, cluster)
	isFull := slices.ContainsFunc(there, func(u model.UnitStatus) bool { return u.Fullness() != "" })
	if isFull || o.isOffline(cluster) || plan.NeverRanIn(o.Records, cluster) {
		return false
	}
	return slices.ContainsFunc(there, func(u model.UnitStatus) bool { return u.Phase != model.UnitRunning || u.FailsCheck })
}

func (in Input) isOffline(cluster string) bool {
	return in.Site(cluster).Link == rollout.Offline
}

// siteSelection returns the value of the status field SiteSelection, which records how the deployment selects its
// sites. While a change waits for a user's permission to lose objects, the old value is kept, so that the next plan can
// still see that the change removes sites.
func (o observer) siteSelection() string {
	p, before := &o.Desired.Plan, o.Deployment.SiteSelection
	switch {
	case o.Desired.Deleting, o.Desired.Unplanned, !p.Everywhere() && len(p.UnitsAtStake) > 0:
		return before
	case p.Everywhere() && (p.BlocksAllNewUnits() || o.givenUp()):
		return cmp.Or(before, "none")
	}
	return p.SiteSelection
}

// fewerEvents keeps the events of many sites from pushing all other events out of the store. It keeps the first few
// events about units, and merges the rest into one event for each reason, which names the sites.
func fewerEvents(events []model.Event) []model.Event {
	var kept, merged []model.Event
	sites := map[string][]string{} // by reason
	left := model.MaxWorstSites
	for _, e := range events {
		switch {
		case e.Unit == "":
			kept = append(kept, e)
		case e.Reason == model.ReasonObjectsCarried:
		case left > 0:
			kept, left = append(kept, e), left-1
		default:
			if sites[e.Reason] == nil {
				merged = append(merged, e)
			}
			sites[e.Reason] = append(sites[e.Reason], e.Cluster)
		}
	}
	for _, e := range merged {
		if names := slices.Compact(sites[e.Reason]); len(names) > 1 {
			e.Unit, e.Message = "", "in "+model.NameList(names)+"; in "+e.Cluster+": "+e.Message
			e = e.In(names)
		}
		kept = append(kept, e)
	}
	return kept
}
