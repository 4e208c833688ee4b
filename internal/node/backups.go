package node

import (
	"fmt"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node/backups"
	"github.com/oprc/oprc-pm/model"
)

// newBackups sets up the backups of this node's store. made is called after each backup.
func newBackups(cfg config.Config, version, moduleURL string, b *backend, modules backups.ModuleStore, logger *slog.Logger, set *metrics.Set, made func(model.StoredBackup)) (*backups.Manager, error) {
	var destinations []backups.Destination
	if cfg.Backup.Directory != "" {
		destinations = append(destinations, backups.NewDirectory(cfg.Backup.Directory))
	}
	if cfg.Backup.S3.Endpoint != "" {
		d, err := backups.NewS3(cfg.Backup.S3)
		if err != nil {
			return nil, fmt.Errorf("backup.s3: %w", err)
		}
		destinations = append(destinations, d)
	}
	return backups.New(backups.Config{
		Schedule:       backupSchedule(cfg),
		RestoreIfEmpty: cfg.Backup.RestoreIfEmpty,
		Node:           cfg.Cluster.NodeName, Release: version, Driver: string(cfg.Storage.Type), TempDir: b.tempDir, ModuleURL: moduleURL,
	}, backups.Deps{
		Store: b.store, Modules: modules, Destinations: destinations, Logger: logger.With("component", "backup"), Metrics: set, Made: made,
	}), nil
}

func backupSchedule(cfg config.Config) backups.Schedule {
	return backups.Schedule{Interval: cfg.Backup.Interval, Count: cfg.Backup.Retention.Count, Age: cfg.Backup.Retention.Age}
}
