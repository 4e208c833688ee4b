package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/status"
)

// busyPause is the longest pause for each unit while calls wait for their turns. They then need the processors more.
const busyPause = 10 * time.Millisecond

// pace delays the next reconcile of a deployment that runs everywhere. A reconcile reads all of its records,
// so the results of many sites must share one.
func (r *run) pace(in decision.Input, d decision.Decision) {
	if d.Observed.SiteSelection == "" {
		return
	}
	pause := r.cfg.SitesInterval
	if status.SameObserved(d.Observed, in.Stored.Deployment.DeploymentObserved) {
		pause = min(pause, pause*time.Duration(len(d.Units))/1000)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(in.Stored.Deployment.Key)
	now := time.Now()
	k.notBefore = now.Add(pause)
	if r.turns.IsBehind() {
		// It grows slowly, because the first sites need several reconciles until they run.
		pause = max(pause, min(k.pause+k.pause/3, busyPause*time.Duration(len(d.Units))))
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
