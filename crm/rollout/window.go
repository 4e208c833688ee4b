package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A cluster's window says when the units that serve there may change. This file has that gate, and what follows
// from it for the rollout as a whole.

var frozenHold = Hold{model.CauseFrozen, "it is frozen", UntilItsTurn}

// shutter is a cluster's window at the time of a decision.
type shutter struct {
	// closed means that the window keeps the update from the cluster.
	closed bool
	// missed means that the cluster lacks the update, and was offline in its window.
	missed bool
	// skipped means that the cluster is closed, and counts as behind: it is frozen, has missed its window, or
	// has nothing to do with a rollback. A cluster whose backup has failed, or that is unprepared, is skipped too.
	skipped bool
	// changes is when the window next opens or closes, or zero.
	changes time.Time
}

// readWindows sets the shutter of each cluster.
func (r *round) readWindows() {
	changes, wasMissed := map[*model.Window]time.Time{}, map[string]bool{}
	for _, name := range r.previous.MissedClusters() {
		wasMissed[name] = true
	}
	for _, c := range r.all {
		c.shutter = shutter{}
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

// hasToWait reports whether a release to a cluster waits for its window. A cluster without a unit gets the good
// revision meanwhile, if it can.
func (r *round) hasToWait(c *Cluster) bool {
	switch {
	case r.LiftsWindows && !c.Window.IsFrozen():
		return false
	case r.Rollback && !c.Older, r.Passed && c.Has == HasRejected: // it returns
		return false
	case c.Has == HasNone:
		return r.Good != 0 && !r.Passed && c.GoodHold == Hold{}
	}
	return c.Window.IsFrozen() || c.Serves || !c.Down && r.Good != 0
}

// window holds the releases and catch-ups of a cluster whose window is closed.
func window(_ *round, c *Cluster, change Change) Hold {
	switch {
	case !c.closed, change == Repair, change == Return:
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

// isRevocable reports whether a change was admitted only because a window is open.
func (r *round) isRevocable(c *Cluster, change Change) bool {
	return c.Window != nil && c.isUpdatedBy(change) && r.hasToWait(c)
}

// isUpdatedBy reports whether a change brings a newer revision to a cluster that already has a unit.
func (c *Cluster) isUpdatedBy(change Change) bool {
	return (change == Release || change == CatchUp) && c.Has != HasNone
}

// fetchesModules reports whether a cluster should get the update's modules before its turn in a window.
func (r *round) fetchesModules(c *Cluster, step Step) bool {
	isLater := !c.changes.IsZero() && step.Begins == 0 && !step.FetchesGood
	updateWillCome := !r.Unplanned && (r.isActive() || !r.open)
	return isLater && c.online() && !c.held() && updateWillCome
}

// awaitsWindow reports whether the next change of a cluster waits only for its window. An offline cluster may be
// back by then.
func (r *round) awaitsWindow(c *Cluster, step Step) bool {
	cause := step.Wait.Cause
	willOpen := c.closed && !c.changes.IsZero()
	isOnlyOffline := cause == model.CauseOffline && !r.needsApproval
	return willOpen && (cause == model.CauseWindow || isOnlyOffline)
}

// nextOpening returns the clusters that wait only for their windows, and when the first of those opens.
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

// holdingUp returns the clusters without which an open rollout can't go on.
func (r *round) holdingUp() map[*Cluster]bool {
	needsMore, holding := !r.absence.excused || r.ranNowhere(), map[*Cluster]bool{}
	for _, c := range r.members {
		holdsApproval := r.needsApproval && r.isAwaitedCanary(c)
		holding[c] = c.waits() || c.behind() && needsMore || holdsApproval
	}
	return holding
}

// windowVerdict returns the verdict on a rollout that has nothing left but clusters that are closed or offline. It
// returns false if a deadline runs for some of them.
func (r *round) windowVerdict() (verdict, bool) {
	if !r.hasWindows || len(r.Unknown) > 0 || r.awaited().any((*Cluster).offline) {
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

// windowWait describes the wait of so many clusters, until the first of their windows opens.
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
		parts = append(parts, Held{refusal(refusing[0]), refusing.names()}.String())
	}
	return strings.Join(parts, "; ")
}

func isFrozenByUser(c *Cluster) bool { return c.frozen() && c.refused == "" }

// refuses reports whether a site counts as frozen, because it can't take a new member of the group.
func refuses(c *Cluster) bool { return c.frozen() && c.refused != "" }

func refusal(c *Cluster) Hold {
	text := fmt.Sprintf("it takes no unit of the new member %s, so it counts as frozen; oprc-pm plan %s says why", c.refused, c.refused)
	return Hold{model.CauseFrozen, text, UntilItsTurn}
}

func hasMissed(c *Cluster) bool { return c.missed }

// isProven reports whether an update that waits for windows has passed wherever it ran, and in enough clusters. It
// becomes good if the next release replaces it. Otherwise one weekly window would keep all daily releases from that.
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

// windowChange returns the time until the first window opens or closes that matters to the decision, or 0.
func (r *round) windowChange() time.Duration {
	matters := r.all.where(func(c *Cluster) bool { return !c.changes.IsZero() })
	if len(matters) == 0 {
		return 0
	}
	return slices.MinFunc(matters, func(a, b *Cluster) int { return a.changes.Compare(b.changes) }).changes.Sub(r.Now)
}

// waveTime is how long a preview expects a wave to take.
func (r *round) waveTime() time.Duration { return time.Minute + r.Soak.Value() }

// rests reports whether no change is under way, or waits for its wave or the end of a pause.
func (r *round) rests() bool {
	goesOn := func(s Step) bool {
		return s.Begins != 0 || s.Prepares || s.Wait.Cause == model.CauseWave || s.Wait.Cause == model.CausePaused
	}
	return !slices.ContainsFunc(r.steps, goesOn) && !r.all.any(func(c *Cluster) bool { return r.isCatchingUp(c) && !r.failsToCatchUp(c) })
}
