package publications

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// An import that overwrites objects may replace values that came from a publication (a named file of objects that the
// leader delivers to sites). The publications must then be delivered again. The import therefore first stores a lease
// on its site in the replicated state, and no delivery begins until the lease has ended. The lease's end time is also
// part of the id under which a volume records a delivered version (see site.markID). So a new lease makes all earlier
// deliveries to the site invalid at once, including one that still runs.

// leaseTime is how long a lease lasts, and renewEvery is how often it is renewed. They leave ten seconds for a late
// renewal or for clock skew.
const leaseTime, renewEvery = 20 * time.Second, 5 * time.Second

// WithImportLease runs one batch of an overwriting import, while it holds a lease on each of the given clusters.
func WithImportLease(ctx context.Context, store backup.Store, key string, clusters []string, batch func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer stop(nil)
	renew := func() error { return lease(ctx, store, key, clusters) }
	if err := renew(); err != nil {
		return err
	}
	renewing.Go(func() {
		for wait.For(ctx, renewEvery) {
			if err := renew(); err != nil {
				stop(err)
			}
		}
	})
	return cmp.Or(batch(ctx), renew()) // the first publication may have come meanwhile
}

// lease takes or renews the import leases on the given clusters. It writes nothing if the deployment has no
// publication, or if the leases were renewed recently.
func lease(ctx context.Context, store backup.Store, key string, clusters []string) error {
	for {
		record, err := readRecord(ctx, store, key)
		if err != nil || len(record.All) == 0 {
			return err
		}
		if record.Imports == nil {
			record.Imports = map[string]int64{}
		}
		end, isDue := time.Now().Add(leaseTime), false
		for _, cluster := range clusters {
			if record.Imports[cluster] <= end.Add(-renewEvery).UnixMilli() {
				record.Imports[cluster], isDue = end.UnixMilli(), true
			}
		}
		if !isDue {
			return nil
		}
		command, err := record.Put(key)
		if err == nil {
			_, err = store.Apply(ctx, storage.Request{Command: command})
		}
		if model.CodeOf(err) != model.CodeConflict || !wait.For(ctx, 10*time.Millisecond) {
			return err
		}
	}
}

func readRecord(ctx context.Context, store backup.Store, key string) (record storage.Publications, _ error) {
	return storage.Query(ctx, store, storage.ReadOptions{}, func(r storage.Reader) (storage.Publications, error) { return storage.ReadPublications(r, key) })
}
