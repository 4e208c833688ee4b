package relay

import (
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
)

// Config limits the resources that queries to CRMs may use.
type Config struct {
	// Timeout is how long one cluster may take to answer, all pages together.
	Timeout time.Duration
	// Parallel is how many clusters one query calls concurrently.
	Parallel int
	// PerCluster is the limit of concurrent queries per cluster.
	PerCluster int
	// MaxLists limits how many queries that fan out to several clusters may run at once. Further queries wait.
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
	var errs crm.Problems
	errs.AddIf(c.Timeout <= 0, "timeout is %s, must be positive", c.Timeout)
	errs.AddIf(c.Parallel < 1, "parallel is %d, must be at least 1", c.Parallel)
	errs.AddIf(c.PerCluster < 1, "per_cluster is %d, must be at least 1", c.PerCluster)
	errs.AddIf(c.MaxLists < 1, "max_lists is %d, must be at least 1", c.MaxLists)
	errs.AddIf(c.PageSize < 1, "page_size is %d, must be at least 1", c.PageSize)
	errs.AddIf(c.MaxRecords < 1, "max_records is %d, must be at least 1", c.MaxRecords)
	return errors.Join(errs...)
}
