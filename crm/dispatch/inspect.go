package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A unit can run although the gateway does not reach it, or although it would not start without its site's uplink.
// An inspection finds that out, soon after each change that may matter. Its findings go into the unit's record, and
// decide nothing.

// These are multiples of Config.InspectDelay.
const (
	// failingDelays is how long probes must fail before that is recorded. A gateway needs a moment for a new route.
	failingDelays = 3
	// unwatchedDelays is the time between inspections while no watch reports changes. repeatDelays is the
	// longest time between them while something is wrong.
	unwatchedDelays, repeatDelays = 4, 40
)

// unitInspection is the in-memory state of the inspections of one unit. It is guarded by run.mu.
type unitInspection struct {
	// due is zero until the unit has run. asked is when a change last asked for an inspection.
	due, asked time.Time
	// process is that of the data grid at the last look.
	process string
	// failingSince is the first of the failed probes in a row, or zero. isDoubtful means that those could not tell why.
	failingSince time.Time
	isDoubtful   bool
	// gatewayFailure and obstacles are nil until this run has a verdict.
	gatewayFailure *string
	obstacles      *[]model.OfflineObstacle
	// These are in the unit's record. A verdict that equals them needs no reconcile.
	recordedFailure   string
	recordedObstacles []model.OfflineObstacle
}

// inspectSoon brings the inspection of a unit forward. The delay lets the change settle. The caller holds mu.
func (r *run) inspectSoon(w *clusterWatch, s *unitInspection) {
	s.asked = time.Now()
	if due := s.asked.Add(r.cfg.InspectDelay); s.due.IsZero() || due.Before(s.due) {
		s.due = due
		wait.Wake(w.inspectNow)
	}
}

// inspectAfterLook asks for an inspection if a look has seen a unit begin to run, or a new data grid. The caller holds mu.
func (r *run) inspectAfterLook(t *unitCache, record model.UnitStatus, o *decision.Result) {
	w, s := r.watches[record.Cluster], &t.inspection
	if w == nil || o.Call != decision.CallStatus || o.Err != nil {
		return
	}
	begins := o.Phase == model.UnitRunning && (record.Phase != model.UnitRunning || o.Process != s.process)
	isInherited := s.due.IsZero() && (o.Phase == model.UnitRunning || record.GatewayFailure != "")
	if begins || isInherited {
		s.process = o.Process
		r.inspectSoon(w, s)
	}
}

// inspectAgain asks for an inspection of a cluster's units that have run: those of one deployment, or all if key
// is "". The caller holds mu.
func (r *run) inspectAgain(w *clusterWatch, key string) {
	for _, t := range w.units {
		if !t.inspection.due.IsZero() && (key == "" || t.hints.deployment == key) {
			r.inspectSoon(w, &t.inspection)
		}
	}
}

// inspectIfAgentIsNew follows an interruption of a watch. A load balancer may cause one every 30 seconds, but only
// a new agent can have lost its modules.
func (r *run) inspectIfAgentIsNew(ctx context.Context, cluster string, w *clusterWatch) {
	if !wait.For(ctx, r.cfg.InspectDelay) {
		return
	}
	site, err := r.readSite(ctx, cluster)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && site.Process != w.agent {
		w.agent = site.Process
		r.inspectAgain(w, "")
	}
}

// runInspections inspects the units of a cluster when they are due, until ctx ends.
func (r *run) runInspections(ctx context.Context, cluster string, w *clusterWatch) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-w.inspectNow:
		case <-ctx.Done():
			return
		}
		next := r.nextInspection(w)
		if next <= 0 {
			r.turns.Read(ctx, cluster, queue.Routine, func() { r.inspect(ctx, cluster, r.dueInspections(w)) })
		}
		timer.Reset(next)
	}
}

func (t *unitCache) isInspected() bool {
	return !t.inspection.due.IsZero() && t.schedule.Phase() != model.UnitDeleting
}

// nextInspection returns the time until an inspection in a cluster is due.
func (r *run) nextInspection(w *clusterWatch) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.cfg.WatchedPollInterval
	for _, t := range w.units {
		if t.isInspected() {
			next = min(next, time.Until(t.inspection.due))
		}
	}
	return next
}

// dueInspections returns the units to inspect now. Units that are almost due go along, because they share the
// pods of the platform and the connection to the gateway.
func (r *run) dueInspections(w *clusterWatch) map[string]*unitCache {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, period := time.Now(), wait.Jitter(r.cfg.WatchedPollInterval, 0.2)
	if !w.live {
		period = unwatchedDelays * r.cfg.InspectDelay
	}
	units := map[string]*unitCache{}
	for name, t := range w.units {
		if t.isInspected() && t.inspection.due.Sub(now) < r.cfg.InspectDelay {
			units[name], t.inspection.due = t, now.Add(period)
		}
	}
	return units
}

func (r *run) inspect(ctx context.Context, cluster string, units map[string]*unitCache) {
	var inspection *kube.Inspection
	var err error
	if kubernetes := r.kubernetesOf(cluster); kubernetes != nil {
		if inspection, err = kubernetes.Inspect(ctx); err == nil {
			defer inspection.Close()
		}
	}
	for name, unit := range units {
		var found *kube.Findings
		if inspection != nil && err == nil {
			var findings kube.Findings
			if findings, err = inspection.Unit(ctx, name); err == nil {
				found = &findings
			}
		}
		r.learnFindings(unit, found)
	}
	if err != nil {
		r.deps.Logger.Debug("an inspection has failed", "cluster", cluster, "err", err)
	}
}

// learnFindings takes in the result of an inspection, which is nil if there is none.
func (r *run) learnFindings(unit *unitCache, found *kube.Findings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, now := &unit.inspection, time.Now()
	switch {
	case found == nil:
		s.failingSince = time.Time{}
	case found.GatewayFailure == "" && !found.Doubtful:
		s.failingSince, s.gatewayFailure = time.Time{}, &found.GatewayFailure
	case s.failingSince.IsZero() || s.isDoubtful != found.Doubtful:
		s.failingSince, s.isDoubtful = now, found.Doubtful
	case now.Sub(s.failingSince) >= failingDelays*r.cfg.InspectDelay:
		s.gatewayFailure = &found.GatewayFailure // a doubt that lasts ends a report
	}
	if found != nil {
		s.obstacles = &found.Obstacles
	}
	// No pod changes when the agent has fetched a module.
	if found == nil || !s.failingSince.IsZero() || slices.ContainsFunc(found.Obstacles, isNotCached) {
		if due := now.Add(s.pause(now, r.cfg.InspectDelay)); due.Before(s.due) {
			s.due = due
		}
	}
	if s.hasNews() {
		r.queue.Add(unit.hints.deployment)
	}
}

// pause returns the time until an inspection is repeated. Unless a failure is about to be recorded, it doubles,
// because a site may pay for its traffic.
func (s *unitInspection) pause(now time.Time, delay time.Duration) time.Duration {
	if now.Sub(s.failingSince) < failingDelays*delay {
		return delay
	}
	return min(max(now.Sub(s.asked), delay), repeatDelays*delay)
}

func (s *unitInspection) hasNews() bool {
	failureDiffers := s.gatewayFailure != nil && *s.gatewayFailure != s.recordedFailure
	return failureDiffers || s.obstacles != nil && !slices.Equal(*s.obstacles, s.recordedObstacles)
}

func isNotCached(o model.OfflineObstacle) bool { return o.Reason == model.ReasonModuleNotCached }

// addTo returns a record with this run's verdicts. Without them, those of an earlier leader stay.
func (s *unitInspection) addTo(record model.UnitStatus) model.UnitStatus {
	if s.gatewayFailure != nil {
		record.GatewayFailure = *s.gatewayFailure
	}
	if s.obstacles != nil {
		if record.NeedsUplink = s.obstacles; len(*s.obstacles) == 0 {
			record.NeedsUplink = nil
		}
	}
	return record
}

// addFindings adds the verdicts of inspections, and the results of rescues, to the records of a deployment.
func (r *run) addFindings(key string, units []model.UnitStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	for i := range units {
		if t := k.units[storage.RefOf(units[i])]; t != nil {
			units[i] = t.inspection.addTo(units[i])
		}
	}
}
