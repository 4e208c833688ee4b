package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A cluster is prepared just before it changes. It first downloads the WebAssembly modules that its new units need.
// Then it is backed up, and the check of its current revision is called (the pre-check). The cluster's wave (the
// clusters that change together with it) waits for the preparation until the progress deadline, and then goes on
// without the cluster.

// Preparation is the state of a cluster's preparation for a change.
type Preparation struct {
	// Begun means that the cluster is being prepared. Elapsed is how long ago the preparation began.
	Begun   bool
	Elapsed time.Duration
	// Update is the download of the newest revision's modules, and Good is the download of the good revision's modules.
	Update, Good ModuleDownload

	// Decide sets these fields. isLate means that the preparation has missed the deadline, so the wave no longer waits
	// for it. unprepared means that the rollout has therefore left the cluster behind.
	isLate, unprepared bool
}

// ModuleDownload is the state of the download of a unit's modules at a site. The zero value means that the site has all
// modules.
type ModuleDownload struct {
	Incomplete bool
	// Progress is the agent's last message about the download, or "". Unusable means that the agent has found a module
	// missing or corrupt.
	Progress string
	Unusable bool
}

var preparingHold = Hold{model.CausePreparing, "it is about to change", UntilItsTurn}

// isPreparation reports whether a cluster with this Hold waits only for a preparation. All other gates (see gates.go)
// have then allowed the change, and the cluster already counts toward the size of the wave.
func (h Hold) isPreparation() bool { return h.isLastStep() || h.Cause == model.CauseModules }

// isLastStep reports whether a cluster with this Hold is about to change, so that no other change should begin there
// first.
func (h Hold) isLastStep() bool { return h == preparingHold || h == backupHold }

// download returns the module download that a change waits for. ReturnToGood and Repair wait for no download.
func (c *Cluster) download(change Change) ModuleDownload {
	switch {
	case c.offline() || !c.isUpdatedBy(change):
		return ModuleDownload{}
	case change == Release:
		return c.Preparation.Update
	}
	return c.Preparation.Good
}

// missingStep returns the Hold for the next unfinished step of a cluster's own preparation, or the zero Hold if the
// cluster is prepared.
func (p *Policy) missingStep(c *Cluster, change Change) Hold {
	switch download := c.download(change); {
	case download.Progress != "":
		return Hold{model.CauseModules, download.Progress, UntilFactsChange}
	case download.Incomplete:
		return preparingHold
	case p.lacksBackup(c, change):
		return backupHold
	case p.RunsPreCheck && c.isUpdatedBy(change) && c.lacksPreCheck():
		return preparingHold
	}
	return Hold{}
}

// isSlow reports whether a cluster has missed the deadline for its preparation, and still lacks its modules or a
// backup.
func (p *Policy) isSlow(c *Cluster, change Change) bool {
	return c.Preparation.isLate && (c.download(change).Incomplete || p.lacksBackup(c, change))
}

// readPreparations marks a cluster as skipped if its backup has failed, or if its preparation has missed the deadline,
// or if it follows a dependency that is behind. A late cluster still counts as late after its maintenance window has closed; otherwise it would delay its wave again
// in each window.
func (r *round) readPreparations() {
	for _, c := range r.all {
		wasLate := r.previous.Revision == r.Revision && slices.Contains(r.previous.UnpreparedClusters(), c.Name)
		c.Preparation.isLate = wasLate && !r.isSetBack(c) || c.Preparation.Begun && c.Preparation.Elapsed >= r.Deadline
		c.backupHasFailed = c.Has != HasUpdate && r.anyBackup(c, Release, func(b Backup) bool { return b.Failure != "" })
		follows := r.isSlow(c, Release) || r.isSetBack(c)
		c.Preparation.unprepared = c.Has != HasUpdate && !c.backupHasFailed && !c.frozen() && follows
		c.skipped = c.skipped || c.backupHasFailed || c.Preparation.unprepared || c.followsDependency()
	}
}

func isUnprepared(c *Cluster) bool { return c.Preparation.unprepared }

// unprepared blocks a slow cluster until it is prepared. This gate comes before the gate for waves, so that the cluster
// does not use up a place in a wave.
func unprepared(r *round, c *Cluster, change Change) Hold {
	if !r.isSlow(c, change) || c.frozen() {
		return Hold{}
	}
	what := "its backup takes longer"
	if download := c.download(change); download.Incomplete {
		what = cmp.Or(download.Progress, "its agent has yet to fetch the modules")
	}
	return Hold{model.CauseUnprepared, "it was not prepared within " + FormatDuration(r.Deadline) + ", and follows later: " + what, UntilFactsChange}
}

// prepared is the last gate. It makes the clusters of a wave wait until all of them are prepared. Otherwise the first
// prepared cluster would form a wave by itself.
func prepared(r *round, c *Cluster, change Change) Hold {
	switch own := r.missingStep(c, change); {
	case own != Hold{}, c.Preparation.isLate, !r.pace.isUnprepared[change], !r.goesInWaves(c, change):
		return own
	case r.needsBackup(c, change):
		return backupHold
	case c.Serves:
		return preparingHold
	}
	return Hold{}
}

// goesInWaves reports whether a release or a catch-up may begin only together with the rest of its wave.
func (r *round) goesInWaves(c *Cluster, change Change) bool {
	return change == Release && !r.pace.allAtOnce || !r.parallel() && r.catchesUpInWaves(c, change)
}

// prepare records in a step which preparations are to run now, for a change that hold still blocks: the module
// download, the backups and the pre-check.
func (r *round) prepare(c *Cluster, step *Step, change Change, hold Hold) {
	repeats := hold.Cause == model.CauseBackupFailed && !c.closed
	mayChange := !c.closed || change == ReturnToGood
	// When a late cluster is finally prepared, it may have to wait while clusters that have passed are checked again
	// (see reopensWave). The late cluster keeps its backup during that wait. Otherwise it would need a new backup, and
	// would never be ready.
	awaitsRecheck := c.Preparation.isLate && hold.Cause == model.CauseWave && r.wave.soaked && !r.wave.passed
	keepsItsTurn := c.Preparation.Begun && (r.completes || awaitsRecheck)
	goesOn := hold.Cause == model.CauseUnprepared && mayChange || keepsItsTurn
	switch {
	case step.BackupBeforeRevision != 0, setBack(r, c, change) != Hold{}:
		return
	case hold.isPreparation():
		r.pace.begun[change]++ // it keeps its place in the wave
		if r.goesInWaves(c, change) && r.missingStep(c, change) != (Hold{}) {
			r.pace.isUnprepared[change] = true
		}
	case !repeats && !goesOn:
		return
	}
	step.IsPreparing = !repeats
	if c.isUpdatedBy(change) && !step.FetchesModules {
		step.FetchesModules, step.FetchesGoodModules = change == Release, change == CatchUp
	}
	if !c.download(change).Incomplete {
		step.CallsPreCheck = r.RunsPreCheck && c.isUpdatedBy(change) && !c.RevisionSuspected && !repeats
		r.askForBackups(c, step, change)
	}
}
