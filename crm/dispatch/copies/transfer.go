package copies

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Data grids copy their new objects at a fixed interval. Anything written to a data grid between
// its last copy and its shutdown is lost. So the dispatcher observes one copy, predicts the
// following ones, and times the shutdown to come right after one of them.

const (
	// copyPollInterval is the poll interval while waiting for an object to be copied. idlePollInterval is the poll
	// interval while waiting for a new object to appear.
	copyPollInterval, idlePollInterval = 25 * time.Millisecond, 500 * time.Millisecond
	// quietPeriods is how many copy periods to wait for a new object if nothing is being written. A class that is
	// written less often gives no timing, so it may lose the writes of the last seconds before the shutdown.
	quietPeriods = 2
)

// Transfer holds a data grid that is to be deleted, and the data grids that receive its objects.
type Transfer struct {
	From       crm.DataGrid
	To         []crm.DataGrid
	CopyPeriod time.Duration
}

// Close ends the connections to all data grids.
func (c *Transfer) Close() {
	c.From.Close()
	for _, grid := range c.To {
		grid.Close()
	}
}

// IsComplete reports whether the receiving data grids have all objects. Clients keep writing to all data grids, so it
// compares the objects, not their number. copied is when new objects arrived, if any did.
func (c *Transfer) IsComplete(ctx context.Context) (done bool, copied time.Time, err error) {
	shards, err := c.shards(ctx)
	if err != nil {
		return false, copied, err
	}
	for shard := range shards {
		held, first, missing, err := c.behind(ctx, shard)
		if err != nil {
			return false, copied, err
		}
		if first == "" {
			continue
		}
		came, err := c.arrival(ctx, shard, first, held[first])
		if err != nil {
			return false, copied, err
		}
		if !came.IsZero() {
			copied = came
			there, err := c.there(ctx, shard, "")
			if err != nil {
				return false, copied, err
			}
			_, missing = lag(held, there)
		}
		if missing {
			return false, copied, nil
		}
		// An object that is there in a different version does not count as missing, because its versions may differ
		// permanently if clients wrote it in several data grids.
	}
	return true, copied, nil
}

// IsFullyReplicated reports whether the receiving data grids have every object of From, in at least the same version.
// It returns false if a data grid cannot be read.
func (c *Transfer) IsFullyReplicated(ctx context.Context) bool {
	shards, err := c.shards(ctx)
	for shard, count := range shards {
		if count == 0 {
			continue
		}
		if len(c.To) == 0 {
			return false
		}
		if _, first, missing, err := c.behind(ctx, shard); err != nil || missing || first != "" {
			return false
		}
	}
	return err == nil && len(shards) > 0
}

// AwaitNextCopy waits until the receiving data grids get a new object. It returns the zero time if nothing
// was written.
func (c *Transfer) AwaitNextCopy(ctx context.Context) (copied time.Time, err error) {
	shards, err := c.shards(ctx)
	if err != nil {
		return copied, err
	}
	for began := time.Now(); time.Since(began) < quietPeriods*c.CopyPeriod; {
		for shard := range shards {
			held, first, _, err := c.behind(ctx, shard)
			if err != nil {
				return copied, err
			}
			if first == "" {
				continue
			}
			if copied, err = c.arrival(ctx, shard, first, held[first]); err != nil || !copied.IsZero() {
				return copied, err
			}
		}
		if !wait.For(ctx, idlePollInterval) {
			return copied, ctx.Err()
		}
	}
	return copied, nil
}

func (c *Transfer) shards(ctx context.Context) (map[kube.Shard]uint64, error) {
	shards, err := c.From.Shards(ctx)
	if err != nil {
		return nil, fmt.Errorf("look at the data grid that leaves: %w", err)
	}
	return shards, nil
}

// behind returns a shard's objects, and the first object that the receiving data grids lack or,
// failing that, have in an older version. missing reports whether they lack any.
func (c *Transfer) behind(ctx context.Context, shard kube.Shard) (held kube.Objects, first string, missing bool, err error) {
	held, err = c.From.Objects(ctx, shard, "", 0)
	if err != nil {
		return nil, "", false, fmt.Errorf("look at the data grid that leaves: %w", err)
	}
	there, err := c.there(ctx, shard, "")
	if err != nil {
		return nil, "", false, err
	}
	first, missing = lag(held, there)
	return held, first, missing, nil
}

// arrival waits until the receiving data grids have the given version of an object. It returns the
// zero time if the object did not arrive in time.
func (c *Transfer) arrival(ctx context.Context, shard kube.Shard, id string, version uint64) (came time.Time, err error) {
	for began := time.Now(); time.Since(began) < c.CopyPeriod+time.Second && wait.For(ctx, copyPollInterval); {
		there, err := c.there(ctx, shard, id)
		if err != nil {
			return time.Time{}, err
		}
		if got, has := there[id]; has && got >= version {
			return time.Now(), nil
		}
	}
	return time.Time{}, ctx.Err()
}

// there returns the objects of a shard that the receiving data grids have, combined.
func (c *Transfer) there(ctx context.Context, shard kube.Shard, prefix string) (kube.Objects, error) {
	all := kube.Objects{}
	for _, grid := range c.To {
		objects, err := grid.Objects(ctx, shard, prefix, 0)
		if err != nil {
			return nil, fmt.Errorf("look at the data grids that follow: %w", err)
		}
		for id, version := range objects {
			all[id] = max(all[id], version)
		}
	}
	return all, nil
}

// lag compares held, the objects of the data grid that is to be deleted, with there, those of the receiving data grids.
// It returns the lowest id that the receivers lack or, if they lack none, have in an older version. Data grids copy
// objects in that order. missing reports whether the receivers lack any object.
func lag(held, there kube.Objects) (first string, missing bool) {
	for id, version := range held {
		known, has := there[id]
		if has && (missing || known >= version) {
			continue
		}
		if !has && !missing {
			first, missing = "", true
		}
		if first == "" || id < first {
			first = id
		}
	}
	return first, missing
}
