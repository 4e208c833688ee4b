package inspection

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// These are multiples of Config.Delay.
const (
	// failingDelays is how long probes through the gateway must fail before the failure is recorded. A gateway needs a
	// moment to learn a new route.
	failingDelays = 3
	// unwatchedDelays is the time between inspections while the cluster has no working watch. repeatDelays is the
	// longest time between inspections while something is wrong.
	unwatchedDelays, repeatDelays = 4, 40
)

// trackedUnit is the state of the inspections of one unit. An inspection checks whether the cluster's gateway reaches
// the unit, and whether the unit would start without its site's uplink.
type trackedUnit struct {
	// key never changes. name is the unit's kube.RuntimeName.
	key  UnitKey
	name string
	// due is the time of the next inspection; it is zero until the unit has been seen running. asked is when a change
	// last triggered an inspection.
	due, asked time.Time
	// process identifies the data grid's process that Observe last saw, so that a restart is noticed.
	process string
	// failingSince is when the current series of failed gateway probes began, or zero. isDoubtful means that these
	// probes were inconclusive: they showed neither that the gateway reaches the unit nor that it doesn't.
	failingSince time.Time
	isDoubtful   bool
	// gatewayFailure (why the gateway does not reach the unit) and obstacles (what would keep the unit from starting
	// offline) are the findings of inspections. Each is nil until this leader has a result for it.
	gatewayFailure *string
	obstacles      *[]model.OfflineObstacle
	// These fields are copied from the unit's stored record. If new findings equal the recorded ones, the deployment
	// need not be reconciled to store them.
	isDeleting        bool
	recordedFailure   string
	recordedObstacles []model.OfflineObstacle
}

// follow copies from the unit's stored record the findings that were last recorded, and whether the unit is being
// deleted.
func (u *trackedUnit) follow(record *model.UnitStatus) {
	u.isDeleting, u.recordedFailure, u.recordedObstacles = record.Phase == model.UnitDeleting, record.GatewayFailure, record.OfflineObstacles()
}

func (u *trackedUnit) hasRun() bool { return !u.due.IsZero() }

func (u *trackedUnit) isInspected() bool { return u.hasRun() && !u.isDeleting }

// inspectSoon brings the inspection of a unit forward. The delay lets the change settle. The caller holds mu.
func (x *Inspector) inspectSoon(w *clusterWatch, u *trackedUnit) {
	u.asked = time.Now()
	if due := u.asked.Add(x.cfg.Delay); u.due.IsZero() || due.Before(u.due) {
		u.due = due
		wait.Wake(w.inspectNow)
	}
}

// inspectAgain asks for an inspection of those units of a cluster that have been seen running: the units of one
// deployment, or all if deployment is "". The caller holds mu.
func (x *Inspector) inspectAgain(w *clusterWatch, deployment string) {
	for _, u := range w.units {
		if u.hasRun() && (deployment == "" || u.key.Deployment == deployment) {
			x.inspectSoon(w, u)
		}
	}
}

// runInspections inspects the units of a cluster when they are due, until ctx ends.
func (x *Inspector) runInspections(ctx context.Context, w *clusterWatch) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-w.inspectNow:
		case <-ctx.Done():
			return
		}
		next := x.nextInspection(w)
		if next <= 0 {
			x.deps.RunLimited(ctx, w.cluster, func() { x.inspect(ctx, w.cluster, x.dueInspections(w)) })
		}
		timer.Reset(next)
	}
}

// nextInspection returns the time until an inspection in a cluster is due.
func (x *Inspector) nextInspection(w *clusterWatch) time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	next := x.cfg.Interval
	for _, u := range w.units {
		if u.isInspected() {
			next = min(next, time.Until(u.due))
		}
	}
	return next
}

// dueInspections returns the units to inspect now. It includes units that are almost due, because units that are
// inspected together share one listing of the gateway and router pods and one connection to the gateway.
func (x *Inspector) dueInspections(w *clusterWatch) map[string]*trackedUnit {
	x.mu.Lock()
	defer x.mu.Unlock()
	now, period := time.Now(), wait.Jitter(x.cfg.Interval, 0.2)
	if !w.isConnected {
		period = unwatchedDelays * x.cfg.Delay
	}
	units := map[string]*trackedUnit{}
	for name, u := range w.units {
		if u.isInspected() && u.due.Sub(now) < x.cfg.Delay {
			units[name], u.due = u, now.Add(period)
		}
	}
	return units
}

func (x *Inspector) inspect(ctx context.Context, cluster string, units map[string]*trackedUnit) {
	var inspection *kube.Inspection
	var err error
	if kubernetes := x.deps.Kubernetes(cluster); kubernetes != nil {
		if inspection, err = kubernetes.Inspect(ctx); err == nil {
			defer inspection.Close()
		}
	}
	for name, u := range units {
		var found *kube.Findings
		if inspection != nil && err == nil {
			var findings kube.Findings
			if findings, err = inspection.Unit(ctx, name); err == nil {
				found = &findings
			}
		}
		if x.learnFindings(u, found) {
			x.deps.FindingsChanged(u.key.Deployment)
		}
	}
	if err != nil {
		x.deps.Logger.Debug("an inspection has failed", "cluster", cluster, "err", err)
	}
}

// learnFindings stores the result of a unit's inspection. found is nil if the inspection failed. It reports whether the
// unit's record must change.
func (x *Inspector) learnFindings(u *trackedUnit, found *kube.Findings) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	switch {
	case found == nil:
		u.failingSince = time.Time{}
	case found.GatewayFailure == "" && !found.Inconclusive:
		u.failingSince, u.gatewayFailure = time.Time{}, &found.GatewayFailure
	case u.failingSince.IsZero() || u.isDoubtful != found.Inconclusive:
		u.failingSince, u.isDoubtful = now, found.Inconclusive
	case now.Sub(u.failingSince) >= failingDelays*x.cfg.Delay:
		u.gatewayFailure = &found.GatewayFailure // a doubt that lasts ends a report
	}
	if found != nil {
		u.obstacles = &found.Obstacles
	}
	// Repeat the inspection early after a failure, and while one of the unit's WebAssembly modules is missing from the
	// cache of the site's agent. No watch event tells us when the agent has fetched a module.
	if found == nil || !u.failingSince.IsZero() || slices.ContainsFunc(found.Obstacles, isNotCached) {
		if due := now.Add(u.pause(now, x.cfg.Delay)); due.Before(u.due) {
			u.due = due
		}
	}
	return u.hasNews()
}

// pause returns the time until an inspection is repeated. The pause is short while a gateway failure awaits
// confirmation. Otherwise it doubles with each repetition, because a site may pay for its traffic.
func (u *trackedUnit) pause(now time.Time, delay time.Duration) time.Duration {
	if now.Sub(u.failingSince) < failingDelays*delay {
		return delay
	}
	return min(max(now.Sub(u.asked), delay), repeatDelays*delay)
}

func (u *trackedUnit) hasNews() bool {
	failureDiffers := u.gatewayFailure != nil && *u.gatewayFailure != u.recordedFailure
	return failureDiffers || u.obstacles != nil && !slices.Equal(*u.obstacles, u.recordedObstacles)
}

func isNotCached(o model.OfflineObstacle) bool { return o.Reason == model.ReasonModuleNotCached }

// addTo copies this leader's findings into a unit's record.
func (u *trackedUnit) addTo(record *model.UnitStatus) {
	if u.gatewayFailure != nil {
		record.GatewayFailure = *u.gatewayFailure
	}
	switch {
	case u.obstacles == nil:
	case len(*u.obstacles) == 0:
		record.NeedsUplink = nil
	default:
		record.NeedsUplink = u.obstacles
	}
}
