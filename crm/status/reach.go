package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// reachable returns the condition Reachable, which says whether the clusters answer, so that the recorded state of the
// units can be confirmed.
func (o observer) reachable() model.Condition {
	units := o.wanted
	if o.Desired.Deleting || o.Desired.Unplanned || o.givenUp() {
		units = o.Records
	} else {
		units = slices.Clip(units)
		for _, cluster := range o.Progress.BehindClusters() { // an old unit serves there
			if !slices.ContainsFunc(o.wanted, func(u model.UnitStatus) bool { return u.Cluster == cluster }) {
				units = append(units, plan.UnitsIn(o.Records, cluster)...)
			}
		}
	}
	var silent, unheard []string
	accepted, confirmed, reason := 0, 0, "ClusterUnreachable"
	for _, unit := range units {
		text, answers := o.reachability(unit.Cluster)
		if unit.CRMID == "" {
			// The cluster never reported on this unit, so there is nothing to confirm.
			if !answers && !slices.Contains(unheard, text) {
				unheard = append(unheard, text)
			}
			continue
		}
		accepted++
		if o.Site(unit.Cluster).PodEvictionMessage != "" {
			reason = model.ReasonPodsEvicted
		}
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
		return verdict(model.ConditionReachable, model.ConditionUnknown, "NoAnswerYet", "no unit accepted yet; %s", model.NameList(unheard))
	default:
		return verdict(model.ConditionReachable, model.ConditionTrue, "Reachable", "all clusters that run units are reachable")
	}
	return verdict(model.ConditionReachable, model.ConditionFalse, reason,
		"%d of %d units confirmed; %s", confirmed, accepted, model.NameList(silent))
}

// reachability reports whether a cluster has been reachable for long enough. If not, text describes its state.
func (o observer) reachability(cluster string) (text string, answers bool) {
	silent := o.Outage(cluster)
	switch {
	case !o.Known(cluster):
		return cluster + " is not registered", false
	case silent == nil:
		return "", true
	case o.Site(cluster).PodEvictionMessage != "":
		return "in " + cluster + ", " + o.Site(cluster).PodEvictionMessage, false
	}
	return cluster + " " + silent.text(o.StablePeriod), false
}

// Outage is a period in which a cluster is unreachable. It lasts until the cluster has answered for a while, because
// each start and end of an outage causes a write for every deployment in the cluster, and a cluster may flap all day.
type Outage struct {
	// Since comes from the cluster's recorded health; it is nil if the cluster never answered.
	// Cause is why the cluster was unreachable at that time.
	Since *time.Time
	Cause string
	// AnsweringSince is when the cluster started to answer again, by this process's clock, or zero if it does not
	// answer. RecordedBackAt is the time of the same event in the cluster's recorded health.
	AnsweringSince time.Time
	RecordedBackAt *time.Time
	// Flapping means that the cluster was lost again soon after it came back. From then on the description of the
	// outage does not change.
	Flapping bool
}

// OutageOf returns the outage of a cluster whose recorded health says that it is unreachable.
func OutageOf(h model.ClusterHealth) *Outage {
	return &Outage{Since: h.Since, Cause: h.Message}
}

// text describes the outage; it follows the cluster's name in a message. calm is how long the cluster must answer
// before the outage ends.
func (s *Outage) text(calm time.Duration) string {
	at := func(t *time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch {
	case s.Since != nil && s.Flapping:
		return fmt.Sprintf("offline at times since %s, confirmed once it has answered for %s", at(s.Since), rollout.FormatDuration(calm))
	case s.RecordedBackAt != nil:
		return fmt.Sprintf("answers again since %s, confirmed after %s", at(s.RecordedBackAt), rollout.FormatDuration(calm))
	}
	text := "offline"
	if s.Since != nil {
		text += " since " + at(s.Since)
	}
	if s.Cause != "" {
		text += " (" + s.Cause + ")"
	}
	return text
}
