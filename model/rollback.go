package model

import (
	"fmt"
	"strings"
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

// MarkReturn records in the document which revision a rollback restored; 0 clears the record. It
// removes the rollout if that leaves it empty.
func (d *Deployment) MarkReturn(revision uint64) {
	var rollout Rollout
	if d.Rollout != nil {
		rollout = *d.Rollout
	}
	if rollout.ReturnTo == revision {
		return
	}
	rollout.ReturnTo = revision
	d.Rollout = &rollout
	if rollout == (Rollout{}) {
		d.Rollout = nil
	}
}

// AllowLoss records in the document the plan that is allowed to lose objects; "" clears the record.
// It removes the rollout if that leaves it empty.
func (d *Deployment) AllowLoss(plan string) {
	var rollout Rollout
	if d.Rollout != nil {
		rollout = *d.Rollout
	}
	if rollout.LoseObjects == plan {
		return
	}
	rollout.LoseObjects = plan
	d.Rollout = &rollout
	if rollout == (Rollout{}) {
		d.Rollout = nil
	}
}

const returnCause = "return to revision "

// ReturnCause returns the Cause of a revision that a rollback created.
func ReturnCause(revision uint64) string { return fmt.Sprintf("%s%d", returnCause, revision) }

// IsReturn reports whether a rollback, manual or automatic, created the revision.
func (r Revision) IsReturn() bool { return strings.HasPrefix(r.Cause, returnCause) }
