package health

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// run is the monitor's state during one leader term. The state is discarded at the end: the next leader continues from
// the recorded health.
type run struct {
	m    *Monitor
	term uint64

	// mu guards the fields below. It is not held during calls.
	mu      sync.Mutex
	entries map[string]*entry
	// inherited is how many clusters there were when the run began.
	inherited int
	schedule  schedule
	// dirty holds the clusters whose health may differ from the recorded health. events holds the events that will be
	// written to the store together with that health.
	dirty  map[string]bool
	events []model.Event

	// wake and record wake up the scheduler and the recorder. Each holds at most one signal.
	wake, record chan struct{}
	// over means that the run has ended and accepts no more input.
	over bool
}

// Run probes the clusters of the inventory and records what changes, as the
// leader of term, until ctx ends. Clusters may come and go meanwhile. All its
// goroutines have ended when it returns. Runs must not overlap.
func (m *Monitor) Run(ctx context.Context, term uint64) { m.Begin(ctx, term)() }

// Begin is the first part of Run: it loads the clusters, so that Allow and ObserveTermResult know them. The caller must
// then call the returned function, which does the remainder of Run.
func (m *Monitor) Begin(ctx context.Context, term uint64) (rest func()) {
	r := &run{
		m: m, term: term,
		entries: map[string]*entry{}, schedule: schedule{workers: m.cfg.Workers}, dirty: map[string]bool{},
		wake: make(chan struct{}, 1), record: make(chan struct{}, 1),
	}
	if !wait.On(ctx, m.deps.Inventory.Ready()) {
		return func() {}
	}
	r.inherited = len(m.deps.Inventory.Clusters()) // before Subscribe shares r with another goroutine
	unsubscribe := m.deps.Inventory.Subscribe(r.follow)
	for _, view := range m.deps.Inventory.Clusters() {
		r.follow(inventory.Change{Cluster: view.Spec.Name, After: &view})
	}
	m.running.Store(r)
	return func() {
		defer r.forgetAll()
		defer unsubscribe()
		defer m.running.Store(nil)
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { r.runRecorder(ctx) })
		r.runScheduler(ctx, &wg)
	}
}

// follow processes a change from the inventory.
func (r *run) follow(change inventory.Change) {
	if r.followed(change) {
		r.m.deps.OnCallsAllowed(change.Cluster)
	}
}

// followed does the work of follow, and reports whether calls to the cluster were blocked and are now allowed again.
func (r *run) followed(change inventory.Change) (admitted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return false
	}
	e := r.entries[change.Cluster]
	if change.After == nil {
		r.forget(change.Cluster)
		return false
	}
	if e != nil && !sameTime(e.spec.CreatedAt, change.After.Spec.CreatedAt) {
		// The cluster was deleted, and another one was created with the same name.
		r.forget(change.Cluster)
		e = nil
	}
	waited := e != nil && !e.callable()
	if e == nil || e.untouched {
		e = r.introduce(e, change.After)
		return waited && e.callable()
	}
	before := e.spec
	e.spec = change.After.Spec
	if !sameCRM(before, e.spec) {
		e.changed, e.moved = true, time.Now()
		r.renew(e)
	}
	r.useRecordedFence(e, change.After.Health)
	return waited && e.callable()
}

// renewed is called once a cluster's client has been recreated for changed settings. It probes the cluster again,
// because an earlier probe may have gone to the old address.
func (r *run) renewed(cluster string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[cluster]; e != nil && e.changed {
		e.changed, e.moved = false, time.Now()
		r.renew(e)
	}
}

// renew probes a cluster at once after its settings have changed. The status from the first response is accepted
// without the usual confirmation by a second probe.
func (r *run) renew(e *entry) {
	e.state.settingsChanged, e.state.tries = true, 0
	r.probeNow(e)
}

// introduce starts to watch a cluster, with its recorded health as the initial state. If the cluster is already watched
// (e is not nil) but no probe or call has been observed yet, the state is rebuilt from view, which is newer.
func (r *run) introduce(e *entry, view *inventory.ClusterView) *entry {
	name := view.Spec.Name
	if e == nil {
		e = &entry{untouched: true}
		r.entries[name] = e
	}
	if !sameCRM(e.spec, view.Spec) {
		e.moved = time.Now()
	}
	e.spec, e.state = view.Spec, seed(r.m.cfg, name, view.Health, time.Now())
	e.state.restoreFlapTimer(r.m.now())
	e.state.settingsChanged = changedSince(view.Spec, view.Health.Since)
	r.requireTermTest(e)
	r.m.metrics.show(name, &e.state)
	if e.begun.IsZero() {
		r.plan(e, firstDelay(r.m.cfg, &e.state, r.inherited))
	}
	return e
}

// changedSince reports whether a cluster's document was written after its status began, as when a
// node starts with corrected settings.
func changedSince(spec model.Cluster, since *time.Time) bool {
	return since != nil && spec.UpdatedAt != nil && spec.UpdatedAt.After(*since)
}

func sameTime(a, b *time.Time) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Equal(*b)
}

// sameCRM reports whether two versions of a cluster's document lead to the same CRM with the same connection settings.
// Asking for the protocol to be detected counts as a change, so that the cluster is probed at once and the probe
// detects it.
func sameCRM(a, b model.Cluster) bool {
	return a.BaseURL == b.BaseURL && a.Protocol == b.Protocol && a.Detects(model.DetectedProtocol) == b.Detects(model.DetectedProtocol) && a.ManagedBy == b.ManagedBy &&
		reflect.DeepEqual(a.Auth, b.Auth) && reflect.DeepEqual(a.TLS, b.TLS)
}

// probeNow schedules a probe of e at once, or right after the probe that is in flight.
func (r *run) probeNow(e *entry) {
	e.absent = 0
	if e.queue == nil {
		e.again = true
		return
	}
	r.plan(e, 0)
}

// plan schedules a probe of e after a delay.
func (r *run) plan(e *entry, after time.Duration) {
	r.schedule.add(e, time.Now().Add(after))
	wait.Wake(r.wake)
}

func (r *run) forget(name string) {
	if e := r.entries[name]; e != nil {
		r.schedule.drop(e)
		delete(r.entries, name)
		delete(r.dirty, name)
		r.m.metrics.hide(name)
	}
}

// forgetAll ends the run and drops all its clusters. This removes their metrics, which would otherwise remain after
// this node has lost the leadership.
func (r *run) forgetAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over = true
	for name := range r.entries {
		r.forget(name)
	}
}

// runScheduler starts probes when they are due, until ctx ends. Their goroutines are added to wg.
func (r *run) runScheduler(ctx context.Context, wg *sync.WaitGroup) {
	for ctx.Err() == nil {
		// Use a new timer instead of resetting one. A reset makes the Go runtime scan all of its timers, and there are
		// several for each cluster.
		var due <-chan time.Time
		if wait := r.beginDue(ctx, wg); wait >= 0 {
			due = time.After(wait)
		}
		select {
		case <-due:
		case <-r.wake:
		case <-ctx.Done():
		}
	}
}

// beginDue starts the probes that are due and returns how long to wait for the next. A negative value means to wait for
// a signal on r.wake.
func (r *run) beginDue(ctx context.Context, wg *sync.WaitGroup) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		now := time.Now()
		e, doubtful, wait := r.schedule.take(now)
		if e == nil {
			return wait
		}
		r.m.metrics.lag.Update(now.Sub(e.due).Seconds())
		e.begun = now
		spec, probe := e.spec, r.m.hedgedProbe
		if !e.state.allowed() {
			probe = r.m.probe // a single attempt
		}
		wg.Go(func() {
			o := probe(ctx, spec)
			if o.outcome == answered {
				r.testTerm(ctx, e)
			}
			r.m.announce(r.probed(ctx, e, o, doubtful, r.m.deps.Busy()))
			if o.agent != nil && o.agent.Connected {
				r.askVitals(ctx, e, spec.Name)
			}
		})
	}
}

func (r *run) probed(ctx context.Context, e *entry, o observation, doubtful, busy bool) (n healthChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.schedule.done(doubtful)
	wait.Wake(r.wake)
	// Ignore the result if the run has ended, or if the cluster is no longer part of it.
	if ctx.Err() != nil || r.entries[e.state.name] != e {
		return healthChange{}
	}
	if o.absent && e.absent < absentTries {
		// The client of a new cluster may not exist yet, because another goroutine creates it. So retry shortly.
		e.absent++
		r.plan(e, wait.Backoff(e.absent, absentDelay, r.m.cfg.Interval))
		return healthChange{}
	}
	if !o.absent {
		e.absent = 0
	}
	if o.excused {
		e.state.silentSince = time.Time{}
		r.plan(e, r.m.cfg.retryAfter()/2)
		return healthChange{}
	}
	first := e.untouched
	n = r.take(e, o)
	if e.held && !(e.state.testPending && o.outcome == answered) {
		e.held = false
		n.admitted = e.callable()
	}
	pause := delay(r.m.cfg, &e.state)
	switch {
	case busy && e.state.isWell():
		// While the leader is busy, probe healthy clusters less often. At the normal interval, a thousand clusters
		// would take a fifth of the CPU.
		pause = wait.Jitter(r.m.cfg.SiteInterval(), 0.1)
		r.m.postponed.Store(new(time.Now()))
	case first:
		pause = secondDelay(r.m.cfg, &e.state)
	}
	after := max(pause-time.Since(e.begun), r.m.cfg.Interval/10)
	if !first && !e.state.suspect() {
		after = batched(r.m.cfg, after)
	}
	if e.again {
		e.again, after = false, 0
	}
	r.plan(e, after)
	return n
}

// A missing client is looked up again up to absentTries times before the cluster is reported as having none. The first
// retry comes after twice absentDelay.
const (
	absentTries = 6
	absentDelay = 10 * time.Millisecond
)

// healthChange describes a change of a cluster's health. It is passed to announce after the mutex is released.
type healthChange struct {
	cluster          string
	before, now      model.ClusterHealth
	changed          bool
	opened, admitted bool
	// needsOperator means that only an operator can fix the problem. The change is then logged even if the status stays
	// Unknown.
	needsOperator bool
}

// take applies an observation to the cluster's state.
func (r *run) take(e *entry, o observation) healthChange {
	before := e.state
	next, changed, events := advance(r.m.cfg, before, o, time.Now(), r.m.now())
	e.state, e.untouched = next, false
	r.events = append(r.events, events...)
	if changed || len(events) > 0 {
		r.dirty[next.name] = true
		wait.Wake(r.record)
	}
	n := healthChange{cluster: next.name, before: before.health, now: next.health}
	n.changed = before.health.Status != next.health.Status || before.circuit != next.circuit
	n.needsOperator = needsOperator(next.health.Reason) && before.health.Reason != next.health.Reason
	n.opened = before.allowed() && !next.allowed()
	n.admitted = !before.allowed() && next.allowed()
	if n.changed || agentDiffers(before.health.Agent, next.health.Agent) {
		r.m.metrics.show(next.name, &next)
	}
	return n
}

// announce reports a change to operators and to the components that wait for the cluster.
func (m *Monitor) announce(n healthChange) {
	if n.changed || n.needsOperator {
		level := slog.LevelInfo
		if n.needsOperator || n.now.Status == model.ClusterUnhealthy {
			level = slog.LevelWarn
		}
		m.deps.Logger.Log(context.Background(), level, "cluster health changed", "cluster", n.cluster, "before", n.before.Status, "now", n.now.Status,
			"reason", n.now.Reason, "message", n.now.Message, "circuit", n.now.Circuit)
	}
	if n.opened {
		m.metrics.opened.Inc()
	}
	if n.admitted {
		m.deps.OnCallsAllowed(n.cluster)
	}
}

// report processes the result of a regular call to a CRM (one by the dispatcher, not a probe).
func (r *run) report(cluster string, o observation) (n healthChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	if e == nil {
		return healthChange{}
	}
	n = r.take(e, o)
	if n.opened && e.queue != nil {
		// Failed calls, not probes, have opened the circuit breaker. Postpone the next probe too, to leave the CRM
		// alone for a while.
		r.plan(e, delay(r.m.cfg, &e.state))
	}
	return n
}
