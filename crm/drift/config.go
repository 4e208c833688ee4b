package drift

import (
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
)

// OrphanPolicy says what to do about orphans, the units that a CRM holds but that have no record.
type OrphanPolicy string

const (
	// OrphanReport only reports orphans, and leaves them running.
	OrphanReport OrphanPolicy = "report"
	// OrphanAdopt reconciles the deployments of an orphan's class, so that a deployment that wants exactly this unit
	// takes it over. The orphans that no deployment takes over are reported.
	OrphanAdopt OrphanPolicy = "adopt"
	// OrphanRemove deletes orphans after OrphanGrace. Do not use it with CRMs that also serve another oprc-pm control
	// plane: its units look like orphans here.
	OrphanRemove OrphanPolicy = "remove"
)

// Config tunes drift detection.
type Config struct {
	// Interval is the time between checks of one cluster. The jitter is 20%.
	Interval time.Duration
	// ConfirmDelay is the time before a cluster with missing or unknown units is checked again. It
	// is also the longest wait after a cluster has recovered. It has the same jitter.
	ConfirmDelay time.Duration
	// CheckTimeout bounds one check of one cluster.
	CheckTimeout time.Duration
	// OrphanPolicy says what to do about orphans. OrphanGrace is how long an orphan must have been
	// seen before it is removed.
	OrphanPolicy OrphanPolicy
	OrphanGrace  time.Duration
	// PageSize is the number of records per request. MaxRecords is the limit per cluster; a longer
	// list is not used.
	PageSize   int
	MaxRecords int
	// StoreTimeout bounds one read or write of the store.
	StoreTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Interval:     30 * time.Second,
		ConfirmDelay: 5 * time.Second,
		CheckTimeout: 30 * time.Second,
		OrphanPolicy: OrphanReport,
		OrphanGrace:  time.Minute,
		PageSize:     500,
		MaxRecords:   100_000,
		StoreTimeout: 10 * time.Second,
	}
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs crm.Problems
	errs.AddIf(c.Interval <= 0, "drift interval must be positive")
	errs.AddIf(c.ConfirmDelay <= 0, "drift confirm delay must be positive")
	errs.AddIf(c.CheckTimeout <= 0, "drift look timeout must be positive")
	errs.AddIf(c.StoreTimeout <= 0, "drift store timeout must be positive")
	errs.AddIf(c.OrphanGrace < 0, "drift orphan grace must not be negative")
	errs.AddIf(c.PageSize <= 0 || c.MaxRecords < c.PageSize, "drift page size must be positive and at most max records")
	switch c.OrphanPolicy {
	case OrphanReport, OrphanAdopt, OrphanRemove:
	default:
		errs = append(errs, fmt.Errorf("drift orphan policy %q is not report, adopt or remove", string(c.OrphanPolicy)))
	}
	return errors.Join(errs...)
}
