package dispatch

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// absence describes the offline clusters of a rollout.
type absence struct {
	// behind lists the offline clusters that have not passed with the revision. excused means that the
	// rollout need not wait for them.
	behind  []string
	excused bool
	// lost lists the clusters that the rollout has left behind in the middle of their wave, even if
	// they are back. again means that it has just grown beyond one.
	lost  []string
	again bool
}

// absence finds the offline clusters of a rollout that is not complete.
func (r rollout) absence() absence {
	var a absence
	for _, place := range r.clusters {
		if place.behind() {
			a.behind = append(a.behind, place.cluster)
		}
	}
	a.excused = r.returning || len(a.behind) <= r.spec.MaxOffline.AtMost(len(r.clusters))
	if r.before != nil && r.before.Revision == r.revision {
		a.lost = slices.Clone(r.before.LostClusters())
	}
	for _, place := range r.clusters {
		if place.lost() && a.excused && !r.returning && !slices.Contains(a.lost, place.cluster) {
			a.lost = append(a.lost, place.cluster)
			a.again = len(a.lost) > 1
		}
	}
	return a
}

// wasSent reports whether this rollout has asked a cluster for its desired unit, even in vain.
func (r rollout) wasSent(place clusterState) bool {
	u := place.unit
	unasked := u.Attempts == 0 && (u.Runs != "" || u.Phase == model.UnitPending && u.CRMID == "")
	return u.ID != "" && !unasked && (place.inWave || u.Revision == r.revision)
}

// staysComplete reports whether a rollout that was complete still is. A missing unit was then lost,
// has moved, or is in a cluster that was offline.
func (r rollout) staysComplete() bool {
	if r.good && r.count(stageStale) == 0 {
		return true
	}
	if r.before == nil || r.before.Phase != model.RolloutComplete || r.before.Revision != r.revision {
		return false
	}
	same := r.before.Generation == r.generation || r.good
	return (same || len(r.unknown) == 0) && !slices.ContainsFunc(r.clusters, func(c clusterState) bool {
		changes := c.stage != stageFresh && (!same || c.stage == stageStale && !r.parallel())
		return changes && !slices.Contains(r.before.BehindClusters(), c.cluster)
	})
}

// catchUp gives the revision of a complete rollout to the clusters that lack it, all at once. A failure
// is only reported: a site that returns after a week must not roll back a fleet.
func (r rollout) catchUp(p *progress) {
	var behind []string
	var failing []clusterState
	for _, place := range r.clusters {
		if place.stage == stageFresh && !place.offline || !slices.Contains(r.before.BehindClusters(), place.cluster) {
			continue
		}
		behind = append(behind, place.cluster)
		starting := !place.offline && place.unit.Phase == model.UnitDeploying
		if starting && place.ran < r.limit() {
			p.sooner(r.limit() - place.ran)
		}
		if place.fails() || starting && place.ran >= r.limit() {
			failing = append(failing, place)
		}
	}
	p.say(model.RolloutComplete, "", behindText(behind))
	if len(failing) > 0 {
		text := fmt.Sprintf("revision %d is failing in %s, which was offline during the rollout", r.revision, model.NameList(namesOf(failing)))
		p.say(model.RolloutComplete, model.RolloutFailing, text)
	}
	p.status.Behind = listOf(behind)
	if r.count(stageFresh) < len(r.clusters) {
		r.startAll(p)
	}
}

func behindText(behind []string) string {
	if len(behind) == 0 {
		return ""
	}
	return "behind, and catching up once online: " + model.NameList(behind)
}

// listOf returns names as a list of model.RolloutStatus.
func listOf(names []string) *[]string {
	if len(names) == 0 {
		return nil
	}
	return &names
}
