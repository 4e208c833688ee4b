package relay

import (
	"errors"
	"fmt"
	"time"
)

// Config limits the resources that queries to CRMs may use.
type Config struct {
	// Timeout is how long one cluster may take to answer, all pages together.
	Timeout time.Duration
	// Parallel is how many clusters one query calls concurrently.
	Parallel int
	// PerCluster is the limit of concurrent queries per cluster.
	PerCluster int
	// MaxLists is the limit of concurrent queries to all clusters; further queries wait.
	MaxLists int
	// PageSize is the number of records per call. MaxRecords is the limit per cluster.
	PageSize   int
	MaxRecords int
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Timeout: 5 * time.Second, Parallel: 32, PerCluster: 4, MaxLists: 16,
		PageSize: 500, MaxRecords: 100_000,
	}
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs []error
	if c.Timeout <= 0 {
		errs = append(errs, fmt.Errorf("timeout is %s, must be positive", c.Timeout))
	}
	for _, bound := range []struct {
		name  string
		value int
	}{
		{"parallel", c.Parallel}, {"per_cluster", c.PerCluster}, {"max_lists", c.MaxLists},
		{"page_size", c.PageSize}, {"max_records", c.MaxRecords},
	} {
		if bound.value < 1 {
			errs = append(errs, fmt.Errorf("%s is %d, must be at least 1", bound.name, bound.value))
		}
	}
	return errors.Join(errs...)
}
