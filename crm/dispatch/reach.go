package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// reachable returns the condition that shows whether the recorded state of the units can be
// confirmed.
func (o observer) reachable() model.Condition {
	units := o.wanted
	if o.desired.deleting || o.desired.unplanned || o.givenUp() {
		units = o.records
	} else {
		units = slices.Clone(units)
		for _, cluster := range o.progress.BehindClusters() { // an old unit serves there
			if !slices.ContainsFunc(o.wanted, func(u model.UnitStatus) bool { return u.Cluster == cluster }) {
				units = append(units, plan.UnitsIn(o.records, cluster)...)
			}
		}
	}
	var silent, unheard []string
	accepted, confirmed := 0, 0
	for _, unit := range units {
		text, answers := o.hears(unit.Cluster)
		if unit.CRMID == "" {
			// The cluster never reported on this unit, so there is nothing to confirm.
			if !answers && !slices.Contains(unheard, text) {
				unheard = append(unheard, text)
			}
			continue
		}
		accepted++
		switch {
		case answers:
			confirmed++
		case !slices.Contains(silent, text):
			silent = append(silent, text)
		}
	}
	switch {
	case len(silent) > 0:
	case len(unheard) > 0:
		return verdict(ConditionReachable, model.ConditionUnknown, "NoAnswerYet", "no unit accepted yet; %s", model.NameList(unheard))
	default:
		return verdict(ConditionReachable, model.ConditionTrue, "Reachable", "all clusters that run units are reachable")
	}
	return verdict(ConditionReachable, model.ConditionFalse, "ClusterUnreachable",
		"%d of %d units confirmed; %s", confirmed, accepted, model.NameList(silent))
}

// hears reports whether a cluster has been reachable for long enough. If not, text describes its
// state.
func (o observer) hears(cluster string) (text string, answers bool) {
	silent := o.outage(cluster)
	switch {
	case !o.known(cluster):
		return cluster + " is not registered", false
	case silent == nil:
		return "", true
	}
	return cluster + " " + silent.text(o.cfg.CalmPeriod), false
}

// outage is a period in which a cluster is unreachable. It lasts until the cluster has answered for
// a while, because each start and end causes a write for every deployment there, and a cluster may
// flap all day.
type outage struct {
	// since comes from the cluster's recorded health; it is nil if the cluster never answered.
	// cause is why the cluster was unreachable at that time.
	since *time.Time
	cause string
	// answering is when the cluster started to answer again, by this process's clock, or zero if it
	// does not answer. back is the same moment as recorded.
	answering time.Time
	back      *time.Time
	// wavers means that the cluster was lost again soon after it came back. From then on the text
	// does not change.
	wavers bool
}

func outageOf(h model.ClusterHealth) *outage {
	return &outage{since: h.Since, cause: h.Message}
}

// text describes the outage; it follows the cluster's name in a message. calm is how long the
// cluster must answer.
func (s *outage) text(calm time.Duration) string {
	at := func(t *time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch {
	case s.since != nil && s.wavers:
		return fmt.Sprintf("unreachable at times since %s, confirmed once it has answered for %s", at(s.since), rollout.Span(calm))
	case s.back != nil:
		return fmt.Sprintf("answers again since %s, confirmed after %s", at(s.back), rollout.Span(calm))
	}
	text := "unreachable"
	if s.since != nil {
		text += " since " + at(s.since)
	}
	if s.cause != "" {
		text += " (" + s.cause + ")"
	}
	return text
}

// outageOf returns the outage of a cluster, or nil if it is reachable.
func (r *run) outageOf(cluster string) *outage {
	r.mu.Lock()
	known := r.outages[cluster]
	r.mu.Unlock()
	if known != nil {
		return known
	}
	if view, exists := r.deps.Inventory.Cluster(cluster); exists && !plan.Reachable(view.Health) {
		return outageOf(view.Health)
	}
	return nil
}

// siteOf describes a cluster for a rollout.
func (r *run) siteOf(cluster string) rollout.Site {
	view, exists := r.deps.Inventory.Cluster(cluster)
	site := rollout.Site{Lost: r.outageOf(cluster) != nil, Environments: view.Spec.Environments}
	switch {
	case exists && !plan.Reachable(view.Health):
		site.Link = rollout.Offline
	case !r.mayCall(cluster):
		site.Link = rollout.Faltering
	}
	return site
}

// mayCall reports whether a cluster may be called now.
func (r *run) mayCall(cluster string) bool {
	_, callable := r.deps.Fleet.Client(cluster)
	return callable && r.deps.Gate.Allow(cluster)
}

// listen tracks whether a cluster is reachable, and reports whether its deployments need an update.
// The caller holds mu.
func (r *run) listen(c inventory.Change) (news bool) {
	if c.Before == nil || c.After == nil {
		delete(r.outages, c.Cluster)
		return false // adding or removing a cluster already triggers a reconcile
	}
	known := r.outages[c.Cluster]
	before, now := c.Before.Health, c.After.Health
	switch was, is := plan.Reachable(before), plan.Reachable(now); {
	case !is && known == nil:
		r.outages[c.Cluster] = outageOf(now)
		return was || !sameTime(before.Since, now.Since)
	case !is && known.answering.IsZero(), is && was:
		return false
	case !is:
		r.outages[c.Cluster] = &outage{since: known.since, cause: known.cause, wavers: true}
		return !known.wavers
	case isUnprobed(before.Reason), before.LastSeen.IsZero():
		delete(r.outages, c.Cluster) // its first answer
		return true
	case known == nil:
		known = outageOf(before)
	}
	r.outages[c.Cluster] = &outage{since: known.since, cause: known.cause, answering: time.Now(), back: now.Since, wavers: known.wavers}
	return !known.wavers
}

// endOutages ends the outages of clusters that have answered for long enough. It returns these
// clusters, and the time until the next outage may end.
func (r *run) endOutages() (clusters []string, next time.Duration) {
	next = time.Hour
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for cluster, s := range r.outages {
		if s.answering.IsZero() {
			continue
		}
		left := s.answering.Add(r.cfg.CalmPeriod).Sub(now)
		if left > 0 {
			next = min(next, left)
			continue
		}
		delete(r.outages, cluster)
		clusters = append(clusters, cluster)
	}
	return clusters, next
}
