package rehearse

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Report is the result of a rehearsal, which tries out a change on a simulated fleet.
type Report struct {
	// At is the time of the initial state.
	At    time.Time `json:"at"`
	Steps []Step    `json:"steps"`
	// Shortages lists the deployments that end up running in too few clusters.
	Shortages []model.Shortage `json:"short"`
	// Unfinished lists the deployments that do not reach their desired state without help.
	Unfinished []model.UnfinishedRollout `json:"unfinished"`
	// Harmful means that objects are lost, a step did not settle, or a deployment newly runs in too few clusters or is
	// newly stuck.
	Harmful bool `json:"harm"`
}

// Step is the result of one step.
type Step struct {
	Step string `json:"step"`
	// Seconds is the simulated time from the start of the step until nothing changed any more. The simulation uses the
	// same delays as production.
	Seconds float64 `json:"seconds"`
	// Settled means that the step settled: nothing changes any more.
	Settled bool `json:"rested"`
	// Units lists the units that start, stop, move or change.
	Units []UnitChange `json:"units"`
	// Groups lists the groups (sets of deployments that share one rollout) that begin a new revision.
	Groups []model.GroupPlan `json:"groups,omitempty"`
	// LostObjects lists the data grids that stop while they hold the only copy of some objects.
	LostObjects []LostObjects `json:"objects_lost"`
	// Brake reports whether failover was suspended during the step, because most clusters appeared lost.
	Brake Brake `json:"brake"`
}

// Brake is the state of the failover brake, a safety rule that suspends failover while most clusters appear lost.
type Brake string

const (
	BrakeOff Brake = "off"
	BrakeOn  Brake = "on"
	// BrakeReleased means that failover was suspended, and resumed during the step.
	BrakeReleased Brake = "released"
)

// Action is what happens to a unit.
type Action string

const (
	// UnitStarts means that the deployment enters a cluster, and UnitEnds means that it leaves one.
	UnitStarts Action = "starts"
	UnitEnds   Action = "ends"
	// UnitMoves means that the unit stops in UnitChange.From, and a new one starts in UnitChange.Cluster.
	UnitMoves Action = "moves"
	// UnitReplaced means that a new unit replaces the unit in the same cluster.
	UnitReplaced Action = "replaced"
	// UnitChanges means that the unit is changed in place, and keeps its data grid.
	UnitChanges Action = "changes"
	// UnitLost means that the unit's cluster no longer responds, and nothing replaces the unit.
	UnitLost Action = "lost"
)

// UnitChange is what happens to a unit of a deployment.
type UnitChange struct {
	Deployment string `json:"deployment"`
	Action     Action `json:"action"`
	Cluster    string `json:"cluster"`
	From       string `json:"from,omitempty"`
	// Unit is the id of the new unit or, if there is none, of the unit that stops. Replaces is the id of the old unit
	// that the new one replaces.
	Unit     string `json:"unit"`
	Replaces string `json:"replaces,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

// LostObjects is a data grid that stops and loses objects.
type LostObjects struct {
	Deployment string `json:"deployment"`
	Cluster    string `json:"cluster"`
	Unit       string `json:"unit"`
	Reason     string `json:"reason"`
}

// evaluate compares the final state with the initial one and records the result.
func (r *Report) evaluate(first, last fleetSnapshot) {
	r.Shortages, r.Unfinished = []model.Shortage{}, []model.UnfinishedRollout{}
	before := first.byKey()
	for _, d := range last.deployments {
		if d.DeletionRequestedAt != nil || d.IsWithdrawn() { // neither is meant to run
			continue
		}
		former := before[d.Key]
		short, isShort := last.shortage(d)
		if isShort {
			if former != nil {
				was, _ := first.shortage(former)
				short.Before = was.Wanted > 0 && was.Wanted-was.Running >= short.Wanted-short.Running && (was.Running == 0 || short.Running > 0)
			}
			r.Shortages = append(r.Shortages, short)
			r.Harmful = r.Harmful || !short.Before
		}
		for _, kind := range []string{model.ConditionProgressing, model.ConditionPlanned} {
			c := conditionOf(d, kind)
			if kind == model.ConditionProgressing && awaitsDependency(d) {
				c.Reason, c.Message = string(model.CauseDependency), d.RolloutStatus.Message
			}
			if !stuck(c) || isShort && c.Reason == model.ReasonStranded {
				continue
			}
			u := model.UnfinishedRollout{Deployment: d.Key, Reason: c.Reason, Message: c.Message}
			if kind == model.ConditionProgressing {
				u.Group = last.groupOf(d)
				if s := d.RolloutStatus; s != nil && s.Cause == model.CauseGroup {
					u.Reason = string(s.Cause) // no user has asked for this pause
				}
			}
			if former != nil && former.Generation == d.Generation {
				u.Before = conditionOf(former, kind).Reason == c.Reason || awaitsDependency(former) && awaitsDependency(d)
			}
			r.Unfinished = append(r.Unfinished, u)
			r.Harmful = r.Harmful || !u.Before && !WaitsForUser(u.Reason)
		}
	}
	for _, s := range r.Steps {
		r.Harmful = r.Harmful || len(s.LostObjects) > 0 || !s.Settled
	}
}

// stuck reports whether a condition requires a user to act.
func stuck(c model.Condition) bool {
	switch c.Reason {
	case model.ReasonObjectsAtStake, model.ReasonSecretsNeedAccess, model.ReasonStranded, string(model.RolloutFailed), string(model.RolloutRolledBack),
		string(model.RolloutNoCanary), string(model.RolloutClustersLost), string(model.RolloutClustersDiffer):
		return true
	}
	return WaitsForUser(c.Reason)
}

// WaitsForUser reports whether a condition's reason is a pause that a user asked for, or a wait for a dependency that
// a user has yet to release. Neither counts as harmful.
func WaitsForUser(reason string) bool {
	return reason == string(model.RolloutPaused) || reason == string(model.RolloutAwaitingApproval) || reason == string(model.CauseDependency)
}

func awaitsDependency(d *model.Deployment) bool {
	return d.RolloutStatus != nil && d.RolloutStatus.Cause == model.CauseDependency
}

// shortage reports whether a deployment runs in too few clusters.
func (p fleetSnapshot) shortage(d *model.Deployment) (short model.Shortage, is bool) {
	running := map[string]bool{}
	for _, u := range p.units[d.Key] {
		if (u.Phase == model.UnitRunning || u.Runs != "") && p.answers(u.Cluster) {
			running[u.Cluster] = true
		}
	}
	short = model.Shortage{Deployment: d.Key, Running: len(running), Wanted: len(d.PlacedOn)}
	planned := conditionOf(d, model.ConditionPlanned)
	if planned.Status == model.ConditionFalse {
		// The deployment could not be fully placed, so it needs at least one more cluster than it runs in.
		short.Wanted, short.Reason = max(short.Wanted, short.Running+1), planned.Message
		return short, true
	}
	if sites := d.Sites(); sites != nil {
		short.Wanted, short.Reason = int(sites.Total), "runs in "+sites.String()
		return short, short.Running < short.Wanted
	}
	var without []string
	for _, place := range d.PlacedOn {
		if !running[place.Cluster] {
			without = append(without, place.Cluster)
		}
	}
	if len(without) == 0 {
		return short, len(d.PlacedOn) == 0 && len(running) == 0
	}
	slices.Sort(without)
	short.Reason = "does not run in " + model.NameList(without)
	return short, true
}
