package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// markUntried marks the new records of sites that have never run the class. The stored records count too,
// because a replaced unit's record ends in the command that adds its successor's.
func (in input) markUntried(units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		p := in.desired.PlanIn(u.Cluster)
		if !p.Everywhere() {
			continue
		}
		if _, old := storage.FindUnit(in.units, storage.RefOf(*u)); !old {
			u.Untried = plan.IsUntried(in.units, u.Cluster) && plan.IsUntried(in.stored.units, u.Cluster)
		}
		// An offline site may match again before its unit is gone. It returns as untried all the same.
		u.Untried = u.Untried || u.Phase == model.UnitDeleting && p.UnitIn(u.Cluster) == nil
	}
}

// busyPause is the longest pause for each unit while calls wait for their turns. They then need the processors more.
const busyPause = 10 * time.Millisecond

// pace delays the next reconcile of a deployment that runs everywhere. A reconcile reads all of its records,
// so the results of many sites must share one.
func (r *run) pace(in input, d decision) {
	if d.observed.SiteSelection == "" {
		return
	}
	pause := r.cfg.SitesInterval
	if status.SameObserved(d.observed, in.stored.deployment.DeploymentObserved) {
		pause = min(pause, pause*time.Duration(len(d.units))/1000)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(in.stored.deployment.Key)
	now := time.Now()
	k.notBefore = now.Add(pause)
	if r.turns.IsBehind() {
		// It grows slowly, because the first sites need several reconciles until they run.
		pause = max(pause, min(k.pause+k.pause/3, busyPause*time.Duration(len(d.units))))
	}
	k.pause, k.pauseEnds = pause, now.Add(pause)
}

// pauseLeft returns how long a reconcile must wait before it asks again. If it need not wait, it must go ahead.
func (r *run) pauseLeft(key string) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	switch left := time.Until(k.notBefore); {
	case left > 0:
		return left
	case k.edited:
		k.edited, k.pause = false, 0 // the change has first sites of its own
		return 0
	case len(k.changes) > 0 && r.turns.HasOnlyRoutine():
		return 0 // or the last units of a release would wait, while routine looks take all turns
	}
	return min(time.Until(k.pauseEnds), r.cfg.SitesInterval)
}

// addEdited queues a deployment that a user has changed. The change does not wait for busyPause, because it may
// stop a bad release.
func (r *run) addEdited(key string) {
	r.mu.Lock()
	if k, known := r.deployments[key]; known {
		k.edited = true
	}
	r.mu.Unlock()
	r.queue.Add(key)
}
