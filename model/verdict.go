package model

import (
	"cmp"
	"slices"
	"sync"
)

// UnitVerdict says whether a unit works, by the last report of its cluster. All views show it.
type UnitVerdict struct {
	Level   VerdictLevel `json:"level"`
	Reason  string       `json:"reason,omitempty"`
	Message string       `json:"message,omitempty"`
	// Next is the command for the next step, unless Message has that step.
	Next string `json:"next,omitempty"`
}

// VerdictLevel is how bad a UnitVerdict is.
type VerdictLevel string

const (
	// VerdictWell means that the unit runs, and that nothing is known against it.
	VerdictWell VerdictLevel = "Well"
	// VerdictChanging means that it starts or ends, and needs no help.
	VerdictChanging VerdictLevel = "Changing"
	// VerdictWarning means that it needs attention, but is not known to fail.
	VerdictWarning VerdictLevel = "Warning"
	// VerdictFailing means that it does not do what it should.
	VerdictFailing VerdictLevel = "Failing"
)

// Reasons that only verdicts have.
const (
	// ReasonCallFailed: the leader's last call to the cluster about this unit has failed.
	ReasonCallFailed = "CallFailed"
	// ReasonDataGridHangs: see UnitDisk.GridHangs.
	ReasonDataGridHangs = "DataGridHangs"
	// ReasonCallsOverlap: a data grid with modules runs without its CPU limit.
	ReasonCallsOverlap = "CallsOverlap"
	// ReasonConstraintUnmet: see UnitStatus.UnmetConstraint.
	ReasonConstraintUnmet = "ConstraintUnmet"
	// ReasonCheckFails: see UnitStatus.CheckFailure.
	ReasonCheckFails = "CheckFails"
)

// ConditionAnswers is False while the verdict on some unit IsSilent. Otherwise the deployment does not have it.
const ConditionAnswers = "Answers"

// Answers returns the condition of that name, or an empty one.
func (d *Deployment) Answers() Condition { return d.condition(ConditionAnswers) }

// CheckFailure describes a check that has failed between releases, and has not passed since.
type CheckFailure struct {
	Message string `json:"message"`
	// Command repeats the call.
	Command string `json:"command"`
}

// cause is one row of the table of verdicts.
type cause struct {
	level VerdictLevel
	// reason is "" if the record has it.
	reason string
	// find returns the message, or "" if the unit does not have this cause.
	find func(u *UnitStatus) string
	// next may be nil.
	next func(u *UnitStatus) string
	// atCluster is what a cluster says of a warning; DEPLOYMENTS becomes their count. Without it, the cluster says nothing.
	atCluster string
	isSilent  bool
	// advice is the row's text in docs/troubleshooting.md.
	advice string
}

// causes are in the order of their weight, and the first one that a unit has decides.
var causes = []cause{
	{
		level: VerdictFailing, reason: ReasonVolumeFull, find: fullness(FullNow),
		advice: "Writes fail. [Make room](disks.md#a-volume-that-has-been-full), and the guard restarts the data grid.",
	},
	{
		level: VerdictFailing, reason: ReasonVolumeWasFull, find: fullness(FullEarlier),
		advice: "A restart may delete writes, so first [save the objects](disks.md#a-volume-that-has-been-full).",
	},
	{
		level: VerdictFailing, reason: ReasonDataGridHangs, isSilent: true,
		advice: "The data grid neither answers nor writes. Run the printed `rollout restart`. If it happens again, examine the site's disk.",
		find: func(u *UnitStatus) string {
			if u.Phase != UnitRunning {
				return textIf(u.Disk.GridHangs && u.Trouble == "", "the data grid hung, and does not serve again yet")
			}
			return textIf(u.Disk.GridHangs, "the data grid has not answered for over a minute")
		},
		next: func(u *UnitStatus) string {
			return textIf(u.Phase == UnitRunning, "oprc-pm rollout restart "+u.DeploymentKey+" --cluster "+u.Cluster)
		},
	},
	{
		level: VerdictFailing, reason: string(RolloutCheckFailed),
		advice: "The new version fails its check. `rollout status` has the call that repeats it, and `rollout undo` goes back.",
		find:   func(u *UnitStatus) string { return textIf(u.FailsCheck, "it fails the rollout's check") },
	},
	{
		level: VerdictFailing,
		find: func(u *UnitStatus) string {
			return textIf(u.Failing() || u.Reason == ReasonRefused, cmp.Or(u.LastError, u.Message, "its unit does not run"))
		},
		advice: "The unit is down, and has a reason of its own, such as `SecretMissing`. `tree KEY` shows the broken part, and `logs KEY --previous` a crash. " +
			"`ShardDamaged` needs a [restore](objects.md#restore).",
	},
	{
		level: VerdictFailing, reason: string(RolloutNotRunning),
		advice: "The unit has failed, and does not run again yet. The message has the cause.",
		find: func(u *UnitStatus) string {
			now := cmp.Or(u.LastError, u.Message, u.Trouble) // a restart may take minutes, and must not hide its cause
			return textIf(u.Trouble != "", now+textIf(u.Served && now != u.Trouble, "; before that, "+u.Trouble))
		},
	},
	{
		level: VerdictFailing, reason: ReasonCheckFails, isSilent: true,
		advice: "The check fails between releases, perhaps because of newly published objects. The printed `invoke` shows its answer.",
		find:   func(u *UnitStatus) string { return u.CheckFailure.Message },
		next:   func(u *UnitStatus) string { return u.CheckFailure.Command },
	},
	{
		level: VerdictFailing, reason: ReasonGatewayFailing,
		advice: "The unit runs, but the gateway does not reach it. The event of that name says what to restart.",
		find: func(u *UnitStatus) string {
			return textIf(u.IsCutOff(), "calls through the gateway fail: "+u.GatewayFailure)
		},
	},
	{
		level: VerdictFailing, reason: ReasonRestoreStuck,
		advice: "Published objects wait for a restore that makes no progress. Remove the cause, or cancel the restore with the printed command.",
		find: func(u *UnitStatus) string {
			return textIf(u.Delivery.BehindRestore, "publication "+u.Delivery.Publication+" waits for a restore that is stuck: "+u.Delivery.Message)
		},
		next: func(u *UnitStatus) string {
			return "oprc-pm objects restore " + u.DeploymentKey + " --cluster " + u.Cluster + " --cancel"
		},
	},
	{
		level: VerdictWarning, reason: ReasonObjectsLost, atCluster: "DEPLOYMENTS lost objects",
		advice: "The printed command [brings the objects back](objects.md#a-site-whose-disk-is-gone), and keeps the newer ones. If the disk is only not mounted, mount it first.",
		find: func(u *UnitStatus) string {
			return textIf(u.Losses > 0, ObjectsLostText+textIf(u.Recovering, RecoveryRunsText))
		},
		next: func(u *UnitStatus) string {
			if u.Recovering {
				return "oprc-pm objects restore " + u.DeploymentKey + " --cluster " + u.Cluster // this follows it
			}
			return MendCommand(u.DeploymentKey, u.Cluster)
		},
	},
	{
		level: VerdictWarning, reason: ReasonStartedEmpty, atCluster: "DEPLOYMENTS started on an empty volume",
		advice: "With backups, the leader decides within minutes whether objects are lost. Otherwise the Warning ends with a [restore](objects.md#restore), or after four days.",
		find:   func(u *UnitStatus) string { return textIf(u.StartedEmpty, StartedEmptyText) },
	},
	{
		level: VerdictWarning, reason: ReasonGuardDropped, atCluster: "the guards of DEPLOYMENTS can't start",
		advice: "The pod could not start with [its guard](disks.md#how-a-data-grid-gets-its-guard). Remove the cause, and run the printed `rollout restart`.",
		find: func(u *UnitStatus) string {
			return textIf(u.Disk.Reason == ReasonGuardDropped, "it runs without its guard, so a power cut loses the writes of up to 35 s: "+u.Disk.Message)
		},
		next: func(u *UnitStatus) string {
			return "oprc-pm rollout restart " + u.DeploymentKey + " --cluster " + u.Cluster
		},
	},
	{
		level: VerdictWarning, reason: ReasonDeliveryStuck, atCluster: "published objects do not arrive",
		advice: "The site has been online for ten minutes without progress. See [published objects do not arrive](#published-objects-do-not-arrive).",
		find: func(u *UnitStatus) string {
			if !u.Delivery.Stuck {
				return ""
			}
			return "it lacks publication " + u.Delivery.Publication + ": " + u.Delivery.Message
		},
	},
	{
		level: VerdictWarning, reason: ReasonObjectBackupFailed, atCluster: "the backups of DEPLOYMENTS fail",
		advice: "A backup has failed, or the changes are ten minutes behind. `objects backups KEY --cluster SITE --now` tries again, and says more.",
		find:   func(u *UnitStatus) string { return textIf(u.BackupFailure != "", "its backups fail: "+u.BackupFailure) },
	},
	{
		level: VerdictWarning, reason: ReasonConstraintUnmet, atCluster: "the constraints of DEPLOYMENTS are not met",
		advice: "The cluster runs a version of a dependency that the [constraint](versions.md#constraints) rules out, often after a rollback. Promote a version of either package that fits.",
		find:   func(u *UnitStatus) string { return u.UnmetConstraint },
	},
	{
		level: VerdictWarning, reason: ReasonCallsOverlap,
		advice: "The data grid lacks the CPU limit of one core that keeps calls from overlapping, because rights, a quota or a LimitRange refuse it. [Allow it](classes.md#keep-your-data-right), and the next data grid gets it.",
		find:   func(u *UnitStatus) string { return textIf(u.Reason == ReasonCallsOverlap, u.Message) },
	},
	{
		level: VerdictWarning, reason: ReasonCallFailed, find: func(u *UnitStatus) string { return u.LastError },
		advice: "The leader's last call to the cluster has failed, and is repeated.",
	},
	{
		level: VerdictWarning, reason: ReasonObjectsInMemory,
		advice: "It could not get its default volume, and `describe deployment` says why. Remove the cause, export the objects, create the deployment anew, and import them. Or accept memory with `state_spec: {persistent: false}`.",
		find: func(u *UnitStatus) string {
			return textIf(u.LacksVolume && u.Phase == UnitRunning, "it could not get a volume, so its objects are lost when its data grid stops; to accept that, set state_spec.persistent: false")
		},
	},
	{
		level: VerdictWarning, reason: ReasonBackupNotSet,
		find:   notBackedUp(ReasonBackupNotSet, "its deployment is older than the default backups; add "+DefaultBackupLine+" to it"),
		advice: "A dead disk would lose all objects. Add the printed line to the deployment, because one from before release 1.0 gets no [default backups](objects.md#back-up-on-a-schedule).",
	},
	{
		level: VerdictWarning, reason: ReasonNoBackupDestination,
		find:   notBackedUp(ReasonNoBackupDestination, "the nodes have no destination; set backup.s3 or backup.directory on them"),
		advice: "A dead disk would lose all objects. Give the nodes [a destination](operations.md#scheduled-backups).",
	},
	{
		level: VerdictWarning, reason: ReasonDestinationNotShared,
		find:   notBackedUp(ReasonDestinationNotShared, "not all nodes see the same destination; give them one bucket or one shared directory"),
		advice: "The default backups begin when [all nodes have been seen](operations.md#scheduled-backups) at the destination. The leader's log names the missing ones.",
	},
	{
		level: VerdictWarning, reason: ReasonBackupNeedsGuard,
		find:   notBackedUp(ReasonBackupNeedsGuard, "its data grid has no guard, and a backup could stall the class; give it a guard, accept that with backup: {interval: 24h}"),
		advice: "The default backups read only through a guard. [Give the data grid one](disks.md#how-a-data-grid-gets-its-guard), or write `backup` if the class [has few objects](objects.md#how-many-objects-a-class-can-have).",
	},
}

func textIf(holds bool, text string) string {
	if !holds {
		return ""
	}
	return text
}

func fullness(f Fullness) func(*UnitStatus) string {
	return func(u *UnitStatus) string { return textIf(u.Disk.Full == f, u.FullnessText()) }
}

// causeOf returns the row of a reason. Any other reason is that of a unit that does not run.
func causeOf(reason string) cause {
	if at := slices.IndexFunc(causes, func(c cause) bool { return c.reason == reason }); at >= 0 {
		return causes[at]
	}
	return cause{level: VerdictFailing}
}

// unitBuffers holds copies of units. The causes take a pointer, which would move each judged unit to the heap, and the leader
// judges all units of a deployment whenever one changes.
var unitBuffers = sync.Pool{New: func() any { return new(UnitStatus) }}

// Verdict judges the unit.
func (u UnitStatus) Verdict() UnitVerdict {
	held := unitBuffers.Get().(*UnitStatus)
	defer unitBuffers.Put(held)
	*held = u
	if u.Phase == UnitDeleting && u.Successor == "" { // only its deletion still matters
		*held = UnitStatus{Phase: u.Phase, UnitCall: UnitCall{Message: u.Message, LastError: u.LastError}}
	}
	return verdictOf(held)
}

func verdictOf(u *UnitStatus) UnitVerdict {
	for i := range causes {
		c := &causes[i]
		if message := c.find(u); message != "" {
			v := UnitVerdict{Level: c.level, Reason: cmp.Or(c.reason, u.Reason, string(RolloutNotRunning)), Message: message}
			if c.next != nil {
				v.Next = c.next(u)
			}
			return v
		}
	}
	if u.Phase == UnitRunning && u.Reason != ReasonAwaitingCopies {
		return UnitVerdict{Level: VerdictWell, Message: u.Message}
	}
	return UnitVerdict{Level: VerdictChanging, Message: u.Message}
}

// Fails reports whether the level is VerdictFailing.
func (v UnitVerdict) Fails() bool { return v.Level == VerdictFailing }

// IsSilent reports whether the cause has no condition and no event of its own. ConditionAnswers and ReasonUnitFailing then
// tell of it.
func (v UnitVerdict) IsSilent() bool { return v.Fails() && causeOf(v.Reason).isSilent }

// Text returns the message with the next step.
func (v UnitVerdict) Text() string { return v.Message + textIf(v.Next != "", "; run "+v.Next) }

// Ailment returns the reason of the unit's verdict if its cluster needs attention for that, or "".
func (u UnitStatus) Ailment() string {
	v := u.Verdict()
	return textIf(v.Fails() || causeOf(v.Reason).atCluster != "", v.Reason)
}
