package node

import (
	"context"
	"net/http"
	"os"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/relay"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/objects/restore"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// newArchive sets up the backups of objects, at the destinations of the control plane's own backups.
func (s *Service) newArchive(destinations []backup.Destination) *backup.Archive {
	archive := &backup.Archive{
		Destinations: destinations, Store: s.backend.store, TempDir: s.backend.tempDir, Logger: s.logger.With("component", "backup"),
		SpareBytes:      func(dir string) (int64, error) { return cluster.SpareOn(dir, s.live.Load().Disk) },
		PublicationsFor: publications.WantedAt, HealthCheckInterval: s.Settings().CRM.HealthCheckInterval,
	}
	if archive.TempDir == nil {
		archive.TempDir = func() (string, error) { return os.TempDir(), nil }
	}
	return archive
}

// mergesAtLeader returns the way to the leader's backup.Merger, or nil if this node leads or knows no leader.
func (s *Service) mergesAtLeader() http.RoundTripper {
	status := s.backend.store.Status()
	if status.LeaderID == "" || status.LeaderID == status.NodeID {
		return nil
	}
	return s.hub.MergesAt(status.LeaderID)
}

// newSharing sets up the check that all nodes share the same backup destination. A deployment with a volume gets
// backups by default, but those may wait for this check. So once the check succeeds, wake is called with the key of
// each deployment that has a volume.
func (s *Service) newSharing(archive *backup.Archive, wake func(key string)) *backup.SharedDestinationCheck {
	return &backup.SharedDestinationCheck{
		Archive: archive,
		Nodes: func() (string, []string) {
			if s.backend.otherNodes == nil {
				return "", nil
			}
			return s.backend.store.Status().NodeID, s.backend.otherNodes()
		},
		OnShared: func(ctx context.Context) {
			_, err := s.backend.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
				return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(key, document []byte) (bool, error) {
					if storage.HasVolumeClaim(document) {
						wake(string(key[len(storage.DeploymentPrefix):]))
					}
					return true, nil
				})
			})
			if err != nil {
				archive.Logger.Warn("cannot read the deployments, so their default backups begin with their next change", "err", err)
			}
		},
	}
}

// newScheduler creates the scheduler for backups of objects. The scheduler reads the objects from the data grids, and
// asks the orchestrator to reconcile a deployment when its backup status changes.
func (s *Service) newScheduler(archive *backup.Archive, inv *inventory.Inventory, orchestrator *control.Control, set *metrics.Set) *backup.Scheduler {
	return backup.NewScheduler(backup.Deps{
		Archive: archive, Export: s.grids.ExportScheduled, OnReportChanged: orchestrator.QueueReconcile, Metrics: set,
		ReadChanges: s.grids.ReadChanges, WriteMarker: orchestrator.Monitor().WriteMarker, SiteClocks: orchestrator.Monitor().SiteClocks,
		IsOffline: offlineIn(inv), OnBackupStored: s.noteObjectBackup,
	})
}

// newRestorer creates the component that restores objects from backups, and connects it to the clusters, their data
// grids and the orchestrator.
func (s *Service) newRestorer(archive *backup.Archive, inv *inventory.Inventory, orchestrator *control.Control, clusters *relay.Relay) *restore.Restorer {
	return &restore.Restorer{
		Archive: archive, Clusters: clusters, IsOffline: offlineIn(inv), Grids: s.grids, OnChange: orchestrator.QueueReconcile, OnBackup: s.noteObjectBackup,
	}
}

func offlineIn(inv *inventory.Inventory) func(cluster string) bool {
	return func(name string) bool {
		view, exists := inv.Cluster(name)
		return !exists || !plan.Reachable(view.Health) || view.Health.IsSilent()
	}
}

// noteObjectBackup writes an audit record for a backup of objects that the leader has made automatically.
func (s *Service) noteObjectBackup(key string, b model.ObjectBackup) {
	if s.audit != nil {
		s.audit.Append(audit.Record{Event: audit.Backup, Principal: "node", Name: key + "/" + b.ID, Objects: &b.Objects})
	}
}
