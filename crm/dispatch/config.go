package dispatch

import (
	"errors"
	"runtime"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/rollout"
)

// Config tunes the reconcile loop.
type Config struct {
	// Workers is the number of deployments reconciled concurrently. Workers compute and write; they
	// never wait for a CRM. They mostly wait for commits, so there are far more workers than
	// processors.
	Workers int
	// Turns is the number of calls to clusters that have a turn at once, see package queue.
	Turns int
	// ResyncInterval is how often every deployment is reconciled, even if nothing changed. The
	// jitter is 10%.
	ResyncInterval time.Duration
	// ReplanInterval is how often a deployment is planned again if it needs more or different
	// clusters than are available. A change to a cluster triggers planning at once; the interval
	// covers other changes, such as the load or another deployment.
	ReplanInterval time.Duration
	// PollMin and PollMax bound the time between status calls for a unit in transition: it starts
	// at PollMin and doubles. A unit that takes long is polled like a settled one.
	PollMin, PollMax time.Duration
	// SettledPollInterval is the time between status calls for a unit that is down, or that runs in
	// a cluster that cannot be listed. The jitter is 20%.
	SettledPollInterval time.Duration
	// WatchedPollInterval replaces it for a running unit whose Kubernetes is watched.
	WatchedPollInterval time.Duration
	// InspectDelay is the time from a change of a unit, the gateway or the router to the inspection of the
	// units. With 0, nothing is inspected.
	InspectDelay time.Duration
	// BackoffMin and BackoffMax bound the time before a failed call is retried: it starts at
	// BackoffMin and doubles, with jitter. After ten consecutive failures it grows further, up to
	// BackoffLong.
	BackoffMin, BackoffMax, BackoffLong time.Duration
	// RefusedRetryInterval is the time before retrying a call that the CRM refused with a permanent
	// error. A refused change waits at most SettledPollInterval.
	RefusedRetryInterval time.Duration
	// UncertainPeriod is how long a CRM may keep processing a deploy call that we gave up on. A
	// deletion during this period is repeated when the period ends.
	UncertainPeriod time.Duration
	// CopyPeriod is how often data grids copy new objects to each other. With 0, nobody verifies that they do.
	CopyPeriod time.Duration
	// GridEnd is how long a deleted data grid may keep running in a cluster where we cannot see its
	// pods.
	GridEnd time.Duration
	// CalmPeriod is how long a previously unreachable cluster must answer before its deployments
	// report it as reachable.
	CalmPeriod time.Duration
	// CoalesceDelay is how long the first result of a deployment waits for more results, so that
	// one command records them all.
	CoalesceDelay time.Duration
	// SitesInterval is the least time between two writes of the status of a deployment that runs everywhere.
	SitesInterval time.Duration
	// StoreTimeout bounds one read or write of the store.
	StoreTimeout time.Duration
	// ProgressDeadline is the default for deployments that do not set it.
	ProgressDeadline time.Duration
	// CheckInterval is the time from one call of a rollout's check to the next. A method that has not
	// answered after CheckTimeout has failed.
	CheckInterval, CheckTimeout time.Duration
	// AssumeChecksPass is for rehearsals, whose clusters run no code.
	AssumeChecksPass bool
	// RollbackOnPartial is the default for deployments that do not set it.
	RollbackOnPartial bool
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Workers:              32,
		Turns:                6 * runtime.GOMAXPROCS(0),
		ResyncInterval:       5 * time.Minute,
		ReplanInterval:       time.Minute,
		PollMin:              50 * time.Millisecond,
		PollMax:              3 * time.Second,
		SettledPollInterval:  30 * time.Second,
		WatchedPollInterval:  6 * time.Hour,
		InspectDelay:         15 * time.Second,
		BackoffMin:           200 * time.Millisecond,
		BackoffMax:           30 * time.Second,
		BackoffLong:          5 * time.Minute,
		RefusedRetryInterval: 5 * time.Minute,
		UncertainPeriod:      10 * time.Second,
		CopyPeriod:           5 * time.Second,
		GridEnd:              35 * time.Second,
		CalmPeriod:           time.Minute,
		CoalesceDelay:        5 * time.Millisecond,
		SitesInterval:        time.Second,
		StoreTimeout:         10 * time.Second,
		ProgressDeadline:     10 * time.Minute,
		CheckInterval:        10 * time.Second,
		CheckTimeout:         10 * time.Second,
	}
}

func (c Config) rolloutDefaults() rollout.Defaults {
	return rollout.Defaults{Deadline: c.ProgressDeadline, RollbackOnPartial: c.RollbackOnPartial}
}

func (c Config) timing() *schedule.Timing {
	return &schedule.Timing{
		PollMin: c.PollMin, PollMax: c.PollMax, SettledPollInterval: c.SettledPollInterval, WatchedPollInterval: c.WatchedPollInterval,
		BackoffMin: c.BackoffMin, BackoffMax: c.BackoffMax, BackoffLong: c.BackoffLong, RefusedRetryInterval: c.RefusedRetryInterval,
		UncertainPeriod: c.UncertainPeriod, CopyPeriod: c.CopyPeriod, GridEnd: c.GridEnd, ProgressDeadline: c.ProgressDeadline,
	}
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs crm.Problems
	errs.AddIf(c.Workers <= 0, "dispatcher workers must be positive")
	errs.AddIf(c.Turns <= 0, "dispatcher turns must be positive")
	errs.AddIf(c.ResyncInterval <= 0, "dispatcher resync interval must be positive")
	errs.AddIf(c.ReplanInterval <= 0, "dispatcher replan interval must be positive")
	errs.AddIf(c.PollMin <= 0, "dispatcher poll min must be positive")
	errs.AddIf(c.SettledPollInterval <= 0, "dispatcher settled poll interval must be positive")
	errs.AddIf(c.WatchedPollInterval <= 0, "dispatcher watched poll interval must be positive")
	errs.AddIf(c.BackoffMin <= 0, "dispatcher backoff min must be positive")
	errs.AddIf(c.RefusedRetryInterval <= 0, "dispatcher refused retry interval must be positive")
	errs.AddIf(c.StoreTimeout <= 0, "dispatcher store timeout must be positive")
	errs.AddIf(c.ProgressDeadline <= 0, "dispatcher progress deadline must be positive")
	errs.AddIf(c.CheckInterval <= 0, "dispatcher check interval must be positive")
	errs.AddIf(c.CheckTimeout <= 0, "dispatcher check timeout must be positive")
	errs.AddIf(c.PollMax < c.PollMin, "dispatcher poll max must not be below poll min")
	errs.AddIf(c.BackoffMax < c.BackoffMin || c.BackoffLong < c.BackoffMax, "dispatcher backoffs must be ordered: min <= max <= long")
	errs.AddIf(c.CoalesceDelay < 0 || c.UncertainPeriod < 0 || c.CalmPeriod < 0 || c.CopyPeriod < 0 || c.GridEnd < 0, "dispatcher coalesce delay, copy period, grid end, calm period and uncertain period must not be negative")
	return errors.Join(errs...)
}
