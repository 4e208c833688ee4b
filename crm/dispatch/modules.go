package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// isSpare reports whether a complete listing shows that a unit's data grid has no object alone, nor a
// newer version of one. If it has, the next listing waits as long as a replacement would.
func (r *run) isSpare(ctx context.Context, c unitCall) bool {
	c.successors = c.peers
	grids, err := r.caller.openCopies(ctx, c)
	spare := err == nil
	if spare {
		defer grids.Close()
		spare = grids.NothingAlone(ctx)
	}
	if !spare {
		r.mu.Lock()
		c.cache.verdictSince = time.Now()
		r.mu.Unlock()
	}
	return spare
}

// replacementDue reports whether it is time to replace a data grid that failed. By default the wait
// doubles from 10 s to 5 min, as that of a crashing container does. The caller holds mu.
func (r *run) replacementDue(t *unitCache, record model.UnitStatus, now time.Time) bool {
	m := record.Modules
	return m.State == model.ModulesFailed && m.DeadMethods != "" && unitphase.MayReplace(record) &&
		t.verdictAge(m, now) >= schedule.Doubled(r.cfg.SettledPollInterval/3, r.cfg.BackoffLong, int(m.Retries))
}

// patientPolls is how many SettledPollIntervals the check of modules may fail in the same way before
// the unit runs without it.
const patientPolls = 4

// verdictAge returns for how long this run has seen m as the unit's verdict. The caller holds mu.
func (t *unitCache) verdictAge(m model.UnitModules, now time.Time) time.Duration {
	if t.verdict != m || t.verdictSince.IsZero() {
		t.verdict, t.verdictSince = m, now
	}
	return now.Sub(t.verdictSince)
}
