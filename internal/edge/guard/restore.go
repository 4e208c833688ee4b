package guard

import (
	"context"
	"path/filepath"
	"sync"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects/shardfiles"
	"github.com/oprc/oprc-pm/internal/wait"
)

// This file holds the code of the helper containers for a restore. A backup is restored into a separate, isolated data
// grid, and these containers run in its pod. They don't report errors, because the restore compares all objects at the
// end, and so notices any failure.

// ServeObjects serves the data grid's objects, as Run does for an ordinary data grid. Unlike Run, it neither syncs the
// write-ahead logs nor watches the volume. It only keeps the data grid's lists of table files durable, so that a
// restore survives a power cut.
func ServeObjects(ctx context.Context, cfg Config, addr string) {
	var protecting sync.WaitGroup
	defer protecting.Wait()
	protecting.Go(func() {
		for more := true; more; more = wait.For(ctx, syncInterval) {
			journals, _ := findJournals(cfg.Dir)
			_ = protectTableLists(cfg, journals)
		}
	})
	answer(ctx, cfg, addr, func() tunnel.GuardReport { return tunnel.GuardReport{} })
}

// ImportSpooledObjects runs before the data grid starts. A restore can't write some objects through the data grid's
// API, so it sets them aside in files on the volume (it spools them). This function adds those objects directly to the
// files of their shards.
func ImportSpooledObjects(ctx context.Context, cfg Config) {
	journals, _ := findJournals(cfg.Dir)
	_ = protectTableLists(cfg, journals) // the data grid will flush as it starts
	for _, journal := range journals {
		if err := shardfiles.Unspool(ctx, filepath.Dir(journal)); err != nil {
			cfg.Logger.Warn("cannot add the spooled objects to a shard", "err", err)
		}
	}
}
