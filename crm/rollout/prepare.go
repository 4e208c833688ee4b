package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A cluster is prepared just before it changes: the modules of all members arrive, and then it gets its backups and its
// exam. Its wave waits for that until the deadline, and then goes on without it.

// Turn is the preparation of a cluster.
type Turn struct {
	// Begun means that the cluster is being prepared, For so long.
	Begun bool
	For   time.Duration
	// Update and Good are the downloads of the two revisions' modules.
	Update, Good Download

	// Decide sets the rest. isLate means that the wave no longer waits, and unprepared that the cluster is behind for that.
	isLate, unprepared bool
}

// Download is the state of a unit's modules at a site. The zero value means that nothing is lacking.
type Download struct {
	Lacks bool
	// Progress is the agent's last word, or "". Unusable means that it has found a module missing or corrupt.
	Progress string
	Unusable bool
}

var turnHold = Hold{model.CausePreparing, "it is about to change", UntilItsTurn}

// isPreparation reports whether all other gates have admitted the change, and the cluster has its place in the wave.
func (h Hold) isPreparation() bool { return h.isLastStep() || h.Cause == model.CauseModules }

// isLastStep reports whether the change is so near that no other one should come first.
func (h Hold) isLastStep() bool { return h == turnHold || h == backupHold }

// download returns the one that a change waits for. A return and a repair wait for none.
func (c *Cluster) download(change Change) Download {
	switch {
	case c.offline() || !c.isUpdatedBy(change):
		return Download{}
	case change == Release:
		return c.Turn.Update
	}
	return c.Turn.Good
}

// missingStep returns the hold for the next step of a cluster's own preparation, or the zero Hold.
func (p *Policy) missingStep(c *Cluster, change Change) Hold {
	switch download := c.download(change); {
	case download.Progress != "":
		return Hold{model.CauseModules, download.Progress, UntilFactsChange}
	case download.Lacks:
		return turnHold
	case p.lacksBackup(c, change):
		return backupHold
	case p.Examines && c.isUpdatedBy(change) && c.lacksExam():
		return turnHold
	}
	return Hold{}
}

// isSlow reports whether a cluster is late, and still lacks its modules or a backup.
func (p *Policy) isSlow(c *Cluster, change Change) bool {
	return c.Turn.isLate && (c.download(change).Lacks || p.lacksBackup(c, change))
}

// readTurns leaves the clusters behind whose backup has failed, or whose preparation is late. A cluster stays late
// when its window closes, or it would hold up its wave night after night.
func (r *round) readTurns() {
	for _, c := range r.all {
		wasLate := r.previous.Revision == r.Revision && slices.Contains(r.previous.UnpreparedClusters(), c.Name)
		c.Turn.isLate = wasLate && !r.isSetBack(c) || c.Turn.Begun && c.Turn.For >= r.Deadline
		c.unsaved = c.Has != HasUpdate && r.anyBackup(c, Release, func(b Backup) bool { return b.Failure != "" })
		follows := r.isSlow(c, Release) || r.isSetBack(c)
		c.Turn.unprepared = c.Has != HasUpdate && !c.unsaved && !c.frozen() && follows
		c.skipped = c.skipped || c.unsaved || c.Turn.unprepared
	}
}

func isUnprepared(c *Cluster) bool { return c.Turn.unprepared }

// unprepared holds a slow cluster until it is prepared. It comes before the waves, so that the cluster takes no place in one.
func unprepared(r *round, c *Cluster, change Change) Hold {
	if !r.isSlow(c, change) || c.frozen() {
		return Hold{}
	}
	what := "its backup takes longer"
	if download := c.download(change); download.Lacks {
		what = cmp.Or(download.Progress, "its agent has yet to fetch the modules")
	}
	return Hold{model.CauseUnprepared, "it was not prepared within " + Span(r.Deadline) + ", and follows later: " + what, UntilFactsChange}
}

// prepared is the last gate. The clusters of a wave wait for each other, or the first one would be a wave by itself.
func prepared(r *round, c *Cluster, change Change) Hold {
	switch own := r.missingStep(c, change); {
	case own != Hold{}, c.Turn.isLate, !r.pace.isUnprepared[change], !r.goesInWaves(c, change):
		return own
	case r.needsBackup(c, change):
		return backupHold
	case c.Serves:
		return turnHold
	}
	return Hold{}
}

// goesInWaves reports whether a release or a catch-up begins together with others, or not at all.
func (r *round) goesInWaves(c *Cluster, change Change) bool {
	return change == Release && !r.pace.allAtOnce || !r.parallel() && r.catchesUpInWaves(c, change)
}

// prepare notes in a step what its change, which has a hold, wants done now.
func (r *round) prepare(c *Cluster, step *Step, change Change, hold Hold) {
	repeats := hold.Cause == model.CauseBackupFailed && !c.closed
	mayChange := !c.closed || change == Return
	// A late cluster that is ready may reopen the wave. If it lost its backup for that, it would never be ready.
	awaitsRecheck := c.Turn.isLate && hold.Cause == model.CauseWave && r.wave.soaked && !r.wave.passed
	keepsItsTurn := c.Turn.Begun && (r.completes || awaitsRecheck)
	goesOn := hold.Cause == model.CauseUnprepared && mayChange || keepsItsTurn
	switch {
	case step.BacksUp != 0, setBack(r, c, change) != Hold{}:
		return
	case hold.isPreparation():
		r.pace.begun[change]++ // it keeps its place in the wave
		if r.goesInWaves(c, change) && r.missingStep(c, change) != (Hold{}) {
			r.pace.isUnprepared[change] = true
		}
	case !repeats && !goesOn:
		return
	}
	step.Prepares = !repeats
	if c.isUpdatedBy(change) && !step.FetchesModules {
		step.FetchesModules, step.FetchesGood = change == Release, change == CatchUp
	}
	if !c.download(change).Lacks {
		step.Examines = r.Examines && c.isUpdatedBy(change) && !c.Suspect && !repeats
		r.askForBackups(c, step, change)
	}
}
