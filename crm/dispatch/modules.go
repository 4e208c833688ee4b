package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// isSpare reports whether a complete listing shows that a unit's data grid has no object alone, nor a
// newer version of one. If it has, the next listing waits as long as a replacement would.
func (r *run) isSpare(ctx context.Context, c unitCall) bool {
	c.successors = c.peers
	grids, err := r.openCopies(ctx, c)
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
		t.verdictAge(m, now) >= doubled(r.cfg.SettledPollInterval/3, r.cfg.BackoffLong, int(m.Retries))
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

// holdForModules leaves a deployment as it is if a new revision has a module that no node can supply. A
// data grid that works would end, and the next one would not answer.
func (r *run) holdForModules(ctx context.Context, in *decision.Input) {
	made, before := &in.Desired.Plan, in.Stored.Revision
	if r.deps.MissingModule == nil || len(made.Units) == 0 {
		return
	}
	replacesRevision := before != nil && !before.IsPlannedAs(made.Template, made.ClassSpec)
	if !replacesRevision || !slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning }) {
		return
	}
	var urls []string
	for i := range made.Units {
		urls = append(urls, plan.ModuleURLs(made.Units[i].Functions)...)
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	if err := r.deps.MissingModule(ctx, urls); err != nil {
		in.Desired = status.Desired{
			Unplanned: true, Avoided: in.Stored.Deployment.AvoidedClusters,
			PlanErr: plan.Errorf(model.ReasonModuleMissing, "the change waits, and what runs goes on: %s", causeText(err)),
		}
	}
}
