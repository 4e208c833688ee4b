package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// DeploymentState sums up the state of a deployment in one word, for lists.
type DeploymentState string

const (
	// StateRunning: it is running as requested.
	StateRunning DeploymentState = "running"
	// StateMoving: it is in transition and needs no help.
	StateMoving DeploymentState = "moving"
	// StateDegraded: something is wrong or waits for a user; part of it may be running.
	StateDegraded DeploymentState = "degraded"
	// StateDown: in at least one cluster nothing is running, and nothing is starting.
	StateDown DeploymentState = "down"
	// StateUnconfirmed: it was running when its clusters were last reachable.
	StateUnconfirmed DeploymentState = "unconfirmed"
)

// DeploymentSummary is a deployment as one line of a list.
type DeploymentSummary struct {
	Key   string          `json:"key"`
	State DeploymentState `json:"state"`
	// Why explains the state in a sentence. It is empty for a running deployment.
	Why         string `json:"why,omitempty"`
	PackageName string `json:"package_name"`
	ClassKey    string `json:"class_key"`
	// PackageVersion is its pin, if it has one.
	PackageVersion string `json:"package_version,omitempty"`
	Protected      bool   `json:"protected,omitempty"`
	// Clusters are the clusters that it is placed in or, if there are none, its targets.
	Clusters []string `json:"clusters"`
	// Sites is set if the deployment runs everywhere.
	Sites *SiteCounts `json:"sites,omitempty"`
	// Revision is the revision that is running or being rolled out; 0 means none yet.
	Revision uint64 `json:"revision,omitempty"`
	// Group names the deployments of the package with which it shares its revisions and its rollout.
	Group string `json:"group,omitempty"`
	// PinnedTo is the revision whose class and functions it keeps after a rollback; 0 means none.
	PinnedTo uint64 `json:"pinned_to,omitempty"`
	// RolledBack is set while an automatic rollback needs attention. State is then degraded or down.
	RolledBack *AutomaticRollback `json:"rolled_back,omitempty"`
	// Stranded means that it should leave a cluster, but no other cluster is eligible.
	Stranded bool `json:"stranded,omitempty"`
	// AwaitsApproval means that its rollout waits for a user. That is no fault, although State is
	// degraded.
	AwaitsApproval bool `json:"awaits_approval,omitempty"`
	// Paused means that State is degraded only because a user has paused the rollout.
	Paused bool `json:"paused,omitempty"`
	// Since is when it entered the state, if that is recorded.
	Since           *time.Time `json:"since,omitempty"`
	ResourceVersion uint64     `json:"resource_version"`
}

// Summary summarizes the deployment's status.
func (d *Deployment) Summary() DeploymentSummary {
	s := DeploymentSummary{
		PackageVersion: d.Pin(), Protected: d.IsProtected(),
		Key: d.Key, PackageName: d.PackageName, ClassKey: d.ClassKey, Clusters: d.whereabouts(), ResourceVersion: d.ResourceVersion,
	}
	if d.RolloutStatus != nil {
		s.Revision = d.RolloutStatus.Revision
	}
	s.Group, s.PinnedTo, s.Sites = d.Group(), d.PinnedTo(), d.Sites()
	s.State, s.Why, s.Since = d.evaluateState()
	if s.State == StateDegraded {
		s.Since = d.troubleSince(s.Since)
	}
	s.Stranded = d.condition(ConditionPlanned).Reason == ReasonStranded
	s.AwaitsApproval = s.State == StateDegraded && d.Condition != DeploymentDown && d.AwaitsApproval()
	s.Paused = s.State == StateDegraded && d.isOnlyPaused()
	if c := d.BackedUp(); BackupNeedsAttention(c.Reason) && (s.State == StateRunning || s.State == StateUnconfirmed || s.Paused) {
		s.degrade(c.Message, c.since())
	}
	for _, c := range []Condition{d.Delivered(), d.GatewayReaches(), d.Answers(), d.VolumeHasRoom()} {
		if c.Status == ConditionFalse && s.State != StateDown {
			s.degrade(c.Message, c.since())
		}
	}
	if c := d.ObjectsKept(); c.Reason == ReasonObjectsLost && s.State != StateDown {
		s.degrade(c.Message, c.since())
	}
	if s.RolledBack = d.RolledBack(); s.RolledBack != nil && s.State != StateDown {
		why := fmt.Sprintf("rolled back to revision %d, because %s", s.PinnedTo, WithoutSecretCommands(s.RolledBack.Cause))
		s.degrade(why, &s.RolledBack.At)
	}
	return s
}

// degrade puts one more trouble before those that the summary has.
func (s *DeploymentSummary) degrade(why string, since *time.Time) {
	s.State, s.Paused = StateDegraded, false
	s.Why, s.Since = strings.TrimSuffix(why+"; "+s.Why, "; "), since
}

// IsPaused reports whether a user has paused the deployment's rollout. The pause of any member holds its group.
func (d *Deployment) IsPaused() bool {
	isHeldByGroup := d.Group() != "" && d.RolloutStatus != nil && d.RolloutStatus.Cause == CausePaused
	return isHeldByGroup || d.Rollout != nil && d.Rollout.Paused
}

// isOnlyPaused reports whether a change waits for a pause, while nothing fails.
func (d *Deployment) isOnlyPaused() bool {
	sites := d.Sites()
	hasError := d.Status != nil && d.Status.LastError != ""
	fails := d.Condition == DeploymentDown || hasError || sites != nil && sites.Failing > 0
	isAstray := unmet(d.condition(ConditionPlanned)) != "" || d.Replicated().Status == ConditionFalse
	return d.RolloutStatus != nil && d.RolloutStatus.Cause == CausePaused && !fails && !isAstray
}

// troubleSince returns since, unless that is no later than the moment at which the deployment began to run. A condition
// keeps its time if only its reason changes, so such a time says nothing about the trouble.
func (d *Deployment) troubleSince(since *time.Time) *time.Time {
	if ready := d.condition(ConditionReady); since != nil && ready.Status == ConditionTrue && !since.After(ready.LastTransitionTime) {
		return nil
	}
	return since
}

// PinnedTo returns the revision that the deployment was rolled back to, or 0. It keeps the class and
// the functions of that revision, whatever its package says, until its own document is applied again.
func (d *Deployment) PinnedTo() uint64 {
	if d.Rollout == nil || d.DeletionRequestedAt != nil {
		return 0
	}
	return d.Rollout.ReturnTo
}

// RevisionText names the deployment's newest revision, which has this number. A rollback gets a number of its own, so the
// text then also names the revision that it returns to.
func (d *Deployment) RevisionText(newest uint64) string {
	if back := d.PinnedTo(); back != 0 && back != newest {
		return fmt.Sprintf("revision %d (a return to revision %d)", newest, back)
	}
	return fmt.Sprintf("revision %d", newest)
}

// whereabouts returns the clusters that a deployment is placed in or, if there are none, its
// targets. A change that is held has placed it nowhere yet.
func (d *Deployment) whereabouts() []string {
	if d.Status != nil && len(d.Status.HeldIn) > 0 {
		return d.Status.HeldIn
	}
	clusters := make([]string, 0, max(len(d.PlacedOn), len(d.TargetEnvs)))
	for _, place := range d.PlacedOn {
		clusters = append(clusters, place.Cluster)
	}
	if len(clusters) == 0 {
		clusters = append(clusters, d.TargetEnvs...)
	}
	slices.Sort(clusters)
	return slices.Compact(clusters)
}

// evaluateState returns the state, a sentence that explains it, and the time when it began. The most
// important cases come first.
func (d *Deployment) evaluateState() (state DeploymentState, why string, since *time.Time) {
	planned, dispatched := d.condition(ConditionPlanned), d.condition(ConditionDispatched)
	ready, progressing := d.condition(ConditionReady), d.condition(ConditionProgressing)
	reachable, replicated := d.condition(ConditionReachable), d.Replicated()
	lastError := ""
	if d.Status != nil {
		lastError = d.Status.LastError
	}
	switch sites := d.Sites(); {
	case d.DeletionRequestedAt != nil:
		return StateMoving, join("is being deleted", cmp.Or(lastError, dispatched.Message)), d.DeletionRequestedAt
	case d.ObservedGeneration == 0:
		return StateMoving, "has not been acted on yet", d.CreatedAt
	case d.ObservedGeneration < d.Generation:
		return StateMoving, fmt.Sprintf("generation %d has not been acted on yet", d.Generation), d.UpdatedAt
	case d.IsWithdrawn(): // it should run nowhere, and a user must release or delete it
		return StateDegraded, planned.Message, planned.since()
	case sites != nil && (d.Condition != DeploymentDown || sites.Running+sites.Waiting+sites.Offline > 0):
		return d.stateOfSites(sites)
	case d.Condition == DeploymentDown:
		why := cmp.Or(unmet(planned), lastError, hurdle(progressing), ready.Message)
		if r := d.RolloutStatus; r != nil && 0 < r.Updated && r.Updated < r.Total {
			format := "revision %d runs in %d of %d clusters; %s"
			if r.Phase != RolloutComplete && r.Phase != RolloutRolledBack { // the other clusters may still serve an earlier revision
				format = "the rollout of revision %d is done in %d of %d clusters; %s"
			}
			return StateDegraded, fmt.Sprintf(format, r.Revision, r.Updated, r.Total, why), ready.since()
		}
		return StateDown, why, ready.since()
	case d.rolloutNeedsAttention(): // at the edge, some cluster is always unreachable
		return StateDegraded, cmp.Or(progressing.Message, lastError), &d.RolloutStatus.Since
	case replicated.Status == ConditionFalse:
		return StateDegraded, replicated.Message, replicated.since()
	case d.IsEvicted():
		return StateDegraded, reachable.Message, reachable.since()
	case reachable.Status == ConditionFalse:
		why := reachable.Message
		if behind := d.RolloutStatus.BehindClusters(); len(behind) > 0 {
			why = fmt.Sprintf("revision %d has not reached %s; %s", d.RolloutStatus.Revision, NameList(behind), why)
		}
		if more := unmet(planned); more != "" {
			why += "; " + more
		}
		return StateUnconfirmed, why, reachable.since()
	case unmet(planned) != "":
		return StateDegraded, planned.Message, planned.since()
	case progressing.Status == ConditionFalse && progressing.Reason != ReasonNotPlanned:
		return StateDegraded, cmp.Or(progressing.Message, lastError), progressing.since()
	case lastError != "":
		return StateDegraded, lastError, ready.since()
	case d.Condition != DeploymentRunning:
		if reachable.Status == ConditionUnknown {
			return StateMoving, reachable.Message, ready.since() // it is waiting for an unreachable cluster
		}
		return StateMoving, cmp.Or(hurdle(progressing), planned.Message), ready.since()
	case replicated.Reason == ReasonAwaitingCopies:
		return StateMoving, replicated.Message, ready.since()
	}
	return StateRunning, "", ready.since()
}

// stateOfSites is judge for a deployment that runs everywhere. Some site is always offline, so that comes last.
func (d *Deployment) stateOfSites(sites *SiteCounts) (state DeploymentState, why string, since *time.Time) {
	planned, progressing := d.condition(ConditionPlanned), d.condition(ConditionProgressing)
	since = d.condition(ConditionReady).since()
	switch {
	case progressing.Status == ConditionFalse && progressing.Reason != ReasonNotPlanned:
		return StateDegraded, progressing.Message, progressing.since()
	case d.rolloutNeedsAttention():
		return StateDegraded, progressing.Message, &d.RolloutStatus.Since
	case unmet(planned) != "":
		return StateDegraded, planned.Message, planned.since()
	case slices.Contains([]ConditionStatus{d.VolumeHasRoom().Status, d.Answers().Status, d.GatewayReaches().Status}, ConditionFalse): // Summary adds the cause
		return StateDegraded, sites.String(), nil
	case sites.Failing+sites.Held > 0 && len(sites.Worst) > 0:
		return StateDegraded, fmt.Sprintf("%s; %s: %s", sites, sites.Worst[0].Cluster, sites.Worst[0].Why), nil
	case d.Condition != DeploymentRunning && d.RolloutStatus.isHeld():
		return StateMoving, sites.String() + "; " + d.RolloutStatus.Text(), since
	case d.Condition != DeploymentRunning:
		return StateMoving, sites.String(), since
	case sites.Offline > 0:
		return StateUnconfirmed, sites.String(), nil
	}
	return StateRunning, "", since
}

// rolloutNeedsAttention reports whether the rollout is failing, waits for a user's decision, or has a cluster that missed
// its window, its backup or its turn.
func (d *Deployment) rolloutNeedsAttention() bool {
	return len(d.RolloutStatus.MissedClusters())+len(d.RolloutStatus.BackupFailedClusters())+len(d.RolloutStatus.UnpreparedClusters()) > 0 || d.RolloutStatus != nil && slices.Contains([]RolloutReason{
		RolloutFailing, RolloutCheckUnreachable, RolloutCheckFailed, RolloutAwaitingApproval, RolloutNoCanary, RolloutClustersLost,
		RolloutClustersDiffer,
	}, d.RolloutStatus.Reason)
}

// unmet describes the part of the desired state that the plan does not meet. It returns "" if the
// plan meets all of it, or may do so once the clusters have been probed.
func unmet(planned Condition) string {
	isMisplaced := planned.Reason == ReasonStranded || planned.Reason == ReasonRuleBroken
	if isMisplaced || planned.Status == ConditionFalse && planned.Reason != ReasonAwaitingProbes {
		return planned.Message
	}
	return ""
}

// hurdle returns what a rollout is waiting for, or why it failed.
func hurdle(progressing Condition) string {
	if progressing.Reason == "Complete" || progressing.Reason == ReasonNotPlanned {
		return ""
	}
	return progressing.Message
}

// condition returns the condition of the given type, or an empty one.
func (d *Deployment) condition(kind string) Condition {
	for _, c := range d.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return Condition{}
}

func (c Condition) since() *time.Time {
	if c.LastTransitionTime.IsZero() {
		return nil
	}
	return &c.LastTransitionTime
}

func join(text, more string) string {
	if more == "" {
		return text
	}
	return text + ": " + more
}
