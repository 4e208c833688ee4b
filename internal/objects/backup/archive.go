package backup

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that this package uses.
type Store = storage.WatchingStore

// Archive creates, lists and reads the backups of objects. It is safe for concurrent use, also by several nodes. The
// zero value has no destination. If Destinations is not empty, all other exported fields are required.
type Archive struct {
	Destinations []Destination
	Store        Store
	// TempDir returns the directory that holds an export until it is uploaded.
	TempDir func() (string, error)
	// SpareBytes returns how many more bytes can be written to the disk of dir before the node's disk alarm is raised.
	SpareBytes func(dir string) (int64, error)
	Logger     *slog.Logger
	// HealthCheckInterval is the setting crm.health_check_interval. It is used only to derive how often the changed
	// objects that the leader collects between backups are written to a file.
	HealthCheckInterval time.Duration
	// PublicationsFor returns the names of a deployment's publications (files of objects that are delivered to its
	// sites) that a cluster should have, and the number of their objects. Package publications provides it. It may be
	// nil.
	PublicationsFor func(r storage.Reader, key, cluster string) (names []string, objects int, _ error)

	ids      idSource
	partials partials
	merges   changefeed.MergeCoordinator
}

// CheckConfigured returns an error if there is no destination.
func (a *Archive) CheckConfigured() error {
	if len(a.Destinations) == 0 {
		return model.Errorf(model.CodeFailedPrecondition, "no objects are backed up, because the nodes have no destination; an operator must set backup.s3 or backup.directory")
	}
	return nil
}

// List returns the backups of every deployment that has ever had the given key, newest first. If cluster is not empty,
// it reads only the folders that hold that cluster's objects. If a destination fails, it returns the backups at the
// other destinations together with the error.
func (a *Archive) List(ctx context.Context, key, cluster string) (all []Backup, failed error) {
	if !isFolderName(key) || cluster != "" && !isFolderName(cluster) {
		return nil, nil
	}
	known := map[string]int{}
	for _, d := range a.Destinations {
		found, err := d.scanCluster(ctx, key, cluster)
		if err != nil {
			failed = d.failure(err)
		}
		for _, b := range found {
			b.Files = []string{d.in(b.folder).String() + "/" + b.dataName()}
			if i, twice := known[b.folder+b.ID]; twice {
				first := &all[i]
				first.destinations, first.Files, first.Pinned = append(first.destinations, d), append(first.Files, b.Files...), first.Pinned || b.Pinned
				first.Damaged, first.marked = first.Damaged && b.Damaged, first.marked || b.marked
				first.marks = append(first.marks, b.marks...)
				first.readLoss()
				if first.awaitsReturn() { // that destination may have missed the return
					first.Before, first.returnedTo = b.Before, b.returnedTo
				}
			} else {
				known[b.folder+b.ID], all = len(all), append(all, b)
			}
		}
	}
	slices.SortFunc(all, func(a, b Backup) int { return oldestFirst(b, a) })
	return all, failed
}

// Find returns a backup that List has returned before, by its folder and its id.
func (a *Archive) Find(ctx context.Context, key, folder string, like model.ObjectBackup) (Backup, error) {
	all, err := a.List(ctx, key, like.Cluster)
	if at := slices.IndexFunc(all, func(b Backup) bool { return b.folder == folder && b.ID == like.ID }); at >= 0 {
		return all[at], nil
	}
	return Backup{}, cmp.Or(err, error(model.Errorf(model.CodeNotFound, "backup %s is gone, or the leader has other destinations than the node that listed it", like.ID)))
}

// Latest returns the newest backup, or an error if "latest" is ambiguous: the list spans several projects or clusters,
// or most objects have vanished since an earlier backup. list must not be empty, and must be in the order of List.
func Latest(list []Backup) (Backup, error) {
	newest, err := NewestIgnoringPins(list)
	if err != nil {
		return Backup{}, err
	}
	// A backup is pinned (protected from removal) when a later backup in its folder has far fewer objects. Treat
	// backups in other folders as pinned too: a class that moved from memory to a volume has left its old folder
	// behind, and no new backups there ever cause a pin.
	later := newest
	for _, b := range list[1:] {
		switch {
		case b.has(closedSuffix):
			later = b // a person or a recovery has decided about this loss, so only what vanished before it counts
		case (b.Pinned || b.folder != newest.folder) && later.mayLackMostOf(&b):
			return Backup{}, model.Errorf(model.CodeConflict, "most objects vanished after backup %s, which has %s. The latest backup, %s, has %d%s. Name one of them by its id",
				b.ID, model.Counted(b.Objects, "object"), newest.ID, newest.Objects, newest.publishedText()).Because(model.ReasonObjectBackupPinned)
		}
	}
	return newest, nil
}

// NewestIgnoringPins is like Latest, but does not fail if most objects have vanished since an earlier backup.
func NewestIgnoringPins(list []Backup) (Backup, error) {
	newest := list[0]
	for _, b := range list {
		switch {
		case b.Owner != newest.Owner:
			return Backup{}, model.Errorf(model.CodeConflict, "several projects have had a deployment with this name: name a backup by its id")
		case b.Cluster != newest.Cluster && b.Cluster != "" && newest.Cluster != "":
			return Backup{}, model.Errorf(model.CodeInvalid, "clusters %s and %s each have their own backups: choose one with --cluster (the query parameter cluster)",
				newest.Cluster, b.Cluster).Because(model.ReasonChooseCluster)
		}
	}
	return newest, nil
}

// FutureBackupWarning returns a warning if Latest ignores a backup in the list because it is dated in the future.
// Otherwise it returns "".
func FutureBackupWarning(list []Backup) string {
	if oldest := list[len(list)-1]; oldest.ahead && !list[0].ahead {
		return "backup " + oldest.ID + " is dated in the future, so it does not count as the latest"
	}
	return ""
}

// isFolderName reports whether name is a single path element that cannot lead to another folder. All valid names of
// deployments and clusters pass.
func isFolderName(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.Contains(name, "/")
}
