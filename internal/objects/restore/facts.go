package restore

import (
	"bytes"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// facts is a restore's record, together with the current state of its deployment and cluster.
type facts struct {
	storage.ObjectRestore
	// deployment is the zero value if the deployment no longer exists. units holds its unit records in the cluster.
	deployment model.Deployment
	units      []model.UnitStatus
	// presentOwner identifies the project that the deployment belongs to now, and presentRestored identifies the latest
	// restore of the control plane from a backup. The record's fields Owner and Restored hold the same values from when
	// the restore of objects was requested.
	presentOwner, presentRestored string
	hasCluster                    bool
}

func readFacts(r storage.Reader, key, cluster string) (f facts, err error) {
	if f.ObjectRestore, err = storage.ReadObjectRestore(r, key, cluster); err != nil {
		return f, err
	}
	restored, _, err := storage.ReadRestored(r)
	if f.presentRestored = restored.ID; err != nil {
		return f, err
	}
	document, err := r.Get(storage.ClusterKey(cluster))
	if f.hasCluster = document != nil; err != nil {
		return f, err
	}
	if document, err = r.Get(storage.DeploymentKey(key)); document == nil || err != nil {
		return f, err
	}
	if f.deployment, err = model.ParseDeployment(bytes.Clone(document)); err != nil {
		return f, err
	}
	if f.presentOwner, err = backup.OwnerOf(r, f.deployment.Project); err != nil {
		return f, err
	}
	err = storage.ScanPrefix(r, storage.UnitKey(key, cluster, ""), func(_, value []byte) (bool, error) {
		unit, err := model.ParseUnit(bytes.Clone(value))
		f.units = append(f.units, unit)
		return true, err
	})
	return f, err
}

// ending returns why the restore can never continue, such as a deleted deployment, or "".
func (f *facts) ending() string {
	switch d := &f.deployment; {
	case d.Key == "" || d.DeletionRequestedAt != nil || !d.CreatedAt.Equal(f.Created):
		return "the deployment was deleted"
	case f.presentRestored != f.Restored:
		return "the control plane was restored from a backup"
	case !slices.ContainsFunc(f.units, f.stays):
		return "the deployment has left the cluster"
	}
	return ""
}

// stays reports whether the restore can continue with unit u. That is not so if u is being deleted, with one exception:
// a recovery of lost entries (the step RestoreMending) can wait for the unit that replaces u.
func (f *facts) stays(u model.UnitStatus) bool {
	return u.Phase != model.UnitDeleting || f.Step == model.RestoreMending && u.Successor != ""
}

// objection returns why the restore must not move the unit's data grid to the volume with the restored objects. It
// returns "" if the restore may do so.
func (f *facts) objection() string {
	unit, err := records.UnitToRestore(f.units)
	switch ending := f.ending(); {
	case ending != "":
		return ending
	case f.presentOwner != f.Owner:
		return "the deployment has moved to another project"
	case err != nil || unit.CRMID != f.Unit || unit.Content() != f.Content:
		return "the unit has changed, as by a rollback"
	}
	return ""
}

// newestUnit returns the newest unit that the cluster has accepted, or the zero value.
func (f *facts) newestUnit() (newest model.UnitStatus) {
	for _, u := range f.units {
		if plan.CouldServe(u) && u.Volume != nil && u.Revision >= newest.Revision {
			newest = u
		}
	}
	return newest
}
