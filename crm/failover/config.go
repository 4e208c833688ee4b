package failover

import (
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
)

// Config tunes failover.
type Config struct {
	// Toleration is how long a cluster must be unhealthy before deployments leave it. It applies to deployments that
	// have enabled failover without setting a toleration of their own.
	Toleration time.Duration
	// MaxEvictionsPerMinute limits how many deployments are moved per minute, both away and back. A
	// tenth of all deployments may move at once, but never more than this limit.
	MaxEvictionsPerMinute int
	// RecoveryPeriod is how long a cluster must have been healthy before deployments that left it may come back.
	RecoveryPeriod time.Duration
	// BrakeHoldOff delays the release of the brake, which stops evictions while most clusters look lost. Evictions
	// resume once most clusters have looked alive for this long, with no further cluster returning.
	BrakeHoldOff time.Duration
	// MinLostTime is the minimum time that a cluster must be lost before deployments leave it, regardless of the
	// toleration. It is long enough to notice other clusters that were lost at the same moment. NewLeaderDelay is how
	// long a new leader must watch the clusters before it moves deployments based on the health that an earlier leader
	// recorded. Both are derived from the settings for health probes, see health.Config.
	MinLostTime, NewLeaderDelay time.Duration
	// SiteProbeLag is added to MinLostTime if there are sites, because sites are probed less often than other clusters.
	SiteProbeLag time.Duration
	// RetryInterval is the delay before a move is requested again if the dispatcher, which carries out moves, has not
	// made it, for example because no cluster was eligible.
	RetryInterval time.Duration
	// SettleDelay is how long changes are collected before a decision, so that clusters lost
	// together are seen together.
	SettleDelay time.Duration
	// StoreTimeout bounds one read or write of the store.
	StoreTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Toleration:            5 * time.Minute,
		MaxEvictionsPerMinute: 100,
		RecoveryPeriod:        30 * time.Second,
		BrakeHoldOff:          time.Minute,
		RetryInterval:         30 * time.Second,
		SettleDelay:           100 * time.Millisecond,
		StoreTimeout:          10 * time.Second,
	}
}

// Validate checks the settings, and returns all problems joined into one error.
func (c Config) Validate() error {
	var errs crm.Problems
	errs.AddIf(c.MaxEvictionsPerMinute <= 0, "failover max evictions per minute must be positive")
	errs.AddIf(c.Toleration < 0, "failover toleration must not be negative")
	errs.AddIf(c.RecoveryPeriod < 0, "failover recovery must not be negative")
	errs.AddIf(c.BrakeHoldOff < 0, "failover brake hold-off must not be negative")
	errs.AddIf(c.MinLostTime < 0, "failover confirmation must not be negative")
	errs.AddIf(c.NewLeaderDelay < 0, "failover second look must not be negative")
	errs.AddIf(c.SettleDelay < 0, "failover settle delay must not be negative")
	errs.AddIf(c.RetryInterval <= 0 || c.StoreTimeout <= 0, "failover retry interval and store timeout must be positive")
	return errors.Join(errs...)
}
