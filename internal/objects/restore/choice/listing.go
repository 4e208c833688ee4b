// Package choice decides which backup a user means by an id, a name such as "latest", or a time. [Listing.Choose] is a
// pure function of the listed backups and a view of the state. [Choice.Resolve] then has the changes merged that belong
// to the choice.
//
// Exports use it as well as restores. It is apart from package restore, so that the API does not link the client of
// Kubernetes.
package choice

import (
	"slices"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Listing holds the backups of one deployment that a user may use, and what is needed to choose one of them.
type Listing struct {
	// Key is that of the deployment. Cluster is the one that the user has named, or "".
	Key, Cluster string
	// All holds the backups, newest first. Err is set if a destination could not be listed, so that All may be incomplete.
	All []backup.Backup
	Err error
	// Deployment is nil if the deployment does not exist, or if the user may not access it. Owner identifies its project
	// (see backup.OwnerOf), and is empty in those cases.
	Deployment *model.Deployment
	Owner      string
	// OfEarlierProject counts the cluster's backups that were made by a deleted project with the same name as the
	// deployment's project.
	OfEarlierProject int

	// revision is the stored revision N if the user asked for "before-N", the backup made before revision N was rolled
	// out. Otherwise it is nil.
	revision *model.Revision
	// restore describes the last restore of the deployment's objects in the cluster, or is the zero value. Until the next
	// backup is made, "latest" means the backup that was restored.
	restore model.RestoreSwitch
}

// ReadNameContext reads the state that is needed to resolve a backup's name: revision N for "before-N", and otherwise
// the cluster's last restore.
func (l *Listing) ReadNameContext(view storage.Reader, name string) error {
	if number := model.BackupBefore(name); number != 0 {
		revision, found, err := storage.DecodeRevision(view, l.Key, number)
		if found {
			l.revision = &revision
		}
		return err
	}
	cluster := l.Cluster
	if own := l.Own(); cluster == "" && len(own) > 0 {
		newest, _ := backup.NewestIgnoringPins(own) // latest reports if the caller must choose a cluster
		cluster = newest.Cluster
	}
	record, err := storage.ReadObjectRestore(view, l.Key, cluster)
	if record.Created.Equal(*l.Deployment.CreatedAt) && record.Owner == l.Owner {
		l.restore = record.LastSwitch()
	}
	return err
}

// OfCluster returns the backups that hold the objects of the chosen cluster.
func (l *Listing) OfCluster() []backup.Backup {
	return slices.DeleteFunc(slices.Clone(l.All), func(b backup.Backup) bool { return l.Cluster != "" && b.Cluster != "" && b.Cluster != l.Cluster })
}

// Own returns the chosen cluster's backups that belong to the deployment's current project.
func (l *Listing) Own() []backup.Backup {
	return slices.DeleteFunc(l.OfCluster(), func(b backup.Backup) bool { return l.Owner != "" && b.Owner != l.Owner })
}

// isRestoredLatest reports whether the cluster's objects were restored, and have not been backed up since. "latest"
// then means the backup that was restored.
func (l *Listing) isRestoredLatest() bool {
	for _, b := range l.Own() {
		if !b.Replaced {
			return backup.IsSupersededByRestore(l.restore, b.ID)
		}
	}
	return backup.IsSupersededByRestore(l.restore, "")
}

// Find returns the listed backup with an id.
func (l *Listing) Find(id string) (_ backup.Backup, isListed bool) {
	if at := slices.IndexFunc(l.All, func(b backup.Backup) bool { return b.ID == id }); at >= 0 {
		return l.All[at], true
	}
	return backup.Backup{}, false
}

// SufficesFor reports whether the listed backups are enough to choose one by name, so that the backups of other clusters
// need not be listed. That is also so for an id that may be that of a preview, until Choice.Resolve has found that it is not.
func (l *Listing) SufficesFor(name string) bool {
	if name == model.LatestBackup && l.isRestoredLatest() {
		_, isListed := l.Find(l.restore.Backup)
		return isListed
	}
	if model.IsBackupName(name) {
		return l.Owner != "" || len(l.All) > 0
	}
	_, isListed := l.Find(name)
	return isListed || l.mayBePreviewed(name)
}

// mayBePreviewed reports whether an id may be that of a merged backup that a dry run has described, and has not stored.
func (l *Listing) mayBePreviewed(id string) bool {
	at := backup.TimeOfMergedID(id)
	return l.Deployment != nil && slices.ContainsFunc(l.OfCluster(), func(b backup.Backup) bool { return b.CreatedAt.Before(at) })
}

// CollectsChanges reports whether the leader collects the deployment's changes between backups.
func (l *Listing) CollectsChanges() bool {
	return l.Deployment != nil && l.Deployment.EffectiveBackup().Collects()
}

// OpenLosses returns the backups of a cluster that hold objects which the site has lost and not got back, newest first.
// It considers only the backups of the deployment's project.
func (l *Listing) OpenLosses(cluster string) []backup.Backup {
	return slices.DeleteFunc(l.Own(), func(b backup.Backup) bool { return !b.IsOpenLoss() || b.Cluster != cluster })
}
