// Package records makes and changes the record of a restore of objects. The API and the leader share it. It is
// apart from package restore, so that the API does not link the client of Kubernetes.
package records

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// UnitToRestore returns the unit whose objects a restore would replace, given a deployment's unit records in one
// cluster. The unit must not be changing, but a change that the cluster has refused does not count. A lost claim
// (PersistentVolumeClaim) causes such a refusal, and a restore is needed to repair it.
func UnitToRestore(there []model.UnitStatus) (unit model.UnitStatus, _ error) {
	if len(there) == 0 {
		return unit, model.Errorf(model.CodeConflict, "the deployment has no unit there")
	}
	key, cluster := there[0].DeploymentKey, there[0].Cluster
	refusal := there[0].LastError
	there = slices.DeleteFunc(slices.Clone(there), func(u model.UnitStatus) bool { return u.CRMID == "" && plan.IsRefused(u) })
	isSettled := func(u model.UnitStatus) bool {
		return plan.CouldServe(u) && (u.Runs == "" || plan.IsRefused(u)) && u.Verification.State != model.Unverified
	}
	switch {
	case len(there) == 0:
		return unit, model.Errorf(model.CodeConflict, "a restore needs a unit, and cluster %s refuses it: %s", cluster, refusal)
	case slices.ContainsFunc(there, func(u model.UnitStatus) bool { return u.Volume == nil }):
		return unit, model.Errorf(model.CodeConflict, "deployment %q keeps its objects in memory, and a restore needs a volume; see Objects in memory in docs/objects.md", key)
	case len(there) != 1 || !isSettled(there[0]) || !there[0].Served:
		return unit, model.Errorf(model.CodeConflict, "the unit in cluster %s is changing, or has not run yet; to wait for it, run oprc-pm rollout status %s --wait",
			cluster, shell.Quote(key))
	}
	return there[0], nil
}

// NewRecovery returns the record of a recovery, which brings back the entries that a site has lost. RequestCommand
// stores the record. r must not be restricted to a project.
func NewRecovery(r storage.Reader, d *model.Deployment, cluster string) (storage.ObjectRestore, error) {
	record := storage.ObjectRestore{
		ObjectRestore: model.ObjectRestore{Deployment: d.Key, Cluster: cluster, Mends: true, Step: model.RestoreMending, RequestedAt: time.Now().UTC()},
		Created:       *d.CreatedAt, Project: cmp.Or(d.Project, model.DefaultProject),
	}
	last, err := storage.ReadObjectRestore(r, d.Key, cluster)
	if err != nil {
		return record, err
	}
	if last.Created.Equal(*d.CreatedAt) {
		record.Previous = last.LastSwitch()
	}
	restored, _, err := storage.ReadRestored(r)
	if record.Restored = restored.ID; err == nil {
		record.Owner, err = backup.OwnerOf(r, d.Project)
	}
	return record, err
}

// New returns the record of a restore of backup b into the given unit. RequestCommand stores the record. r must not be
// restricted to a project.
func New(r storage.Reader, d *model.Deployment, unit model.UnitStatus, b backup.Backup, claims model.RestoreClaims) (storage.ObjectRestore, error) {
	record, err := NewRecovery(r, d, unit.Cluster)
	if err != nil {
		return record, err
	}
	record.Mends, record.Step = false, model.RestoreFilling
	err = SetBackupAndTarget(&record, unit, b, claims)
	return record, err
}

// SetBackupAndTarget sets in a record the backup to restore, and the unit and the claims to restore it into. It fails
// if the unit's data grid runs without its volume.
func SetBackupAndTarget(record *storage.ObjectRestore, unit model.UnitStatus, b backup.Backup, claims model.RestoreClaims) error {
	record.Backup, record.Folder, record.Merge, record.RestoreClaims = RedactBackup(b), b.Folder(), b.Recipe, claims
	record.Unit, record.Content, record.Volume = unit.CRMID, unit.Content(), *unit.Volume
	if model.BaseClaim(claims.Claim) != unit.Volume.Claim {
		return model.Errorf(model.CodeConflict, "the data grid in cluster %s runs without its volume; see oprc-pm describe deployment %s", unit.Cluster, shell.Quote(record.Deployment))
	}
	return nil
}

// RedactBackup returns the description of a backup without its files and its examples of lost entries, so that users
// with the viewer role may see it.
func RedactBackup(b backup.Backup) model.ObjectBackup {
	b.Files = nil
	if b.Loss != nil {
		b.Loss = new(*b.Loss)
		b.Loss.Examples = nil
	}
	return b.ObjectBackup
}

// RequestCommand gives the new record, next, an id. It returns the command that stores next in place of the previous
// record, last.
func RequestCommand(last storage.ObjectRestore, next *storage.ObjectRestore, requestID string) (storage.PutObjectRestore, error) {
	next.ID = strings.ToLower(rand.Text()[:12])
	text := fmt.Sprintf("backup %s with %s is to replace the objects", next.Backup.ID, model.Counted(next.Backup.Objects, "object"))
	if next.Mends {
		text = "the open losses are to be recovered"
	}
	event := NewEvent(next, model.EventNormal, model.ReasonRestoreRequested, text)
	event.RequestID = requestID
	return last.Replace(*next, event)
}

// Cancel changes a record so that its restore ends, and returns the command that stores it.
func Cancel(record *storage.ObjectRestore) (storage.PutObjectRestore, error) {
	const userAsked = "a user asked for that"
	switch {
	case !record.MayBeCanceled():
		return storage.PutObjectRestore{}, model.Errorf(model.CodeConflict,
			"it is too late to cancel the restore in cluster %s; when it is done, restore the backup of the replaced objects", record.Cluster)
	case record.Step == model.RestoreMending: // it has left nothing in the cluster
		SetStep(record, model.RestoreCanceled, userAsked)
		return record.Replace(*record, CanceledEvent(record, userAsked))
	}
	SetStep(record, model.RestoreCanceling, userAsked)
	return record.Replace(*record)
}

// CanceledEvent returns the event that ends a restore that was canceled.
func CanceledEvent(record *storage.ObjectRestore, why string) model.Event {
	what := "the restore of backup " + record.Backup.ID
	if record.Mends {
		what = "the recovery"
	}
	return NewEvent(record, model.EventWarning, model.ReasonRestoreCanceled, what+" was canceled: "+why)
}

// SetStep advances a record to a step, and resets its progress.
func SetStep(record *storage.ObjectRestore, step model.RestoreStep, message string) {
	record.Step, record.Message, record.Objects, record.Stuck = step, message, 0, false
	if step.HasEnded() {
		record.EndedAt = time.Now().UTC()
	}
}

// NewEvent returns an event about a restore.
func NewEvent(record *storage.ObjectRestore, kind model.EventType, reason, message string) model.Event {
	return model.Event{At: time.Now().UTC(), Type: kind, Kind: model.EventAboutDeployment, Name: record.Deployment, Cluster: record.Cluster, Reason: reason, Message: message}
}
