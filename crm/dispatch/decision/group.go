package decision

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// Group holds the inputs of all members of a group, which is a set of deployments that are released together, sorted by
// key. For a deployment that is in no group, it holds that one input.
type Group []Input

func (g Group) any(is func(Input) bool) bool { return slices.ContainsFunc(g, is) }

// OldestMember returns the member with the longest revision history. That history has all revisions of the group.
func (g Group) OldestMember() *Input {
	oldest := &g[0]
	for i := range g {
		if len(g[i].History) > len(oldest.History) {
			oldest = &g[i]
		}
	}
	return oldest
}

// NeedsHistory reports whether the decision needs the members' older revisions, and not only the newest revision of
// each.
func (g Group) NeedsHistory() bool {
	return g.any(func(in Input) bool {
		if !in.isRolledOut() {
			return true
		}
		newest, group := in.Stored.Revision, in.Stored.Deployment.Group()
		isJoining := newest.Group.Name != group || newest.Revision != g[0].Stored.Deployment.Revision
		mayAwaitMember := in.Stored.Deployment.RolloutStatus.Behind != nil
		return group != "" && (isJoining || mayAwaitMember || newest.Untried)
	})
}

// Decide works out what is to be done about each member. It is pure.
func (g Group) Decide() []Decision {
	if g[0].Desired.Deleting {
		return []Decision{g[0].decideDeletion()}
	}
	g = g.withCommonPlanning()
	rolls, decisions := make([]rolloutResult, len(g)), make([]Decision, len(g))
	if !g.any(func(in Input) bool { return in.Desired.Unplanned && !in.Desired.MayRepair() }) {
		rolls = g.decideRollout()
	}
	for i, in := range g {
		if in.Desired.Unplanned {
			decisions[i] = in.decideWithoutPlan(rolls[i])
		} else {
			decisions[i] = in.decideWithPlan(rolls[i])
		}
	}
	g.dropUnused(decisions)
	return decisions
}

// withCommonPlanning returns a copy of the group in which no member has a plan if any member lacks one, because a
// revision of the group needs the plans of all members. A member that was withdrawn from the group needs no plan, and
// gets none.
func (g Group) withCommonPlanning() Group {
	culprit := slices.IndexFunc(g, func(in Input) bool { return in.Desired.Unplanned && !in.Stored.Deployment.IsWithdrawn() })
	common := slices.Clone(g)
	for i := range common {
		in := &common[i]
		d := &in.Stored.Deployment
		in.group, in.Units = common, slices.Clone(in.Units)
		in.markTroubles(in.Units, d.RolloutStatus)
		var why *plan.Error
		switch {
		case in.Desired.Unplanned && (!d.IsWithdrawn() || !in.Desired.MayRepair()):
		case d.IsWithdrawn():
			why = plan.Errorf(model.ReasonWithdrawn, "%s", d.WithdrawalText(in.Stored.Units))
		case culprit >= 0:
			theirs := g[culprit].Desired.PlanErr
			why = plan.Errorf(theirs.Reason, "group %s waits for deployment %s: %s", d.Group(), g[culprit].Stored.Deployment.Key, theirs.Message)
		}
		if why != nil {
			in.Desired = status.Desired{Unplanned: true, PlanErr: why, Avoided: d.AvoidedClusters}
		}
	}
	return common
}

// PreliminaryWrites returns the writes to a group's history that must precede its next decision. Usually there are none.
func (g Group) PreliminaryWrites() []Write {
	if g[0].Stored.Deployment.Group() == "" {
		return nil
	}
	subjects := make([]rollout.DeploymentInput, len(g))
	for i := range g {
		subjects[i] = g[i].subject(nil)
	}
	if w := g.baseline(subjects); w != nil {
		return []Write{w}
	}
	return append(g.rejoin(subjects), g.firstTrial()...)
}

// rejoin returns the writes that restore the revision history of members that were deleted and then applied again. Only
// the last write gives those members the group's rollout status. So if the leader crashes before that write, the next
// leader repeats all of them.
func (g Group) rejoin(subjects []rollout.DeploymentInput) (writes []Write) {
	theirs, isCurrent := &g.OldestMember().Stored.Deployment, false
	for _, parts := range rollout.RejoinedParts(subjects) {
		w := g.guards()
		for i, part := range parts {
			if w[i].Revision = part; part == nil {
				continue
			}
			d := &g[i].Stored.Deployment
			part.ChangedBy, part.PackageResourceVersion = d.ChangedBy, g[i].Stored.Package.ResourceVersion
			if isCurrent = part.Revision == theirs.Revision && theirs.RolloutStatus != nil; isCurrent {
				observed := d.DeploymentObserved
				observed.Revision, observed.RolloutStatus = part.Revision, new(*theirs.RolloutStatus)
				observed.ShardType, observed.DefaultCluster, observed.RestoreIndex = g[i].ShardType, g[i].DefaultCluster, g[i].Stored.LastRestoreIndex
				observed.RolloutStatus.Generation, w[i].Observed = d.Generation, &observed
			}
		}
		writes = append(writes, w)
	}
	if !isCurrent {
		return nil // the members come with a release
	}
	return writes
}

// baseline handles deployments that were already running when they formed a group. It returns the write that stores the
// group's first revision, or nil if none is needed.
func (g Group) baseline(subjects []rollout.DeploymentInput) Write {
	parts := rollout.Baselines(subjects)
	if parts == nil {
		return nil
	}
	w := g.guards()
	for i, part := range parts {
		if part == nil {
			continue
		}
		d, revision := &g[i].Stored.Deployment, &part.Revision
		revision.CreatedAt, revision.ChangedBy = g[i].Now, d.ChangedBy
		observed := d.DeploymentObserved
		observed.Revision, observed.RolloutStatus = revision.Revision, part.Status
		joined := g[i].Warning("GroupJoined", "", fmt.Sprintf("group %s begins with revision %d, which has the good content of each member", d.Group(), revision.Revision))
		joined.Type, joined.Group = model.EventNormal, d.Group()
		w[i].Revision, w[i].Observed, w[i].Events = revision, &observed, []model.Event{joined}
	}
	return w
}
