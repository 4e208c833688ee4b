package dispatch

import (
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// movement is a deployment's move from one cluster to another.
type movement struct {
	from, to string
	// back means that this is a failback: from was the stand-in for to.
	back bool
}

// settlePlaces matches the places of a plan with the existing units. The plan says which place
// replaces which. The state of the old units determines which of them stays meanwhile, and for how
// long. The result is recorded, so that it also applies under the next leader. It is pure.
func settlePlaces(before, planned []model.PlacedCluster, units []model.UnitStatus) (places []model.PlacedCluster, moves []movement) {
	places = slices.Clone(planned)
	for i := range places {
		p := &places[i]
		if isPlaced(before, p.Cluster) || p.Replaces == "" {
			if !holds(planned, units, p.Replaces) {
				p.Replaces = "" // the unit is gone, or wanted again
			}
			continue
		}
		at := slices.IndexFunc(before, func(old model.PlacedCluster) bool { return old.Cluster == p.Replaces })
		if at < 0 {
			continue
		}
		from := before[at]
		moves = append(moves, movement{from: from.Cluster, to: p.Cluster, back: from.For == p.Cluster})
		p.Replaces = replaced(from, planned, units)
	}
	return places, moves
}

// replaced returns the cluster whose unit stays while the successor of a place starts. This is the
// place itself if its unit is running or it replaced nothing. Otherwise it is the cluster that the
// place was meant to replace.
func replaced(from model.PlacedCluster, places []model.PlacedCluster, units []model.UnitStatus) string {
	serves := slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		return u.Cluster == from.Cluster && u.Phase == model.UnitRunning
	})
	switch {
	case !serves && holds(places, units, from.Replaces):
		return from.Replaces
	case holds(places, units, from.Cluster):
		return from.Cluster
	}
	return ""
}

// holds reports whether a cluster that is no longer a place has a unit that could serve.
func holds(places []model.PlacedCluster, units []model.UnitStatus, cluster string) bool {
	return cluster != "" && !isPlaced(places, cluster) &&
		slices.ContainsFunc(units, func(u model.UnitStatus) bool {
			return u.Cluster == cluster && (couldServe(u) || servedOnVolume(u) && u.Phase == model.UnitPending)
		})
}

func isPlaced(places []model.PlacedCluster, cluster string) bool {
	return slices.ContainsFunc(places, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}

func moved(moves []movement, to string) bool {
	return slices.ContainsFunc(moves, func(m movement) bool { return m.to == to })
}

// rolloutStage is how close a place is to its desired state.
type rolloutStage int

const (
	// stageEmpty: there is nothing yet.
	stageEmpty rolloutStage = iota
	// stageStale: there is an older unit only.
	stageStale
	// stageMoving: the desired unit was started but is not running, or an old pod may still answer.
	stageMoving
	// stageFresh: the desired unit is running.
	stageFresh
)

// clusterState is a selected cluster as a rollout sees it.
type clusterState struct {
	cluster string
	stage   rolloutStage
	// serves means that an old or new unit is running there.
	serves bool
	// refused means that the cluster refused the desired unit with a permanent error.
	refused bool
	// held means that the change would lose objects there, and waits for the user's permission.
	held bool
	// blocked means that the unit waits for access to Kubernetes. It is held, too.
	blocked bool
	unit    model.UnitStatus
	// ran is how long the desired unit has been seen in its phase. heard is the cluster's last message
	// about it while it was not running.
	ran   time.Duration
	heard string
	// reachable: the cluster may be called.
	reachable bool
	// offline: the cluster is recorded as unreachable. untouched: that began before its turn.
	offline, untouched bool
	// canary: the cluster must pass before the revision can be approved.
	canary bool
	// inWave: the desired unit belongs to the current wave. check sums up the calls to it.
	inWave bool
	check  checkResult
	// oldRevision is the newest revision among its old units.
	oldRevision uint64
}

// waits reports whether the cluster is online, and its turn is still to come.
func (p clusterState) waits() bool {
	return !p.offline && (p.stage == stageStale || p.stage == stageEmpty)
}

// behind reports whether the cluster is offline, and has not passed with the desired unit.
func (p clusterState) behind() bool { return p.offline && (p.stage != stageFresh || p.inWave) }

// lost reports whether the cluster went offline in the middle of its wave.
func (p clusterState) lost() bool { return p.behind() && !p.untouched }

// fails reports whether the cluster answers, and can't run the desired unit.
func (p clusterState) fails() bool { return !p.offline && (p.refused || p.unit.Failing()) }

// clusterStates returns the state of each place of a plan. placed are the places, each with the
// place that it replaces. lost reports whether a cluster is recorded as unreachable.
func clusterStates(desired desiredState, placed []model.PlacedCluster, units []model.UnitStatus, open, lost func(string) bool) []clusterState {
	places := make([]clusterState, len(desired.plan.Units))
	for i, unit := range desired.plan.Units {
		p := clusterState{cluster: unit.TargetCluster, reachable: open(unit.TargetCluster)}
		for _, other := range unitsIn(units, p.cluster) {
			p.serves = p.serves || other.Phase == model.UnitRunning
			if couldServe(other) {
				p.stage, p.oldRevision = stageStale, max(p.oldRevision, other.Revision)
			}
		}
		record, exists := findUnit(units, storage.UnitRef{Cluster: p.cluster, Unit: unit.ID})
		p.blocked = slices.Contains(desired.plan.Blocked, p.cluster)
		p.held = p.blocked || !exists && heldFor(desired.plan, placed, p.cluster, lost)
		if exists && !p.blocked && record.Content() == unit.Content() {
			p.stage, p.unit = stageMoving, record
			p.refused, p.inWave = isRefused(record), record.InWave
			if record.Phase == model.UnitRunning && record.Runs == "" && !desired.plan.OldAnswers(record, unitsIn(units, p.cluster)) {
				p.stage = stageFresh
			}
		}
		places[i] = p
	}
	return places
}

// heldFor reports whether a new unit in a cluster must wait because its predecessor's objects would
// be lost, either there or in the place that it takes over. A lost cluster blocks nothing, but one
// missed call does not make a cluster lost.
func heldFor(p plan.Plan, placed []model.PlacedCluster, cluster string, lost func(string) bool) bool {
	if p.HoldsAll() {
		return true // a volume outlasts the outage of its cluster, and a new unit would be empty
	}
	if _, held := p.StakeIn(cluster); held {
		return true
	}
	for _, place := range placed {
		if place.Cluster == cluster && place.Replaces != "" {
			_, held := p.StakeIn(place.Replaces)
			return held && !lost(place.Replaces)
		}
	}
	return false
}

// why returns why the desired unit is not running, if known, and whether the text comes from the
// cluster.
func (p clusterState) why() (text string, quoted bool) {
	heard := p.heard
	if heard == "" && (p.unit.Phase == model.UnitDeploying || p.unit.Phase == model.UnitDown) {
		heard = p.unit.Message
	}
	switch {
	case p.offline && p.unit.LastError == "":
		return "the cluster is offline", false
	case p.unit.Phase == model.UnitRunning && p.unit.LastError == "":
		return "the old version still answers", false
	case p.unit.LastError != "":
		return p.unit.LastError, false
	case heard != "":
		return heard, true
	}
	return p.unit.Message, false
}

// reasons lists why units are not running. It omits duplicates and limits the number of reasons.
func reasons(places []clusterState) string {
	const enough = 3
	var known, texts []string
	for _, p := range places {
		why, quoted := p.why()
		if why == "" || slices.Contains(known, why) || len(texts) == enough {
			continue
		}
		known = append(known, why)
		switch {
		case quoted:
			why = p.cluster + " says " + why
		case len(places) > 1:
			why = p.cluster + ": " + why
		}
		texts = append(texts, why)
	}
	return strings.Join(texts, "; ")
}

// unitsIn returns the records of one cluster from a sorted slice.
func unitsIn(units []model.UnitStatus, cluster string) []model.UnitStatus {
	start, _ := slices.BinarySearchFunc(units, model.UnitStatus{Cluster: cluster}, compareUnits)
	end := start
	for end < len(units) && units[end].Cluster == cluster {
		end++
	}
	return units[start:end]
}

// couldServe reports whether a unit was accepted and is not being deleted.
func couldServe(unit model.UnitStatus) bool {
	return unit.CRMID != "" && unit.Phase != model.UnitPending && unit.Phase != model.UnitDeleting
}

// isRefused reports whether a cluster refused a unit, or a change to it, with a permanent error.
func isRefused(unit model.UnitStatus) bool {
	return unit.Phase == model.UnitDown && (unit.CRMID == "" || unit.Runs != "") ||
		unit.Phase == model.UnitDeploying && unit.Runs != "" && unit.Reason == model.ReasonRefused
}
