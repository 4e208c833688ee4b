package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A cluster's window is the time in which the units that serve there may change. A cluster whose window never opens is
// called frozen. This file has the gate (see gates.go) that enforces windows, and computes their effects on the rollout
// as a whole.

var frozenHold = Hold{model.CauseFrozen, "it is frozen", UntilItsTurn}

// windowState is the state of a cluster's window at the time of a decision.
type windowState struct {
	// closed means that the cluster must wait for its window before it gets the update (the newest revision).
	closed bool
	// missed means that the cluster lacks the update, and was offline in its window.
	missed bool
	// skipped means that the rollout goes on without the cluster, and counts it as behind. That is so if the cluster's
	// window is closed, and one of these holds: the cluster is frozen, it has missed its window, or the rollout is a
	// rollback that does not affect it. A cluster whose backup has failed, whose preparation is late, or that
	// follows a dependency that is behind, is skipped too.
	skipped bool
	// changes is when the window next opens or closes, or zero.
	changes time.Time
}

// readWindows sets the windowState of each cluster.
func (r *round) readWindows() {
	changes, wasMissed := map[*model.Window]time.Time{}, map[string]bool{}
	for _, name := range r.previous.MissedClusters() {
		wasMissed[name] = true
	}
	for _, c := range r.all {
		c.windowState = windowState{}
		if c.Window == nil {
			continue
		}
		r.hasWindows = true
		if c.Has == HasUpdate || !r.hasToWait(c) {
			continue
		}
		if _, known := changes[c.Window]; !known {
			changes[c.Window] = c.Window.NextChange(r.Now)
		}
		isOpen, frozen := c.Window.IsOpen(r.Now), c.Window.IsFrozen()
		c.changes, c.closed = changes[c.Window], !isOpen
		missesThisOne, missedTheLast := isOpen && c.offline(), !isOpen && wasMissed[c.Name]
		c.missed = !frozen && (missesThisOne || missedTheLast)
		c.skipped = c.closed && (frozen || c.missed || r.Rollback)
	}
}

// hasToWait reports whether a release to a cluster must wait for the cluster's window. A cluster without a unit waits
// only if it can get the good revision (the newest one that has passed) in the meantime.
func (r *round) hasToWait(c *Cluster) bool {
	switch {
	case r.LiftsWindows && !c.Window.IsFrozen():
		return false
	case r.Rollback && !c.RunsOlderRevision, r.Passed && c.Has == HasRejected: // it returns
		return false
	case c.Has == HasNone:
		return r.Good != 0 && !r.Passed && c.GoodHold == Hold{}
	}
	return c.Window.IsFrozen() || c.Serves || !c.Down && r.Good != 0
}

// window is the gate that blocks the releases and catch-ups of a cluster whose window is closed.
func window(_ *round, c *Cluster, change Change) Hold {
	switch {
	case !c.closed, change == Repair, change == ReturnToGood:
		return Hold{}
	case c.refused != "":
		return refusal(c)
	case c.Window.IsFrozen():
		return frozenHold
	case c.missed:
		return Hold{model.CauseWindow, "it was offline in its window, and waits for the next one", UntilItsTurn}
	}
	return Hold{model.CauseWindow, "it waits for its window", UntilItsTurn}
}

// isRevocable reports whether a change was allowed only because the cluster's window is open.
func (r *round) isRevocable(c *Cluster, change Change) bool {
	return c.Window != nil && c.isUpdatedBy(change) && r.hasToWait(c)
}

// isUpdatedBy reports whether a change brings a newer revision to a cluster that already has a unit.
func (c *Cluster) isUpdatedBy(change Change) bool {
	return (change == Release || change == CatchUp) && c.Has != HasNone
}

// fetchesModules reports whether a cluster should download the update's modules ahead of time, while it waits to change
// in its window.
func (r *round) fetchesModules(c *Cluster, step Step) bool {
	isLater := !c.changes.IsZero() && step.Begins == 0 && !step.FetchesGoodModules
	updateWillCome := !r.Unplanned && (r.isActive() || !r.open)
	return isLater && c.online() && !c.held() && updateWillCome
}

// awaitsWindow reports whether the next change of a cluster waits only for the cluster's window. That includes an
// offline cluster, because it may be back when its window opens.
func (r *round) awaitsWindow(c *Cluster, step Step) bool {
	cause := step.UpdateHold.Cause
	willOpen := c.closed && !c.changes.IsZero()
	isOnlyOffline := cause == model.CauseOffline && !r.needsApproval
	return willOpen && (cause == model.CauseWindow || isOnlyOffline)
}

// nextOpening returns the clusters that satisfy counts and wait only for their windows, and the time at which the first
// of these windows opens.
func (r *round) nextOpening(counts func(*Cluster) bool) (waiting fleet, first time.Time) {
	for i, c := range r.all {
		if !counts(c) || !r.awaitsWindow(c, r.steps[i]) {
			continue
		}
		waiting = append(waiting, c)
		if first.IsZero() || c.changes.Before(first) {
			first = c.changes
		}
	}
	return waiting, first
}

// holdingUp returns the clusters without which a rollout in progress cannot continue.
func (r *round) holdingUp() map[*Cluster]bool {
	needsMore, holding := !r.absence.excused || r.ranNowhere(), map[*Cluster]bool{}
	for _, c := range r.members {
		holdsApproval := r.needsApproval && r.isAwaitedCanary(c)
		holding[c] = c.waits() || c.behind() && needsMore || holdsApproval
	}
	return holding
}

// windowVerdict returns the phase and the message for a rollout whose remaining clusters are all outside their windows
// or offline. It returns false if the progress deadline applies to some of them.
func (r *round) windowVerdict() (verdict, bool) {
	if !r.hasWindows || len(r.UnknownTargets) > 0 || r.awaited().any((*Cluster).offline) {
		return verdict{}, false
	}
	holds := r.holdingUp()
	waiting, first := r.nextOpening(func(c *Cluster) bool { return holds[c] })
	mayReturn := r.members.where(func(c *Cluster) bool { return holds[c] && c.offline() && !c.closed })
	v := verdict{phase: model.RolloutProgressing, reason: model.RolloutWaiting}
	switch {
	case len(waiting) > 0 && (r.needsApproval || waiting.any((*Cluster).waits) || len(mayReturn) == 0):
		r.windows = r.windowWait(len(waiting), first)
		v.cause, v.message = model.CauseWindow, windowText(waiting, first, r.windows.Ends)
	case len(mayReturn) > 0:
		v.cause, v.message = model.CauseOffline, waitsForOffline(mayReturn, "")
	case r.members.any(func(c *Cluster) bool { return holds[c] && c.frozen() }):
		v.cause, v.message = model.CauseFrozen, "all clusters that it would change are frozen"
	}
	return v, v.cause != ""
}

// windowWait builds the status of a wait for windows. waiting is the number of waiting clusters, and first is when the
// first of their windows opens.
func (r *round) windowWait(waiting int, first time.Time) model.WindowWait {
	wait, known := model.WindowWait{Clusters: uint32(waiting), Opens: first.UTC()}, r.previous.Windows
	if r.was(model.RolloutProgressing) && known.Clusters == wait.Clusters && known.Opens.Equal(first) {
		return known // a preview of many small waves takes long
	}
	clusters := make([]Cluster, len(r.all))
	for i, c := range r.all {
		clusters[i] = *c
	}
	for _, wave := range Preview(r.Policy, &r.previous, clusters, r.Clock).Waves {
		if !wave.Offline && !wave.CatchesUp {
			wait.Ends = wave.At.Add(r.waveTime()).UTC()
		}
	}
	return wait
}

func windowText(waiting fleet, first, ends time.Time) string {
	text := fmt.Sprintf("%d clusters wait for their windows; the first opens %s", len(waiting), model.WindowTime(first))
	if len(waiting) == 1 {
		text = fmt.Sprintf("%s waits for its window, which opens %s", waiting, model.WindowTime(first))
	}
	if ends.IsZero() {
		return text
	}
	return text + "; expected to end " + model.WindowTime(ends.In(first.Location()))
}

// skippedText names the clusters that are frozen or have missed their window.
func (r *round) skippedText() string {
	var parts []string
	if missed := r.all.where(hasMissed); len(missed) > 0 {
		parts = append(parts, "offline in their window, and behind until the next one: "+missed.String())
	}
	if frozen := r.all.where(isFrozenByUser); len(frozen) > 0 {
		parts = append(parts, "frozen, and behind: "+frozen.String())
	}
	if refusing := r.all.where(refuses); len(refusing) > 0 {
		parts = append(parts, HeldClusters{refusal(refusing[0]), refusing.names()}.String())
	}
	return strings.Join(parts, "; ")
}

func isFrozenByUser(c *Cluster) bool { return c.frozen() && c.refused == "" }

// refuses reports whether a site counts as frozen because it can't take a deployment that has newly joined the group.
// The deployments of a group share one rollout.
func refuses(c *Cluster) bool { return c.frozen() && c.refused != "" }

func refusal(c *Cluster) Hold {
	text := fmt.Sprintf("it takes no unit of the new member %s, so it counts as frozen; oprc-pm plan %s says why", c.refused, c.refused)
	return Hold{model.CauseFrozen, text, UntilItsTurn}
}

func hasMissed(c *Cluster) bool { return c.missed }

// isProven reports whether an update that waits for windows has passed wherever it ran, and in enough clusters. Such an
// update becomes good if the next release replaces it. Otherwise one cluster with a weekly window would prevent daily
// releases from ever becoming good.
func (r *round) isProven() bool {
	mayBecomeGood := r.open && !r.Passed && !r.Paused && r.mayPass()
	if !mayBecomeGood || !r.members.any(func(c *Cluster) bool { return c.closed && c.waits() }) {
		return false
	}
	counted := r.members.where(func(c *Cluster) bool { return !c.excused }) // a sick site comes last, and may miss its window
	lacking := counted.count(func(c *Cluster) bool { return !c.frozen() && (c.behind() || c.waits()) })
	hasPassed := r.wave.passed && r.failure.reason == "" && !r.members.any((*Cluster).changing) && len(r.beginning()) == 0
	return r.members.any((*Cluster).hasTried) && hasPassed && lacking <= r.MaxOffline.AtMost(len(counted))
}

// windowChange returns the time until the next opening or closing of a window that matters to the decision, or 0.
func (r *round) windowChange() time.Duration {
	matters := r.all.where(func(c *Cluster) bool { return !c.changes.IsZero() })
	if len(matters) == 0 {
		return 0
	}
	return slices.MinFunc(matters, func(a, b *Cluster) int { return a.changes.Compare(b.changes) }).changes.Sub(r.Now)
}

// waveTime is how long Preview expects a wave (a set of clusters that change together) to take.
func (r *round) waveTime() time.Duration { return time.Minute + r.Soak.Value() }

// isIdle reports whether no change is in progress, and no change waits for its wave or for the end of a pause.
func (r *round) isIdle() bool {
	goesOn := func(s Step) bool {
		return s.Begins != 0 || s.IsPreparing || s.UpdateHold.Cause == model.CauseWave || s.UpdateHold.Cause == model.CausePaused
	}
	return !slices.ContainsFunc(r.steps, goesOn) && !r.all.any(func(c *Cluster) bool { return r.isCatchingUp(c) && !r.failsToCatchUp(c) })
}
