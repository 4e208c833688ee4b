package guard

import (
	"context"
	"path/filepath"
	"sync"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects/shardfiles"
	"github.com/oprc/oprc-pm/internal/wait"
)

// This file has the containers beside the isolated data grid of a restore. The restore compares all objects in the end,
// and so notices their errors.

// ServeObjects is Run without the watch. It only protects the lists of tables, so that a restore outlasts a power cut.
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

// Unspool runs before the data grid starts. It adds the objects that no call could write to the files of their shards.
func Unspool(ctx context.Context, cfg Config) {
	journals, _ := findJournals(cfg.Dir)
	_ = protectTableLists(cfg, journals) // the data grid will flush as it starts
	for _, journal := range journals {
		if err := shardfiles.Unspool(ctx, filepath.Dir(journal)); err != nil {
			cfg.Logger.Warn("cannot add the spooled objects to a shard", "err", err)
		}
	}
}
