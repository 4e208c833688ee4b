package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// isFullyReplicated reports whether the deployment's other data grids have every object of a unit's data grid, in at
// least the same version, so that replacing its pod loses nothing. To find out, it lists all objects. If the answer is
// no, it restarts the wait of replacementDue, which also delays the next listing.
func (r *run) isFullyReplicated(ctx context.Context, c unitCall) bool {
	c.successors = c.peers
	grids, err := r.caller.openCopies(ctx, c)
	spare := err == nil
	if spare {
		defer grids.Close()
		spare = grids.IsFullyReplicated(ctx)
	}
	if !spare {
		r.mu.Lock()
		c.cache.verdictSince = time.Now()
		r.mu.Unlock()
	}
	return spare
}

// replacementDue reports whether it is time to replace the pod of a data grid that failed to load its modules. By
// default the wait doubles from 10 s to 5 min, like the backoff of a crashing container. The caller holds mu.
func (r *run) replacementDue(t *unitCache, record model.UnitStatus, now time.Time) bool {
	m := record.Modules
	return m.State == model.ModulesFailed && m.DeadMethods != "" && unitphase.MayReplace(record) &&
		t.verdictAge(m, now) >= schedule.ExponentialDelay(r.cfg.SettledPollInterval/3, r.cfg.BackoffLong, int(m.Retries))
}

// maxModuleCheckPolls is for how many SettledPollIntervals the verification of a unit's modules may fail in the same
// way. After that, the unit counts as running without the verification.
const maxModuleCheckPolls = 4

// verdictAge returns how long this leader has seen m as the result of loading the unit's modules. The caller holds mu.
func (t *unitCache) verdictAge(m model.UnitModules, now time.Time) time.Duration {
	if t.verdict != m || t.verdictSince.IsZero() {
		t.verdict, t.verdictSince = m, now
	}
	return now.Sub(t.verdictSince)
}
