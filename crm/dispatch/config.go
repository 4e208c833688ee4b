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
	// CallSlots is the number of slots that calls to all clusters share. A call needs a slot to start, and frees it
	// after a short time; see queue.CallLimiter.
	CallSlots int
	// ResyncInterval is how often every deployment is reconciled, even if nothing changed. The
	// jitter is 10%.
	ResyncInterval time.Duration
	// ReplanInterval is how often a deployment is planned again if it needs more or different
	// clusters than are available. A change to a cluster triggers planning at once; the interval
	// covers other changes, such as the load or another deployment.
	ReplanInterval time.Duration
	// PollMin and PollMax bound the time between status calls for a unit in transition: it starts at PollMin and
	// doubles. If the transition takes long, the time grows further, up to SettledPollInterval.
	PollMin, PollMax time.Duration
	// SettledPollInterval is the time between status calls for a unit that is down, or that runs in
	// a cluster that cannot be listed. The jitter is 20%.
	SettledPollInterval time.Duration
	// WatchedPollInterval is the time between status calls for a running unit whose pods are covered by a Kubernetes
	// watch.
	WatchedPollInterval time.Duration
	// InspectDelay is the time from a change to a unit, or to a cluster's gateway or router, until the cluster's units
	// are inspected (see package inspection). 0 disables inspections.
	InspectDelay time.Duration
	// BackoffMin and BackoffMax bound the time before a failed call is retried: it starts at
	// BackoffMin and doubles, with jitter. After ten consecutive failures it grows further, up to
	// BackoffLong.
	BackoffMin, BackoffMax, BackoffLong time.Duration
	// RefusedRetryInterval is the time before retrying a call that the CRM refused with a permanent
	// error. A refused change waits at most SettledPollInterval.
	RefusedRetryInterval time.Duration
	// LateDeployPeriod is how long a CRM may keep processing a deploy call that we gave up on. Such a call could
	// recreate a deleted unit, so a deletion during this period is repeated when the period ends.
	LateDeployPeriod time.Duration
	// CopyPeriod is how often data grids copy new objects to each other. If it is 0, the dispatcher does not verify
	// that they copy objects.
	CopyPeriod time.Duration
	// GridShutdownTime is how long a deleted data grid may keep running in a cluster where we cannot see its
	// pods.
	GridShutdownTime time.Duration
	// StablePeriod is how long a previously unreachable cluster must keep answering before the status of its
	// deployments shows it as reachable.
	StablePeriod time.Duration
	// CoalesceDelay is how long the result of a call waits for further results of the same deployment, so that one Raft
	// command records them all.
	CoalesceDelay time.Duration
	// MinStatusWriteInterval is the minimum time between two writes of the status of a deployment that runs at all
	// sites.
	MinStatusWriteInterval time.Duration
	// StoreTimeout bounds one read or write of the store.
	StoreTimeout time.Duration
	// ProgressDeadline is how long a rollout may make no progress before it fails. It applies to deployments that do
	// not set their own deadline.
	ProgressDeadline time.Duration
	// CheckInterval is the time from one call of a rollout's check to the next. A method that has not
	// answered after CheckTimeout has failed.
	CheckInterval, CheckTimeout time.Duration
	// AssumeChecksPass makes every check of a rollout succeed without a call. It is for oprc-pm rehearse, whose
	// simulated clusters run no code.
	AssumeChecksPass bool
	// RollbackOnPartial says whether a rollout that fails in some clusters is rolled back. It applies to deployments
	// that do not decide this themselves.
	RollbackOnPartial bool
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Workers:                32,
		CallSlots:              6 * runtime.GOMAXPROCS(0),
		ResyncInterval:         5 * time.Minute,
		ReplanInterval:         time.Minute,
		PollMin:                50 * time.Millisecond,
		PollMax:                3 * time.Second,
		SettledPollInterval:    30 * time.Second,
		WatchedPollInterval:    6 * time.Hour,
		InspectDelay:           15 * time.Second,
		BackoffMin:             200 * time.Millisecond,
		BackoffMax:             30 * time.Second,
		BackoffLong:            5 * time.Minute,
		RefusedRetryInterval:   5 * time.Minute,
		LateDeployPeriod:       10 * time.Second,
		CopyPeriod:             5 * time.Second,
		GridShutdownTime:       35 * time.Second,
		StablePeriod:           time.Minute,
		CoalesceDelay:          5 * time.Millisecond,
		MinStatusWriteInterval: time.Second,
		StoreTimeout:           10 * time.Second,
		ProgressDeadline:       10 * time.Minute,
		CheckInterval:          10 * time.Second,
		CheckTimeout:           10 * time.Second,
	}
}

func (c Config) rolloutDefaults() rollout.Defaults {
	return rollout.Defaults{Deadline: c.ProgressDeadline, RollbackOnPartial: c.RollbackOnPartial}
}

func (c Config) timing() *schedule.Timing {
	return &schedule.Timing{
		PollMin: c.PollMin, PollMax: c.PollMax, SettledPollInterval: c.SettledPollInterval, WatchedPollInterval: c.WatchedPollInterval,
		BackoffMin: c.BackoffMin, BackoffMax: c.BackoffMax, BackoffLong: c.BackoffLong, RefusedRetryInterval: c.RefusedRetryInterval,
		LateDeployPeriod: c.LateDeployPeriod, CopyPeriod: c.CopyPeriod, GridShutdownTime: c.GridShutdownTime, ProgressDeadline: c.ProgressDeadline,
	}
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs crm.Problems
	errs.AddIf(c.Workers <= 0, "dispatcher workers must be positive")
	errs.AddIf(c.CallSlots <= 0, "dispatcher turns must be positive")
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
	errs.AddIf(c.CoalesceDelay < 0 || c.LateDeployPeriod < 0 || c.StablePeriod < 0 || c.CopyPeriod < 0 || c.GridShutdownTime < 0, "dispatcher coalesce delay, copy period, grid end, calm period and uncertain period must not be negative")
	return errors.Join(errs...)
}
