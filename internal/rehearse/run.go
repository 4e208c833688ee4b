package rehearse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/control"
	crmhealth "github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/rehearse/bubble"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// Config holds the settings and assumptions of a rehearsal, which tries out a change on a simulated fleet.
type Config struct {
	// Control holds the control plane's settings. The rehearsal uses the clusters in the initial State, plus those in
	// Control.LocalClusters that the State lacks.
	Control control.Config
	// UnitStartupTime is how long a unit takes from its acceptance until it runs.
	UnitStartupTime time.Duration
	// StepTimeout limits the simulated time of each step.
	StepTimeout time.Duration
	// OnProgress is called with the progress, a few times per step. It may be nil.
	OnProgress func(step string, passed time.Duration)
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{Control: control.DefaultConfig(), UnitStartupTime: 10 * time.Second, StepTimeout: 2 * time.Hour}
}

// Plan is what to rehearse. The steps run in order, each after the previous one has settled.
type Plan struct {
	// Apply holds the documents that the first step stores. If it is empty, that step is skipped.
	Apply Documents
	// Drain lists the clusters to drain next, all at once. Lose lists the clusters that then stop
	// responding, all at once.
	Drain, Lose []string
}

// term is the Raft term of the simulated leader. It is the term that the in-memory store (storage/memory) always has.
const term = 1

// Run rehearses a plan and returns the report. If ctx is done, it soon returns the context's error.
// If the store's rules reject a change, the error is a *model.Error.
func Run(ctx context.Context, state *State, cfg Config, p Plan) (report Report, err error) {
	if err := p.check(state, cfg.Control.LocalClusters); err != nil {
		return report, err
	}
	bubble.Run(state.at, func(inner context.Context) {
		inner, cancel := context.WithCancelCause(inner)
		defer cancel(nil)
		var r *rehearsal
		if r, err = begin(ctx, cancel, state, cfg); err != nil {
			return
		}
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel(nil)
		r.lead(inner, &wg)
		err = r.play(inner, p)
		report = r.report
	})
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return report, err
}

// check rejects a plan that drains or loses a cluster that is not in the state, in p.Apply or in the settings.
func (p Plan) check(state *State, local []model.Cluster) error {
	var problems []model.Problem
	for _, name := range slices.Concat(p.Drain, p.Lose) {
		added := slices.ContainsFunc(slices.Concat(p.Apply.Clusters, local), func(c model.Cluster) bool { return c.Name == name })
		if _, err := state.GetCluster(context.Background(), name); err != nil && !added {
			problems = append(problems, model.Problem{Path: "cluster " + name, Message: "does not exist"})
		}
	}
	return model.Invalid(problems)
}

// rehearsal holds the state of one call of Run.
type rehearsal struct {
	cfg   Config
	store *tap
	fleet *fleet
	// settled means that the initial state includes running units, and not only the desired state.
	settled bool
	report  Report
}

func begin(ctx context.Context, cancel context.CancelCauseFunc, state *State, cfg Config) (*rehearsal, error) {
	store, err := memory.Open(fsm.NewMachine(), state.tree.Copy(), state.index)
	if err != nil {
		return nil, err
	}
	r := &rehearsal{cfg: cfg, store: &tap{Store: store, outside: ctx, cancel: cancel}, fleet: newFleet(cfg.UnitStartupTime), settled: !state.desiredOnly}
	// Assume that all checks of a rollout pass, and turn off the inspection of the units in the clusters. Also make the
	// periodic resync rare: it only catches lost events, and a rehearsal loses none.
	r.cfg.Control.Dispatch.AssumeChecksPass, r.cfg.Control.Dispatch.InspectDelay = true, 0
	r.cfg.Control.Dispatch.ResyncInterval = max(r.cfg.Control.Dispatch.ResyncInterval, 10*cfg.StepTimeout)
	r.report.At, r.report.Steps = state.at.UTC(), []Step{}
	if !r.settled {
		r.fleet.toRunning.Store(0) // the duration of the warm-up does not matter
	}
	if err := r.introduce(ctx, state); err != nil {
		return nil, err
	}
	return r, r.populate()
}

// introduce registers the clusters that appear only in the settings. It also records each cluster that was never probed
// as healthy. Otherwise deployments that are not placed yet would all land in the few clusters that are probed first.
func (r *rehearsal) introduce(ctx context.Context, state *State) error {
	var added Documents
	for _, c := range r.cfg.Control.LocalClusters {
		if _, err := state.GetCluster(ctx, c.Name); model.CodeOf(err) == model.CodeNotFound {
			added.Clusters = append(added.Clusters, c)
		}
	}
	if err := added.apply(ctx, r.store); err != nil {
		return err
	}
	var unseen storage.RecordClusterHealth
	_, err := r.store.View(ctx, storage.ReadOptions{}, func(reader storage.Reader) error {
		return each(reader, storage.ClusterPrefix, model.ParseCluster, func(c model.Cluster) {
			if health, err := reader.Get(storage.ClusterHealthKey(c.Name)); err == nil && health == nil {
				unseen.Clusters = append(unseen.Clusters, storage.NamedHealth{Name: c.Name, Health: model.ClusterHealth{
					ClusterName: c.Name, Status: model.ClusterHealthy, LastSeen: state.at, Since: &state.at, Circuit: model.CircuitClosed,
				}})
			}
		})
	})
	if err == nil && len(unseen.Clusters) > 0 {
		_, err = r.store.Apply(ctx, storage.Request{Command: unseen})
	}
	return err
}

// populate creates the simulated clusters and their units from the state. It also sets Control.LocalClusters to the
// stored clusters that come from a node's configuration.
func (r *rehearsal) populate() error {
	health, classes := map[string]*model.ClusterHealth{}, map[string][2]string{}
	r.cfg.Control.LocalClusters, r.cfg.Control.ClustersWithoutProtocol = nil, nil
	_, err := r.store.View(context.Background(), storage.ReadOptions{}, func(tree storage.Reader) error {
		return errors.Join(
			each(tree, storage.ClusterHealthPrefix, model.ParseClusterHealth, func(h model.ClusterHealth) { health[h.ClusterName] = &h }),
			each(tree, storage.ClusterPrefix, model.ParseCluster, func(c model.Cluster) {
				known := health[c.Name]
				r.fleet.add(c.Name, known)
				if c.ManagedBy == model.ManagedByConfig && (known == nil || known.Reason != crmhealth.ReasonNotConfigured) {
					r.cfg.Control.LocalClusters = append(r.cfg.Control.LocalClusters, c)
				}
			}),
			each(tree, storage.DeploymentPrefix, model.ParseDeployment, func(d model.Deployment) {
				classes[d.Key] = [2]string{d.PackageName, d.ClassKey}
			}),
			each(tree, storage.UnitPrefix, model.ParseUnit, func(u model.UnitStatus) {
				if c := r.fleet.get(u.Cluster); c != nil {
					c.seed(u, classes[u.DeploymentKey][0], classes[u.DeploymentKey][1])
				}
			}),
		)
	})
	return err
}

// lead starts the leader's work, which stops when ctx is done.
func (r *rehearsal) lead(ctx context.Context, wg *sync.WaitGroup) {
	set, logger := metrics.NewSet(), slog.New(slog.DiscardHandler)
	clusters := inventory.New(r.store, logger, set)
	leader, err := control.New(r.cfg.Control, control.Deps{
		Store: r.store, Fleet: r.fleet, Inventory: clusters, Logger: logger, Metrics: set,
	})
	if err != nil {
		r.store.cancel(err)
		return
	}
	wg.Go(func() { _ = clusters.Run(ctx) }) // it returns only when ctx is done
	wg.Go(func() { leader.RunFleetSync(ctx) })
	wg.Go(func() { leader.Run(ctx, term) })
}

// play runs the steps of a plan.
func (r *rehearsal) play(ctx context.Context, p Plan) error {
	if err := r.warmUp(ctx); err != nil {
		return err
	}
	first, err := r.takeSnapshot()
	if err != nil {
		return err
	}
	last := first
	for _, s := range p.steps(r) {
		began := time.Now()
		r.store.forget()
		if err := s.do(ctx); err != nil {
			return err
		}
		finished, err := r.waitUntilSettled(ctx, s.name, began)
		if err != nil {
			return err
		}
		next, err := r.takeSnapshot()
		if err != nil {
			return err
		}
		told, ended := r.store.recorded()
		r.report.Steps = append(r.report.Steps, newStep(s, last, next, told, ended.Sub(began), finished))
		last = next
	}
	r.report.evaluate(first, last)
	return nil
}

// step is something that happens to the fleet.
type step struct {
	name string
	// lost lists the clusters that the step takes down.
	lost []string
	do   func(ctx context.Context) error
}

func (p Plan) steps(r *rehearsal) []step {
	var steps []step
	if len(p.Apply.Clusters)+len(p.Apply.Packages)+len(p.Apply.Deployments) > 0 {
		steps = append(steps, step{name: "apply", do: func(ctx context.Context) error { return p.Apply.apply(ctx, r.store) }})
	}
	if len(p.Drain) > 0 {
		steps = append(steps, step{name: "drain " + model.NameList(p.Drain), do: func(ctx context.Context) error { return r.drain(ctx, p.Drain) }})
	}
	if len(p.Lose) > 0 {
		steps = append(steps, step{name: "lose " + model.NameList(p.Lose), lost: p.Lose, do: func(context.Context) error {
			for _, name := range p.Lose {
				r.fleet.get(name).lose()
			}
			return nil
		}})
	}
	return steps
}

// drain drains clusters, as oprc-pm drain does.
func (r *rehearsal) drain(ctx context.Context, names []string) error {
	for _, name := range names {
		var put storage.PutCluster
		_, err := r.store.View(ctx, storage.ReadOptions{}, func(reader storage.Reader) error {
			c, err := stored(reader, storage.ClusterKey(name), model.ParseCluster)
			if err != nil {
				return err
			}
			c.Draining = true
			put, err = storage.NewPutCluster(c, storage.Update, 0)
			return err
		})
		if err == nil {
			_, err = r.store.Apply(ctx, storage.Request{Command: put})
		}
		if err != nil {
			return fmt.Errorf("drain cluster/%s: %w", name, err)
		}
	}
	return nil
}

// warmUp lets the leader probe all clusters, so that it knows as much as a long-running leader.
// Deployments that exist only as desired state are started first.
func (r *rehearsal) warmUp(ctx context.Context) error {
	if !r.settled {
		_, err := r.waitUntilSettled(ctx, "begin", time.Now())
		r.fleet.toRunning.Store(int64(r.cfg.UnitStartupTime))
		return err
	}
	wait.For(ctx, r.cfg.Control.Health.MaxDetectionTime()+r.cfg.Control.Health.Interval)
	return context.Cause(ctx)
}
