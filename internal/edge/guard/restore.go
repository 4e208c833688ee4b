package guard

import (
	"context"
	"path/filepath"
	"sync"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects/shardfiles"
	"github.com/oprc/oprc-pm/internal/wait"
)

// This file holds the containers that run beside the isolated data grid into which a backup is restored. They don't
// report errors, because the restore compares all objects at the end, and so notices any failure.

// ServeObjects serves the objects as Run does, but neither syncs the journals nor watches the volume. It only calls
// protectTableLists, so that a restore survives a power cut.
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

// ImportSpooledObjects runs before the data grid starts. A restore spools the objects that it can't write through the
// data grid's API, and this function adds them directly to the files of their shards.
func ImportSpooledObjects(ctx context.Context, cfg Config) {
	journals, _ := findJournals(cfg.Dir)
	_ = protectTableLists(cfg, journals) // the data grid will flush as it starts
	for _, journal := range journals {
		if err := shardfiles.Unspool(ctx, filepath.Dir(journal)); err != nil {
			cfg.Logger.Warn("cannot add the spooled objects to a shard", "err", err)
		}
	}
}
