package node

import (
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/node/statebackup"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
)

// backupDestinations returns the configured places for backups.
func backupDestinations(cfg config.Backup) (all []backup.Destination, _ error) {
	if cfg.Directory != "" {
		all = append(all, backup.Destination{Destination: destination.NewDirectory(cfg.Directory), SettingName: "backup.directory", Directory: cfg.Directory})
	}
	if cfg.S3.Endpoint != "" {
		d, err := destination.NewS3(cfg.S3)
		if err != nil {
			return nil, fmt.Errorf("backup.s3: %w", err)
		}
		all = append(all, backup.Destination{Destination: d, SettingName: "backup.s3"})
	}
	backup.EnableProbes(all)
	return all, nil
}

// newBackups sets up the backups of this node's store. made is called after each backup.
func newBackups(cfg config.Config, to []backup.Destination, version, moduleURL string, b *backend, modules statebackup.ModuleStore, logger *slog.Logger, set *metrics.Set, made func(model.StoredBackup)) *statebackup.Manager {
	var destinations []destination.Destination
	for _, d := range to {
		destinations = append(destinations, d.Destination)
	}
	last := ""
	if cfg.Storage.Type != config.StorageMemory {
		last = filepath.Join(cfg.Cluster.DataDir, "last-backups.json")
	}
	return statebackup.New(statebackup.Config{
		Schedule:       backupSchedule(cfg),
		RestoreIfEmpty: cfg.Backup.RestoreIfEmpty, LastBackupsFile: last,
		Node: cfg.Cluster.NodeName, Release: version, Driver: string(cfg.Storage.Type), TempDir: b.tempDir, ModuleURL: moduleURL,
	}, statebackup.Deps{
		Store: b.store, Modules: modules, Destinations: destinations, Logger: logger.With("component", "backup"), Metrics: set, OnBackupStored: made,
	})
}

func backupSchedule(cfg config.Config) statebackup.Schedule {
	schedule := statebackup.Schedule{Interval: cfg.Backup.Interval.Duration(), Count: cfg.Backup.Retention.Count, Age: cfg.Backup.Retention.Age}
	if cfg.Backup.Interval == "" {
		schedule.Interval, schedule.IsDefault = statebackup.DefaultInterval, true
	}
	return schedule
}
