package rehearse

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// newStep compares the snapshots from before and after a step, and returns the step's result.
func newStep(s step, before, after fleetSnapshot, told []model.Event, took time.Duration, rested bool) Step {
	c := comparison{step: s, before: before, after: after, reasons: map[[2]string]string{}}
	out := Step{Step: s.name, Seconds: took.Round(time.Second).Seconds(), Settled: rested, Units: []UnitChange{}, LostObjects: []LostObjects{}, Brake: BrakeOff}
	for _, e := range told {
		switch e.Reason {
		case "Evicted":
			c.reasons[[2]string{e.Name, e.Cluster}] = strings.TrimPrefix(e.Message, "leaves cluster "+e.Cluster+": ")
		case "DataGridEnds", "DataGridRestarted":
			if before.platform[e.Cluster] {
				out.LostObjects = append(out.LostObjects, LostObjects{Deployment: e.Name, Cluster: e.Cluster, Unit: e.Unit, Reason: e.Message})
			}
		case model.EventFailoverBraked:
			out.Brake = BrakeOn
		case model.EventFailoverResumed:
			out.Brake = BrakeReleased
		}
	}
	former, latter := before.byKey(), after.byKey()
	for _, d := range before.deployments {
		out.Units = append(out.Units, c.units(d.Key, d, latter[d.Key])...)
		out.LostObjects = append(out.LostObjects, c.lostWithClusters(d.Key)...)
	}
	for _, d := range after.deployments {
		if former[d.Key] == nil {
			out.Units = append(out.Units, c.units(d.Key, nil, d)...)
		}
	}
	slices.SortStableFunc(out.Units, func(a, b UnitChange) int { return cmp.Compare(a.Deployment, b.Deployment) })
	slices.SortStableFunc(out.LostObjects, func(a, b LostObjects) int {
		return cmp.Or(cmp.Compare(a.Deployment, b.Deployment), cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Unit, b.Unit))
	})
	// Remove duplicates. A unit's objects may be listed as lost twice: once when its cluster goes down, and again when
	// the control plane later gives up the unit.
	out.LostObjects = slices.CompactFunc(out.LostObjects, func(a, b LostObjects) bool { return a.Cluster == b.Cluster && a.Unit == b.Unit })
	out.Groups = releases(former, after, out.Units)
	return out
}

// comparison determines what happened to the units of deployments.
type comparison struct {
	step          step
	before, after fleetSnapshot
	// reasons says why a deployment left a cluster, keyed by deployment and cluster.
	reasons map[[2]string]string
}

// serving returns the units of a deployment that exist and are reachable.
func (p fleetSnapshot) serving(key string) []model.UnitStatus {
	return slices.DeleteFunc(slices.Clone(p.units[key]), func(u model.UnitStatus) bool {
		return u.Phase == model.UnitDeleting || !p.answers(u.Cluster)
	})
}

// units returns the changes to a deployment's units. before or after is nil if the deployment does
// not exist at that time.
func (c comparison) units(key string, before, after *model.Deployment) []UnitChange {
	was, is := c.before.serving(key), c.after.serving(key)
	var changes []UnitChange
	var came []model.UnitStatus
	for _, u := range is {
		at := slices.IndexFunc(was, func(old model.UnitStatus) bool { return old.Cluster == u.Cluster && old.ID == u.ID })
		if at < 0 {
			came = append(came, u)
			continue
		}
		if was[at].Content() != u.Content() {
			changes = append(changes, UnitChange{Deployment: key, Action: UnitChanges, Cluster: u.Cluster, Unit: u.ID, Reason: "changed; its data grid stays"})
		}
		was = slices.Delete(was, at, at+1)
	}
	take := func(fits func(model.UnitStatus) bool) (model.UnitStatus, bool) {
		at := slices.IndexFunc(was, fits)
		if at < 0 {
			return model.UnitStatus{}, false
		}
		old := was[at]
		was = slices.Delete(was, at, at+1)
		return old, true
	}
	var moved []model.UnitStatus
	for _, u := range came {
		if old, same := take(func(old model.UnitStatus) bool { return old.Cluster == u.Cluster }); same {
			changes = append(changes, UnitChange{Deployment: key, Action: UnitReplaced, Cluster: u.Cluster, Unit: u.ID, Replaces: old.ID, Reason: "changed"})
			continue
		}
		moved = append(moved, u)
	}
	for _, u := range moved {
		replaces := replacedBy(after, u.Cluster)
		old, found := take(func(old model.UnitStatus) bool { return old.Cluster == replaces })
		if !found {
			old, found = take(func(old model.UnitStatus) bool {
				return !slices.ContainsFunc(c.after.serving(key), func(u model.UnitStatus) bool { return u.Cluster == old.Cluster })
			})
		}
		change := UnitChange{Deployment: key, Action: UnitStarts, Cluster: u.Cluster, Unit: u.ID}
		switch {
		case found:
			change.Action, change.From, change.Replaces, change.Reason = UnitMoves, old.Cluster, old.ID, c.why(key, old.Cluster)
		case before == nil:
			change.Reason = "new deployment"
		default:
			change.Reason = "one more place"
		}
		changes = append(changes, change)
	}
	for _, old := range was {
		change := UnitChange{Deployment: key, Action: UnitEnds, Cluster: old.Cluster, Unit: old.ID, Reason: c.why(key, old.Cluster)}
		switch {
		case !c.after.answers(old.Cluster):
			change.Action = UnitLost
		case after == nil || after.DeletionRequestedAt != nil:
			change.Reason = "deployment deleted"
		}
		changes = append(changes, change)
	}
	return changes
}

// replacedBy returns the cluster that d used before it moved to the given cluster, or "" if its placement records none.
func replacedBy(d *model.Deployment, cluster string) string {
	if d != nil {
		for _, p := range d.PlacedOn {
			if p.Cluster == cluster {
				return cmp.Or(p.Replaces, p.For)
			}
		}
	}
	return ""
}

// why returns the reason that a deployment left a cluster.
func (c comparison) why(key, cluster string) string {
	if reason := c.reasons[[2]string{key, cluster}]; reason != "" {
		return reason
	}
	if !c.after.answers(cluster) {
		return "cluster " + cluster + " is lost"
	}
	return "not wanted there any more"
}

// lostWithClusters returns the data grids in the clusters that the step takes down, unless another
// cluster has their objects.
func (c comparison) lostWithClusters(key string) []LostObjects {
	var lost []LostObjects
	for _, u := range c.before.units[key] {
		holds := c.before.platform[u.Cluster] && u.Stateful && (u.Served || u.Phase == model.UnitRunning) && u.Phase != model.UnitDeleting
		if !holds || !slices.Contains(c.step.lost, u.Cluster) || !c.before.answers(u.Cluster) {
			continue
		}
		if u.Copies && slices.ContainsFunc(c.before.serving(key), func(other model.UnitStatus) bool {
			return other.Copies && other.Phase == model.UnitRunning && !slices.Contains(c.step.lost, other.Cluster)
		}) {
			continue
		}
		reason := "only cluster " + u.Cluster + " holds them"
		if u.Volume != nil {
			reason += ", on claim " + u.LiveClaim() + ": they return with the cluster"
		}
		lost = append(lost, LostObjects{Deployment: key, Cluster: u.Cluster, Unit: u.ID, Reason: reason})
	}
	return lost
}
