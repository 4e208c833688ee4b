package runtimes

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store holds the runtime states.
type Store = storage.ViewApplier

// Inventory provides the recorded clusters and units.
type Inventory interface {
	Clusters() []inventory.ClusterView
	UnitsOn(cluster string) []inventory.UnitRef
	// ClassOf returns the key of a deployment's class, or "" if the deployment does not exist.
	ClassOf(deployment string) string
}

// Config tunes a Reporter.
type Config struct {
	// Interval is the time between rounds. The jitter is 20%.
	Interval time.Duration
	// MetricsInterval is the minimum time between two writes of a unit's state if only its metrics changed.
	// MinMetricChange is the fraction by which a metric must differ to be written.
	MetricsInterval time.Duration
	MinMetricChange float64
	// UnknownAfter is how long a cluster must have been unreachable before the health of its units is reported as
	// unknown.
	UnknownAfter time.Duration
	// BatchSize is how many states are written at once.
	BatchSize int
	// StoreTimeout bounds one read or write of the store.
	StoreTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Interval: 10 * time.Second, MetricsInterval: 5 * time.Minute, MinMetricChange: 0.1, UnknownAfter: 5 * time.Minute,
		BatchSize: 200, StoreTimeout: 10 * time.Second,
	}
}

// Validate returns an error when a Reporter cannot work with c.
func (c Config) Validate() error {
	if c.Interval <= 0 || c.BatchSize <= 0 || c.StoreTimeout <= 0 || c.MinMetricChange < 0 {
		return errors.New("runtime states: interval, batch and store timeout must be positive, and the share not negative")
	}
	return nil
}

// Deps holds a Reporter's dependencies; all but Now are required.
type Deps struct {
	Store     Store
	Inventory Inventory
	Logger    *slog.Logger
	Metrics   *metrics.Set
	// Now is the clock for recorded times; nil means time.Now.
	Now func() time.Time
}

// Reporter writes runtime states while its node is the leader.
type Reporter struct {
	cfg     Config
	deps    Deps
	written *metrics.Counter

	// mu guards heard.
	mu sync.Mutex
	// heard holds the CRMs' latest reports, by cluster and then by unit id. A report is stored under both the CRM's id
	// and the control plane's id of its unit.
	heard map[string]map[string]report
}

// New creates a Reporter. It does no I/O.
func New(cfg Config, deps Deps) (*Reporter, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	return &Reporter{
		cfg: cfg, deps: deps, heard: map[string]map[string]report{},
		written: deps.Metrics.GetOrCreateCounter("oprc_runtime_states_written_total"),
	}, nil
}

// ObserveRecords receives the full list of records from a cluster's CRM. It does not block.
func (r *Reporter) ObserveRecords(cluster string, records []model.DeploymentRecord) {
	told := make(map[string]report, len(records))
	for _, record := range records {
		is := reportOf(record)
		for _, id := range []string{record.ID, record.DeploymentUnitID} {
			if id != "" {
				told[id] = is
			}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard[cluster] = told
}

func (r *Reporter) reports(cluster string) map[string]report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heard[cluster]
}

// Run writes states as the leader of term until ctx ends. The inventory must already be loaded.
func (r *Reporter) Run(ctx context.Context, term uint64) {
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.heard = map[string]map[string]report{}
	}()
	round := &rounds{Reporter: r, term: term}
	failing := false
	for wait.For(ctx, wait.Jitter(r.cfg.Interval, 0.2)) {
		err := round.once(ctx)
		if err != nil && ctx.Err() == nil && !failing {
			r.deps.Logger.Warn("runtime states were not written", "err", err)
		}
		failing = err != nil
	}
}
