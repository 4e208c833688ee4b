package backup

import (
	"bytes"
	"cmp"
	"context"
	"path"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Subject is a deployment whose objects are to be backed up.
type Subject struct {
	model.Deployment
	Units []model.UnitStatus
	// Owner identifies the deployment's project; see OwnerOf.
	Owner string

	// Only the leader uses the remaining fields. keepsAll means that creating a backup does not prune old backups.
	keepsAll bool
	// history holds the deployment's revisions, and rejected lists the numbers of the rejected ones.
	history  rollout.History
	rejected []uint64
	// restored holds the last restore of each cluster, if the cluster is already serving the restored objects.
	restored map[string]model.RestoreSwitch
}

// OwnerOf returns a string that identifies a project by its name and creation time, or "" if the project does not
// exist. The creation time keeps a new project that reuses a name from getting the backups of the earlier project. r
// must be able to read all projects.
func OwnerOf(r storage.Reader, project string) (string, error) {
	if project == "" || project == model.DefaultProject {
		return model.DefaultProject, nil // it can't be deleted
	}
	p, exists, err := storage.ReadProject(r, project)
	if !exists {
		return "", err
	}
	return project + "@" + p.CreatedAt.UTC().Format("20060102T150405.000000Z"), nil
}

// keepingAll returns a copy of s for which creating a backup does not prune old backups.
func (s *Subject) keepingAll() *Subject {
	keeping := *s
	keeping.keepsAll = true
	return &keeping
}

// unitIn returns the unit that serves in a cluster, or the zero value.
func (s *Subject) unitIn(cluster string) model.UnitStatus {
	return grids.ServingUnits(grids.UnitsToBackUp(s.Units, cluster))[cluster]
}

// subject is readSubject on this node's copy of the state.
func (a *Archive) subject(ctx context.Context, key string) (s Subject, err error) {
	return storage.Query(ctx, a.Store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (Subject, error) { return readSubject(r, key) })
}

// readSubject reads a deployment with its units, revisions and restores. The result's Key is empty if the deployment
// does not exist.
func readSubject(r storage.Reader, key string) (s Subject, _ error) {
	document, err := r.Get(storage.DeploymentKey(key))
	if document == nil || err != nil {
		return s, err
	}
	if s.Deployment, err = model.ParseDeployment(bytes.Clone(document)); err != nil {
		return s, err
	}
	if s.Units, err = storage.DecodeUnits(r, key); err != nil {
		return s, err
	}
	if s.history, err = storage.DecodeRevisions(r, key); err != nil {
		return s, err
	}
	for i := range s.history {
		if number := s.history[i].Revision; s.history.Rejects(number) {
			s.rejected = append(s.rejected, number)
		}
	}
	if s.restored, err = s.readRestored(r); err != nil {
		return s, err
	}
	s.Owner, err = OwnerOf(r, s.Project)
	return s, err
}

// readRestored returns the last restore of each cluster. It leaves out a cluster whose restore is still transferring
// objects over the cluster's network link, or whose data grid has not started again yet.
func (s *Subject) readRestored(r storage.Reader) (map[string]model.RestoreSwitch, error) {
	records, err := storage.ObjectRestores(r, s.Key, true)
	restored := map[string]model.RestoreSwitch{}
	for _, record := range records {
		if record.Created.Equal(*s.CreatedAt) && !record.HoldsReleases() {
			restored[record.Cluster] = record.LastSwitch()
		}
	}
	for _, u := range s.Units {
		if u.Served && u.Phase != model.UnitRunning {
			delete(restored, u.Cluster)
		}
	}
	return restored, err
}

// incarnationOf returns a string, derived from the creation time, that distinguishes deployments that have had the same
// key.
func incarnationOf(d *model.Deployment) string { return strconv.FormatInt(d.CreatedAt.UnixMicro(), 36) }

// folder returns the deployment's backup folder, which has a subfolder for each of Clusters. A restore of the control
// plane can bring back a deployment without its project. Owner is then empty, and only admins can reach the backups.
func (s *Subject) folder() string { return path.Join(s.Key, cmp.Or(s.Owner, s.Project)) }

func (s *Subject) folderOf(cluster string) string {
	return path.Join(s.folder(), cmp.Or(cluster, sharedFolder))
}

// Clusters returns the sorted clusters that need a backup of their own. If the clusters share their objects, it
// returns one empty name. It returns none until a data grid has run.
func (s *Subject) Clusters() []string {
	shardType := s.ShardType
	if s.ODGM != nil && s.ODGM.ShardType != nil {
		shardType = *s.ODGM.ShardType
	}
	var clusters []string
	for _, u := range s.Units {
		switch {
		case u.Phase == model.UnitDeleting:
		case u.Phase != model.UnitRunning && !u.Served && (u.Volume == nil || u.Revision < 2 || u.Untried):
			// This unit has no objects yet, and does not take over an existing volume either.
		case s.SiteSelection == "" && u.Volume == nil && (u.Copies || shardType == model.ShardTypeRaft) && s.Replicated().Status != model.ConditionFalse:
			return []string{""}
		default:
			clusters = append(clusters, u.Cluster)
		}
	}
	slices.Sort(clusters)
	return slices.Compact(clusters)
}

// scheduledClusters returns the subset of Clusters that the leader backs up on schedule. If the deployment configures
// no backups and only gets the default ones, clusters without a guard (a sidecar that reads the data grid's files) are
// left out, because reading through the data grid's API can stall the class.
func (s *Subject) scheduledClusters() []string {
	if !s.IsBackedUpByDefault() {
		return s.Clusters()
	}
	guarded := map[string]bool{}
	for i := range s.Units {
		if u := &s.Units[i]; u.Phase != model.UnitDeleting && u.GuardServesObjects() {
			guarded[u.Cluster] = true
		}
	}
	return slices.DeleteFunc(s.Clusters(), func(cluster string) bool { return !guarded[cluster] })
}

// unguarded returns the clusters that the default backups skip because their running unit has no guard sidecar.
func (s *Subject) unguarded() (clusters []string) {
	for i := range s.Units {
		if s.Units[i].NotBackedUp == model.ReasonBackupNeedsGuard {
			clusters = append(clusters, s.Units[i].Cluster)
		}
	}
	return slices.Compact(clusters)
}

// ofCluster returns " of cluster NAME" for use in a message, or "" if cluster is empty, which stands for objects that
// all clusters share.
func ofCluster(cluster string) string {
	if cluster == "" {
		return ""
	}
	return " of cluster " + cluster
}
