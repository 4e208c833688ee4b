package dispatch

import (
	"cmp"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/status"
)

// pacer limits how often a deployment that runs at all sites is reconciled.
type pacer struct {
	*scope

	mu    sync.Mutex
	paces map[string]*pace
}

// pace holds when a deployment may next be reconciled. The reconcile always waits until notBefore. If the leader is
// busy, it may wait until pauseEnds, unless a user has edited the deployment meanwhile.
type pace struct {
	notBefore, pauseEnds time.Time
	pause                time.Duration
	edited               bool
}

// busyPause is the maximum pause between two reconciles, per unit of the deployment, while the call queue has a
// backlog. The calls then need the CPU more than the reconciles do.
const busyPause = 10 * time.Millisecond

// pace delays the next reconcile of a group or deployment that runs at all sites. A reconcile reads all unit records,
// so one reconcile must handle the results of many sites.
func (p *pacer) pace(key string, g decision.Group, decisions []decision.Decision) {
	units, hasSites, isSame := 0, false, true
	for i := range decisions {
		d := &decisions[i]
		units, hasSites = max(units, len(d.Units)), hasSites || d.Observed.SiteSelection != ""
		isSame = isSame && status.SameObserved(d.Observed, g[i].Stored.Deployment.DeploymentObserved)
	}
	if !hasSites {
		return
	}
	pause := p.cfg.MinStatusWriteInterval
	if isSame {
		pause = min(pause, pause*time.Duration(units)/1000)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	k := cmp.Or(p.paces[key], &pace{})
	p.paces[key] = k
	now := time.Now()
	k.notBefore = now.Add(pause)
	if p.limiter.HasBacklog() {
		// The pause grows only gradually, because the first sites of a release need several reconciles until their
		// units run.
		pause = max(pause, min(k.pause+k.pause/3, busyPause*time.Duration(units)))
	}
	k.pause, k.pauseEnds = pause, now.Add(pause)
}

// pauseLeft returns how long to postpone the reconcile of key before calling pauseLeft again. If the result is not
// positive, the caller must reconcile now.
func (p *pacer) pauseLeft(key string, isChanging bool) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.paces[key]
	if k == nil {
		return 0
	}
	switch left := time.Until(k.notBefore); {
	case left > 0:
		return left
	case k.edited:
		k.edited, k.pause = false, 0 // the change has first sites of its own
		return 0
	case isChanging && p.limiter.HasOnlyRoutine():
		return 0 // or the last units of a release would wait, while routine looks take all turns
	}
	return min(time.Until(k.pauseEnds), p.cfg.MinStatusWriteInterval)
}

// addEdited queues a deployment that a user has changed. Its reconcile skips the extra pause of a busy leader (see
// busyPause), because the user's change may stop a bad release.
func (p *pacer) addEdited(key string) {
	key = p.queue.Owner(key)
	p.mu.Lock()
	if k, known := p.paces[key]; known {
		k.edited = true
	}
	p.mu.Unlock()
	p.queue.Add(key)
}

func (p *pacer) forget(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.paces, key)
}
