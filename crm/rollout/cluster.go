package rollout

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Cluster is a selected cluster as a rollout sees it.
type Cluster struct {
	Name string
	Has  Content
	// State is that of the update's unit or the good one's, if the cluster has either. For is how long the
	// unit has been in its phase.
	State State
	For   time.Duration
	// Revision is the number in the record of its newest unit.
	Revision uint64
	// Misnumbered means that this number is that of a rejected revision, although the good one gives the same unit.
	Misnumbered bool
	Link        Link
	// Silence is that of its Site.
	Silence time.Duration
	// Full is the Fullness of its volume. A cluster that has one counts as Offline.
	Full model.Fullness
	// Broken means that the cluster answers, but that the machine or the volume of its unit is down. It counts as Offline.
	Broken bool
	// Serves means that some unit runs there, whatever its content.
	Serves bool
	// Down means that a unit there can't run without help, and that a release may be that help.
	Down bool
	// DownIn is the time until a fresh trouble counts as Down, or 0.
	DownIn time.Duration
	// Older means that it runs a revision from before the good one, if its record's number is right.
	Older bool
	// Window is nil if the cluster may always change. Decide sets shutter from it.
	Window *model.Window
	shutter
	Health
	Attempt
	Turn      Turn
	Restoring Restoring
	// Decide sets unsaved from Backup: the cluster lacks the update, because its backup has failed.
	Backup  Backup
	unsaved bool
	// Canary means that rollout.canary names the cluster.
	Canary bool
	// Untried means that the deployment runs everywhere, and has never run at this site.
	Untried bool
	// Unchanged means that the update asks of this cluster what the good revision did, and has not had to bring that back.
	// SameAsGood is only the former.
	Unchanged, SameAsGood bool
	// Unverified means that the records may not show what the cluster runs, as after a restore.
	Unverified bool
	// Sent means that this rollout has asked the cluster for the update, even in vain.
	Sent bool
	// Queued means that its change has yet to begin, because the leader is busy with others.
	Queued bool
	// InWave means that the update has yet to pass its soak and check there.
	InWave bool
	// Unchecked means that its unit came by a catch-up, and has yet to pass the check.
	Unchecked bool
	Check     Check
	// UpdateHold and GoodHold are the objections of the two plans, such as objects at stake.
	UpdateHold, GoodHold Hold
	// Unit is the record that State describes, or that of the unit which makes room for it, or nil. Heard is
	// the cluster's last message about it.
	Unit  *model.UnitStatus
	Heard string
	// Former is what a unit with HasUpdate counts as, if another member of its group lacks the update there.
	Former Content
	// MayHoldObjects means that the withdrawal of a group's member leaves its unit there.
	MayHoldObjects bool

	// parts are the members' views of a group's site. member is the one that State and Unit describe, and refused is one
	// that the site can't take.
	parts           []part
	member, refused string
}

// Content says which revision's unit a cluster has.
type Content uint8

const (
	// HasNone means that the cluster has no unit that could serve, and is getting none.
	HasNone Content = iota
	// HasUpdate means that it has the update's unit, or is getting it.
	HasUpdate
	// HasGood means the same for the good revision, if that has another unit than the update.
	HasGood
	// HasRejected means that it runs a revision that a rollback has undone.
	HasRejected
	// HasOlder means that it runs a revision from before the good one.
	HasOlder
	// HasOther is all else: an update that a newer one replaced, a unit for other places, or unknown content.
	HasOther
)

// State is how far a unit has come.
type State uint8

const (
	// Starting means that the unit does not run yet, or that an old pod may still answer beside it.
	Starting State = iota
	// Running means that only the unit answers.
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
	// Faltering means that the cluster is silent or can't be called, but that it is not recorded as unreachable yet. It
	// begins no guarded change, and holds up its wave.
	Faltering
	// Offline means that the cluster is recorded as unreachable.
	Offline
)

// Check sums up the calls of rollout.check to one unit.
type Check struct {
	// Okay means that the last call succeeded. Busy means that a call is queued or in flight.
	Okay, Busy bool
	// Failures counts the calls that failed since the last success. Outcome says how the last of them
	// did, and Command repeats it.
	Failures         int
	Outcome, Command string
	// Unreached is why the last call did not reach the method, or "" if it did. Misses counts such calls in a row,
	// if the cluster was their cause.
	Unreached string
	Misses    int
	// Away means that the whole site did not answer then, which its health reports in time.
	Away bool
	// Again is when a spot check that has not passed is called next, in seconds since 1970.
	Again int64
	// Method names the method and its member, if the check is that of a group's site.
	Method string
}

func (c *Cluster) offline() bool { return c.Link == Offline }

func (c *Cluster) online() bool { return c.Link != Offline }

func (c *Cluster) falters() bool { return c.Link == Faltering }

func (c *Cluster) runsUpdate() bool { return c.Has == HasUpdate && c.State == Running }

// changing reports whether the cluster answers, and its unit of the update does not run yet.
func (c *Cluster) changing() bool { return c.online() && c.Has == HasUpdate && c.State != Running }

// waits reports whether the cluster answers, and the rollout has yet to give it the update.
func (c *Cluster) waits() bool { return c.online() && c.Has != HasUpdate && !c.skipped }

// frozen reports whether the cluster lacks the update, and its window never opens.
func (c *Cluster) frozen() bool { return c.closed && c.Window.IsFrozen() }

// fails reports whether the cluster answers, and can't run the update.
func (c *Cluster) fails() bool { return c.changing() && c.State != Starting }

// behind reports whether the cluster is skipped, set aside or offline, and has not passed with the update.
func (c *Cluster) behind() bool {
	hasPassed := c.runsUpdate() && !c.InWave
	return c.skipped || c.aside || c.offline() && !hasPassed
}

// anyMember reports whether a condition holds for some deployment that the cluster should run.
func (c *Cluster) anyMember(is func(*Cluster) bool) bool {
	if c.parts == nil {
		return is(c)
	}
	return slices.ContainsFunc(c.parts, func(p part) bool { return !p.isAwaited && is(p.Cluster) })
}

// hasTried reports whether the update has changed the cluster, and runs there.
func (c *Cluster) hasTried() bool { return c.runsUpdate() && !c.behind() && !c.Unchanged }

// lost reports whether the cluster went offline in the middle of its wave.
func (c *Cluster) lost() bool { return c.behind() && c.Sent }

func (c *Cluster) queued() bool { return c.Queued }

// asked reports whether the leader's queue is not what keeps a cluster from running.
func (c *Cluster) asked() bool { return !c.Queued }

// held reports whether the update's plan keeps the update from the cluster.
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
