package rollout

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Cluster is the state of one selected cluster, as a rollout sees it. In the comments below, the update is the newest
// revision, and the good revision is the newest one that has passed. A wave is a set of clusters that change together.
// It passes once its units have run for the soak time, and the check (a call of the method in rollout.check) has
// succeeded.
type Cluster struct {
	Name string
	// Has says which revision's unit the cluster has.
	Has Content
	// State is the state of the cluster's unit, if that unit belongs to the update or to the good revision. TimeInPhase
	// is how long the unit has been in its phase.
	State       State
	TimeInPhase time.Duration
	// Revision is the revision number in the record of the cluster's newest unit.
	Revision uint64
	// HasRejectedNumber means that Revision is the number of a rejected revision, although the unit is the same as that
	// of the good revision.
	HasRejectedNumber bool
	// Link is the state of the connection to the cluster.
	Link Link
	// SinceLastAnswer is how long ago the site last answered. It is copied from Site.
	SinceLastAnswer time.Duration
	// VolumeFull says whether the unit's volume is or was full. If it is set, the cluster counts as Offline.
	VolumeFull model.Fullness
	// InfrastructureDown means that the cluster answers, but the machine or the volume of its unit is down. The cluster
	// then counts as Offline.
	InfrastructureDown bool
	// Serves means that some unit of the deployment runs in the cluster, whatever its revision.
	Serves bool
	// Down means that a unit in the cluster fails and will not recover by itself, and that a new release may fix it.
	Down bool
	// TimeUntilDown is the time until a recent failure counts as Down, or 0.
	TimeUntilDown time.Duration
	// RunsOlderRevision means that the cluster runs a revision from before the good one, going by the number in its
	// unit record.
	RunsOlderRevision bool
	// Window is the maintenance window in which the cluster may change; nil means always. Decide computes the embedded
	// windowState from it.
	Window *model.Window
	windowState
	Health
	Attempt
	Preparation Preparation
	// Restoring says which changes must wait for a restore of the cluster's objects. It is 0 if no restore runs.
	Restoring RestoreStage
	// Backup is the state of the backup that is made just before the cluster changes. Decide sets backupHasFailed if
	// the cluster lacks the update and that backup has failed.
	Backup          Backup
	backupHasFailed bool
	// Canary means that rollout.canary names the cluster.
	Canary bool
	// NeverRanHere means that the deployment runs everywhere, and has never run at this site.
	NeverRanHere bool
	// SameAsGood means that the update and the good revision want the same unit in this cluster. Unchanged means that,
	// in addition, this rollout did not have to change the cluster to get that unit.
	Unchanged, SameAsGood bool
	// Unverified means that the unit records may not show what the cluster really runs, for example after a restore of
	// the control plane.
	Unverified bool
	// UpdateSent means that this rollout has asked the cluster to run the update, even if the call failed.
	UpdateSent bool
	// Queued means that the cluster's change has not begun, because the leader is busy with other changes.
	Queued bool
	// InWave means that the cluster is in the current wave: the update has yet to pass its soak time and its check
	// there.
	InWave bool
	// Unchecked means that the cluster has caught up from an older revision to the good one, and has yet to pass the
	// check.
	Unchecked bool
	// Check holds the results of the rollout's check for the cluster's unit.
	Check Check
	// UpdateHold and GoodHold say why the plan of the update, or of the good revision, cannot be applied to the cluster
	// now. For example, objects would be lost.
	UpdateHold, GoodHold Hold
	// UpdateNeed and GoodNeed say for which dependency each of the two revisions must wait in the cluster. HasRunHere
	// means that the class has run there. They are set only if there are constraints.
	UpdateNeed, GoodNeed Need
	HasRunHere           bool
	// Unit is the record that State describes, or nil. While an old unit is being deleted to make room for the new one,
	// Unit is the old record. LastMessage is the cluster's last message about the unit.
	Unit        *model.UnitStatus
	LastMessage string
	// FormerContent is used only in a group of deployments that share one rollout. If this member has the update, but
	// another member lacks it at this site, then this member's unit counts as FormerContent instead of HasUpdate.
	FormerContent Content
	// MayHoldObjects means that the unit may hold objects, so it is not removed when its deployment is withdrawn from
	// its group.
	MayHoldObjects bool

	// These fields are set only for a group of deployments (its members) that share one rollout. parts holds each
	// member's view of this site. member is the key of the member that State and Unit describe. refused is the key of a
	// member that the site cannot take.
	parts           []part
	member, refused string
}

// Content says which revision's unit a cluster has.
type Content uint8

const (
	// HasNone means that the cluster has no unit that could serve, and is getting none.
	HasNone Content = iota
	// HasUpdate means that the cluster has the unit of the update (the newest revision), or is getting it.
	HasUpdate
	// HasGood means that the cluster has or is getting the good revision's unit, and that this unit differs from the
	// update's.
	HasGood
	// HasRejected means that the cluster runs a revision that was rolled back or failed its check.
	HasRejected
	// HasOlder means that the cluster runs a revision from before the good one.
	HasOlder
	// HasOther covers all other cases: an update that a newer one has replaced, a unit that was planned for another
	// placement, or unknown content.
	HasOther
)

// State says whether a unit is starting, running, failing or refused.
type State uint8

const (
	// Starting means that the unit does not run yet, or that an old pod may still answer beside it.
	Starting State = iota
	// Running means that the unit runs, and that no pod of an older version answers any more.
	Running
	// Failing means that the unit is down, or can't start without help.
	Failing
	// Refused means that the cluster refused the unit with a permanent error.
	Refused
)

// Link is the state of the connection to a cluster.
type Link uint8

const (
	// Online means that the cluster answers.
	Online Link = iota
	// Unresponsive means that the cluster is silent or cannot be called, but is not recorded as unreachable yet. Its
	// wave waits for it. No change begins there if the rollout uses waves, a check or max_offline for that change.
	Unresponsive
	// Offline means that the cluster is recorded as unreachable.
	Offline
)

// Check summarizes the results of calling the method of rollout.check on one unit.
type Check struct {
	// Okay means that the last call succeeded. Busy means that a call is queued or in flight.
	Okay, Busy bool
	// Failures counts the calls that failed since the last success. Outcome says how the last one failed, and Command
	// is a command line with which a user can repeat that call.
	Failures         int
	Outcome, Command string
	// UnreachedReason is why the last call did not reach the method, or "" if it did. UnreachedCalls counts the
	// consecutive calls that did not reach the method because of a problem in the cluster.
	UnreachedReason string
	UnreachedCalls  int
	// SiteUnreachable means that the whole site did not answer at the time of the last call. The cluster's health will
	// report that outage.
	SiteUnreachable bool
	// NextCallAt applies to a routine check outside a rollout that has not passed. It is the time of the next call, in
	// Unix seconds.
	NextCallAt int64
	// Method names the checked method and its deployment. It is set only if the Check summarizes the members of a group
	// at one site.
	Method string
}

func (c *Cluster) offline() bool { return c.Link == Offline }

func (c *Cluster) online() bool { return c.Link != Offline }

func (c *Cluster) isUnresponsive() bool { return c.Link == Unresponsive }

func (c *Cluster) runsUpdate() bool { return c.Has == HasUpdate && c.State == Running }

// changing reports whether the cluster answers, and its unit of the update does not run yet.
func (c *Cluster) changing() bool { return c.online() && c.Has == HasUpdate && c.State != Running }

// waits reports whether the cluster answers, and the rollout has yet to give it the update.
func (c *Cluster) waits() bool { return c.online() && c.Has != HasUpdate && !c.skipped }

// frozen reports whether the cluster lacks the update, and its window never opens.
func (c *Cluster) frozen() bool { return c.closed && c.Window.IsFrozen() }

// fails reports whether the cluster answers, and can't run the update.
func (c *Cluster) fails() bool { return c.changing() && c.State != Starting }

// behind reports whether the rollout goes on without the cluster. That is so if the cluster is skipped (see
// windowState), or if it was failing before the update and still is (setAside), or if it is offline and the update has
// not passed there.
func (c *Cluster) behind() bool {
	hasPassed := c.runsUpdate() && !c.InWave
	return c.skipped || c.setAside || c.offline() && !hasPassed
}

// anyMember reports whether a predicate is true for some member of the group that the cluster should run. Outside a
// group, it tests the cluster itself.
func (c *Cluster) anyMember(is func(*Cluster) bool) bool {
	if c.parts == nil {
		return is(c)
	}
	return slices.ContainsFunc(c.parts, func(p part) bool { return !p.isAwaited && is(p.Cluster) })
}

// hasTried reports whether the update has changed the cluster, and runs there.
func (c *Cluster) hasTried() bool { return c.runsUpdate() && !c.behind() && !c.Unchanged }

// lost reports whether the cluster went offline in the middle of its wave.
func (c *Cluster) lost() bool { return c.behind() && c.UpdateSent }

func (c *Cluster) queued() bool { return c.Queued }

// asked reports whether the cluster's change is not waiting in the leader's queue.
func (c *Cluster) asked() bool { return !c.Queued }

// held reports whether the cluster lacks the update, and the update's plan forbids the change (see UpdateHold).
func (c *Cluster) held() bool { return c.Has != HasUpdate && c.UpdateHold.Cause != "" }

// fleet is a list of clusters, in the order of the plan.
type fleet []*Cluster

func (f fleet) where(is func(*Cluster) bool) (found fleet) {
	for _, c := range f {
		if is(c) {
			found = append(found, c)
		}
	}
	return found
}

func (f fleet) count(is func(*Cluster) bool) (n int) {
	for _, c := range f {
		if is(c) {
			n++
		}
	}
	return n
}

func (f fleet) any(is func(*Cluster) bool) bool { return slices.ContainsFunc(f, is) }

func (f fleet) names() (names []string) {
	for _, c := range f {
		names = append(names, c.Name)
	}
	return names
}

// String lists the first names, for messages.
func (f fleet) String() string { return model.NameList(f.names()) }
