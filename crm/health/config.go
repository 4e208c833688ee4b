package health

import (
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
)

// Config tunes probing and the circuit breakers.
type Config struct {
	// Interval is the time between health probes of one cluster. The jitter is 10%.
	Interval time.Duration
	// Timeout limits one probe, including the client's retries.
	Timeout time.Duration
	// RetryAfter is the time from the start of a failed or still unanswered probe to its retry. A
	// failed probe is retried after Interval at the latest.
	RetryAfter time.Duration
	// SlowAfter makes a cluster Degraded if two consecutive probes were answered but took longer
	// than this; 0 means never.
	SlowAfter time.Duration
	// FailureThreshold is the number of failures in a row that makes a cluster
	// Unhealthy and opens its circuit.
	FailureThreshold int
	// OpenTimeout is how long a circuit stays open before the next probe. The wait doubles up to RetryTimeout while
	// probes fail. If RetryTimeout is smaller than OpenTimeout, the wait does not grow.
	OpenTimeout  time.Duration
	RetryTimeout time.Duration
	// MaxOpenInterval limits the time between probes of an open circuit, so that a recovery is noticed. It overrides
	// OpenTimeout and RetryTimeout.
	MaxOpenInterval time.Duration
	// Workers is the number of probes in flight at once. Half of them are reserved for clusters
	// that answered their last probe.
	Workers int
	// RecordDelay is how long changes of health are collected after the first one, so that one write to the store
	// records them all.
	RecordDelay time.Duration
	// StoreTimeout bounds one attempt to write to the store.
	StoreTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Interval:         3 * time.Second,
		Timeout:          5 * time.Second,
		RetryAfter:       time.Second,
		SlowAfter:        3 * time.Second,
		FailureThreshold: 5,
		OpenTimeout:      60 * time.Second,
		RetryTimeout:     300 * time.Second,
		MaxOpenInterval:  10 * time.Second,
		Workers:          256,
		RecordDelay:      100 * time.Millisecond,
		StoreTimeout:     10 * time.Second,
	}
}

// SiteInterval is the time between probes of a site that answers. It is longer than Interval, because a site's uplink
// may be metered.
func (c Config) SiteInterval() time.Duration { return 5 * c.Interval }

// SiteGracePeriod is how long a site that does not answer stays Degraded before it becomes Unhealthy, counted from its
// first failed probe. It gives the site's agent time to reconnect: an agent needs up to 30 s to notice that the control
// plane node that it is connected to has stopped answering.
func (c Config) SiteGracePeriod() time.Duration { return min(15*c.Interval, 45*time.Second) }

// SiteProbeLag is how much longer it can take to notice that a site has stopped answering than for another cluster,
// because sites are probed less often.
func (c Config) SiteProbeLag() time.Duration { return (c.SiteInterval() - c.Interval) * 11 / 10 }

// retryAfter returns the delay before a failed probe is retried.
func (c Config) retryAfter() time.Duration { return min(c.RetryAfter, c.Interval) }

// MaxDetectionTime returns the longest time until two consecutive probes of a cluster have finished, counted from when
// this node becomes the leader or from when the cluster stops answering. It is the sum of the jittered interval before
// the first probe, the delay before the retry, the retry's timeout, a margin, and the time to record the result.
func (c Config) MaxDetectionTime() time.Duration {
	retry := c.retryAfter()
	first := c.Interval + c.Interval/10
	second := max(retry+retry/10, min(c.Timeout, c.RetryAfter)+c.Interval/10)
	return first + second + max(c.Timeout, 2*c.RetryAfter) + c.Timeout/10 + c.RecordDelay
}

// MaxDetectionSkew applies when several clusters fail at the same moment. It returns the longest time from when the
// first is marked Unhealthy until all others are at least marked Degraded. That is MaxDetectionTime minus the shortest
// time in which the first cluster can reach FailureThreshold, given that a refused connection counts as two failures.
func (c Config) MaxDetectionSkew() time.Duration {
	retries := max((c.FailureThreshold+1)/2, min(confirmations, c.FailureThreshold)) - 1
	return max(c.MaxDetectionTime()-time.Duration(retries)*9*c.retryAfter()/10, c.Timeout)
}

// Validate checks the settings, and returns all problems joined into one error.
func (c Config) Validate() error {
	var errs crm.Problems
	errs.AddIf(c.Interval <= 0, "health interval must be positive")
	errs.AddIf(c.Timeout <= 0, "health timeout must be positive")
	errs.AddIf(c.RetryAfter <= 0, "health retry after must be positive")
	errs.AddIf(c.OpenTimeout <= 0, "health open timeout must be positive")
	errs.AddIf(c.RetryTimeout <= 0, "health retry timeout must be positive")
	errs.AddIf(c.MaxOpenInterval <= 0, "health max open interval must be positive")
	errs.AddIf(c.StoreTimeout <= 0, "health store timeout must be positive")
	errs.AddIf(c.SlowAfter < 0 || c.RecordDelay < 0, "health slow after and record delay must not be negative")
	errs.AddIf(c.FailureThreshold <= 0, "health failure threshold must be positive")
	errs.AddIf(c.Workers <= 0, "health workers must be positive")
	return errors.Join(errs...)
}
