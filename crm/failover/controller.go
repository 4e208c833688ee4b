package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that failover uses to read deployments and to record events.
type Store = storage.WatchingStore

// Inventory reports the state of the clusters.
type Inventory interface {
	// Clusters is a snapshot, sorted by name.
	Clusters() []inventory.ClusterView
	// DeploymentsOn returns the deployments with a unit in a cluster, in any phase, sorted.
	DeploymentsOn(cluster string) []string
	// Subscribe calls fn after every change; fn must not block.
	Subscribe(fn func(inventory.Change)) (cancel func())
}

// Mover carries out failover's decisions; the dispatcher implements it. Both methods only queue a request and may be
// called repeatedly.
type Mover interface {
	// Evict asks a deployment to leave a cluster, if it fits elsewhere.
	Evict(deployment, cluster, reason, message string)
	// Readmit lets a deployment use a cluster again, and cancels a pending Evict.
	Readmit(deployment, cluster string)
}

// Deps holds a Controller's dependencies.
type Deps struct {
	Store     Store
	Inventory Inventory
	Mover     Mover
	Logger    *slog.Logger
	Metrics   *metrics.Set
	// Now is the clock for recorded times; nil means time.Now. Durations use a monotonic clock.
	Now func() time.Time
	// ProbesRarely reports whether the health monitor has recently slowed its probes because the leader was busy
	// (health.Monitor.ProbesRarely). It may be nil.
	ProbesRarely func() bool
}

// Controller runs on the leader. It watches clusters and deployments, makes decisions, and asks the
// dispatcher to carry them out.
type Controller struct {
	cfg     Config
	deps    Deps
	figures *figures
}

// New creates a Controller. It does no I/O.
func New(cfg Config, deps Deps) (*Controller, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("check failover settings: %w", err)
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	return &Controller{cfg: cfg, deps: deps, figures: newFigures(deps.Metrics)}, nil
}

// run is the state of one call of Run, which lasts for one Raft term in which this node is the leader.
type run struct {
	*Controller
	term  uint64
	known *deployments
	// wake signals that something changed; loaded is closed once the deployments are loaded.
	wake   chan struct{}
	loaded chan struct{}

	// The fields below are used only by the goroutine that runs decideUntil.
	begun  time.Time
	memory Memory
	// inherited holds, by cluster, when the cluster's current health status began. It only has clusters whose status
	// began before this node started to watch.
	inherited map[string]statusStart
	// waiting and drains are Decisions.Waiting and Drains of the previous round.
	waiting map[string]int
	drains  map[string]Drain
	// drained holds, for each cluster that is being drained, which event about the drain's completion has been recorded
	// so far.
	drained map[string]drainReport
	// unwritten holds the events that are not recorded yet. sending is how many of them, from the front, belong to the
	// store request with the id requestID. That request is retried until it succeeds.
	unwritten []model.Event
	sending   int
	requestID string
}

// Run makes decisions as the leader of term until ctx ends. The inventory must already be loaded.
func (c *Controller) Run(ctx context.Context, term uint64) {
	r := &run{
		Controller: c, term: term, known: newDeployments(c.deps.Store, c.cfg.StoreTimeout),
		wake: make(chan struct{}, 1), loaded: make(chan struct{}), waiting: map[string]int{}, drained: map[string]drainReport{},
		begun: time.Now(), inherited: map[string]statusStart{},
	}
	defer c.figures.reset()
	unsubscribe := c.deps.Inventory.Subscribe(func(change inventory.Change) {
		if matters(change) {
			r.nudge()
		}
	})
	defer unsubscribe()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.follow(ctx) })
	select {
	case <-r.loaded:
		r.decideUntil(ctx)
	case <-ctx.Done():
	}
}

// matters reports whether a change to a cluster can affect a decision. The number of units changes
// constantly and has no effect.
func matters(change inventory.Change) bool {
	if change.Before == nil || change.After == nil {
		return true
	}
	// If the document of a draining cluster has changed, the drain may have been canceled and requested again.
	another := change.After.Spec.Draining && change.Before.Spec.ResourceVersion != change.After.Spec.ResourceVersion
	return another || summarize(*change.Before) != summarize(*change.After)
}

func (r *run) nudge() {
	wait.Wake(r.wake)
}

// retryPause is the delay before a failed read or write is retried.
const retryPause = time.Second

// follow keeps the table of deployments up to date.
func (r *run) follow(ctx context.Context) {
	var once sync.Once
	for {
		err := r.known.follow(ctx, func() { once.Do(func() { close(r.loaded) }) }, r.nudge)
		if ctx.Err() != nil {
			return
		}
		if _, ok := errors.AsType[*storage.CompactedError](err); !ok {
			r.deps.Logger.Warn("reading deployments failed, will retry", "err", err)
			wait.For(ctx, retryPause)
		}
	}
}

// decideUntil runs a round of decisions whenever something has changed or a deadline is due, until ctx ends.
func (r *run) decideUntil(ctx context.Context) {
	for {
		memory, err := r.restoreMemory(ctx)
		if err == nil {
			r.memory = memory
			break
		}
		if ctx.Err() != nil {
			return
		}
		r.deps.Logger.Warn("starting failover failed, will retry", "err", err)
		wait.For(ctx, retryPause)
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		next := r.decide(ctx)
		if len(r.unwritten) > 0 {
			if retry := time.Now().Add(retryPause); next.IsZero() || retry.Before(next) {
				next = retry
			}
		}
		timer.Stop()
		if !next.IsZero() {
			timer.Reset(max(time.Until(next), r.cfg.SettleDelay))
		}
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-r.wake:
			wait.For(ctx, r.cfg.SettleDelay)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// decide runs one round: gather facts, decide, record events, act. It returns the time by which the next round must
// run, or zero if the next round can wait for a change.
func (r *run) decide(ctx context.Context) time.Time {
	state, views := r.gatherState()
	state.RareProbes = r.deps.ProbesRarely != nil && r.deps.ProbesRarely()
	d := r.cfg.Decide(state, time.Now())
	// Record the events first, so that a user who sees a deployment move can find the reason.
	events := r.decisionEvents(ctx, state, d, views)
	ended, unclear := r.drainEvents(ctx, d, views)
	r.record(ctx, append(events, ended...)...)
	r.act(d)
	r.figures.show(d)
	r.memory, r.waiting, r.drains = d.Memory, d.Waiting, d.Drains
	if look := time.Now().Add(drainPollInterval); unclear && (d.NextRoundAt.IsZero() || look.Before(d.NextRoundAt)) {
		return look
	}
	return d.NextRoundAt
}

// gatherState collects the input of a decision from the inventory and the table of deployments. It also returns the
// clusters by name.
func (r *run) gatherState() (State, map[string]inventory.ClusterView) {
	clusters := r.deps.Inventory.Clusters()
	state := State{Clusters: make(map[string]Cluster, len(clusters)), WatchingSince: r.begun, Memory: r.memory}
	views := make(map[string]inventory.ClusterView, len(clusters))
	var troubled []string
	for _, view := range clusters {
		cluster := summarize(view)
		cluster.Since = r.since(view)
		state.Clusters[view.Spec.Name] = cluster
		views[view.Spec.Name] = view
		if cluster.Draining || cluster.Status == model.ClusterUnhealthy {
			troubled = append(troubled, view.Spec.Name)
		}
	}
	state.Deployments, state.PlacedCount = r.known.concerned(troubled)
	return state, views
}

// statusStart is when a cluster's recorded status began, both by the clock of the node that recorded it and by this
// node's clock.
type statusStart struct {
	status   string
	recorded time.Time
	local    time.Time
}

// since returns when a cluster's status began, on this process's monotonic clock. It uses the time
// at which this node saw the change, or else the recorded time. The recorded time may come from
// another node's wrong clock, but there is nothing better for a status that began before this node
// started.
func (r *run) since(view inventory.ClusterView) time.Time {
	name := view.Spec.Name
	switch {
	case view.Health.Since == nil:
		return time.Time{}
	case !view.StatusObservedAt.IsZero():
		delete(r.inherited, name)
		return view.StatusObservedAt
	}
	known, exists := r.inherited[name]
	if !exists || known.status != view.Health.Status || !known.recorded.Equal(*view.Health.Since) {
		age := max(0, r.deps.Now().Sub(*view.Health.Since))
		known = statusStart{status: view.Health.Status, recorded: *view.Health.Since, local: time.Now().Add(-age)}
		r.inherited[name] = known
	}
	return known.local
}

// summarize reduces a cluster to the fields that decisions use.
func summarize(view inventory.ClusterView) Cluster {
	cluster := Cluster{
		Status:      view.Health.Status,
		Suspect:     view.Health.Status == model.ClusterDegraded && view.Health.Reason == model.ReasonProbeFailed,
		HasAnswered: !view.Health.LastSeen.IsZero() && view.Health.Reason != model.ReasonAgentOutdated, // that site is not lost
		Cordoned:    view.Spec.Cordoned,
		Draining:    view.Spec.Draining,
		Site:        model.IsSiteURL(view.Spec.BaseURL),
	}
	if view.Health.Since != nil {
		cluster.Since = view.Health.Since.UTC()
	}
	return cluster
}

// act hands the decisions to the dispatcher.
func (r *run) act(d Decisions) {
	for _, place := range d.Withdraw {
		r.figures.withdrawn.Inc()
		r.deps.Mover.Readmit(place.Deployment, place.Cluster)
	}
	for _, e := range d.Evict {
		if _, asked := r.memory.Requested[e.Place]; !asked {
			r.count(e.Reason)
		}
		r.deps.Mover.Evict(e.Deployment, e.Cluster, e.Reason, e.Message)
	}
	for _, readmission := range d.Readmit {
		if _, asked := r.memory.Requested[readmission.Place]; !asked {
			r.figures.readmissions.Inc()
		}
		r.deps.Logger.Info("cluster may be used again", "deployment", readmission.Deployment,
			"cluster", readmission.Cluster, "message", readmission.Message)
		r.deps.Mover.Readmit(readmission.Deployment, readmission.Cluster)
	}
}

func (r *run) count(reason string) {
	if reason == model.AvoidDrain {
		r.figures.drains.Inc()
		return
	}
	r.figures.evictions.Inc()
}
