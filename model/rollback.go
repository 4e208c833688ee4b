package model

import (
	"fmt"
)

// Rollback is a request to roll a deployment back to an earlier revision.
type Rollback struct {
	// Revision is the target revision. 0 selects the latest one that ran in all clusters and
	// differs from the current one.
	Revision uint64 `json:"revision"`
}

// DecodeRollback is DecodePackage for a rollback.
func DecodeRollback(data []byte, f Format) (Rollback, []string, error) {
	var r Rollback
	unknown, err := decodeDocument(data, f, &r, func() problems { return problems{} })
	if err != nil {
		return Rollback{}, unknown, err
	}
	return r, unknown, nil
}

// ChangeRollout changes a copy of the deployment's rollout, because documents may share the
// original. It removes the rollout if the change leaves it empty.
func (d *Deployment) ChangeRollout(change func(*Rollout)) {
	var before Rollout
	if d.Rollout != nil {
		before = *d.Rollout
	}
	after := before
	switch change(&after); after {
	case before:
	case Rollout{}:
		d.Rollout = nil
	default:
		d.Rollout = &after
	}
}

// MarkReturn records in the document which revision a rollback restored; 0 clears the record and
// the pinned class. It removes the rollout if that leaves it empty.
func (d *Deployment) MarkReturn(revision uint64) {
	d.ChangeRollout(func(r *Rollout) {
		if r.ReturnTo = revision; revision == 0 {
			r.PinnedClass, r.Withdrawn = nil, false
		}
	})
}

// Restore returns the document that a rollback of d to the revision stores. It has the policy of d, but
// no pause, because a rollback should take effect. It restores the last pin with which the revision was good. If the
// revision had none, it copies the revision's class and functions instead, and they override the present pin.
func (r Revision) Restore(d *Deployment) Deployment {
	if r.Withdrawn { // it has no content, so the document keeps its own
		back := *d
		back.ChangeRollout(func(rollout *Rollout) { rollout.Paused, rollout.ReturnTo, rollout.Withdrawn = false, r.Revision, true })
		return back
	}
	back := r.Deployment.WithPolicyOf(d)
	back.Meta, back.DeploymentObserved = d.Meta, d.DeploymentObserved
	class := r.Class
	switch {
	case back.PackageName != d.PackageName: // the versions of a former package are not kept for this deployment
		back.PackageVersion = ""
	case back.PackageVersion != "":
		class, back.Functions = nil, []FunctionDeploymentSpec{}
	default:
		back.PackageVersion = d.PackageVersion
	}
	back.ChangeRollout(func(rollout *Rollout) {
		rollout.ReturnTo, rollout.PinnedClass = r.Revision, class
		rollout.Paused, rollout.Withdrawn = false, false
	})
	return back
}

// AllowLoss records in the document the plan that is allowed to lose objects; "" clears the record.
// It removes the rollout if that leaves it empty.
func (d *Deployment) AllowLoss(plan string) {
	d.ChangeRollout(func(r *Rollout) { r.LoseObjects = plan })
}

// WithPolicyOf returns the document with the settings of other that control changes, backups and access. A
// rollback keeps those.
func (d Deployment) WithPolicyOf(other *Deployment) Deployment {
	d.Rollout, d.Failover, d.RollbackOnPartial, d.Backup = other.Rollout, other.Failover, other.RollbackOnPartial, other.Backup
	d.Protected = other.Protected
	return d
}

// Approval returns the value of Rollout.Approved that approves the revision. It includes the template,
// because an exported document may reach a control plane where the number means another revision.
func (r Revision) Approval() string { return fmt.Sprintf("%d@%s", r.Revision, r.Template) }
