package model

import "time"

// MistakeUndo is the kind of mistake of an undo that would take back the good version which an automatic rollback has
// restored. Its subject is the deployment.
const MistakeUndo = "undo"

// AutomaticRollback describes a rollback that no user asked for.
type AutomaticRollback struct {
	// Revision is the one that was given up.
	Revision uint64    `json:"revision"`
	At       time.Time `json:"at"`
	// Cause is for people: it names the revision, its failure and where that happened.
	Cause string `json:"cause"`
	// Cluster is one in which the revision failed, if that is known.
	Cluster string `json:"cluster,omitempty"`
}

// RolledBack returns the automatic rollback that needs attention, or nil. It does so until a user changes the
// deployment, another member of its group, or its package.
func (d *Deployment) RolledBack() *AutomaticRollback {
	s := d.RolloutStatus
	if s == nil || s.RolledBack.Revision == 0 || s.Generation != d.Generation {
		return nil
	}
	return &s.RolledBack
}
