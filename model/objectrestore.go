package model

import "time"

// ObjectRestore is a request to replace the objects on a deployment's volume in one cluster with those of a
// backup, and how far the leader has come with it.
type ObjectRestore struct {
	// ID is empty in the answer to a dry run.
	ID         string       `json:"id,omitempty"`
	Deployment string       `json:"deployment"`
	Cluster    string       `json:"cluster"`
	Backup     ObjectBackup `json:"backup"`
	// Mends means that the request was for LostBackup. Backup and the claims are then empty, unless a loss is restored.
	// Losses are those that it has found, and Added counts the objects that got entries from them by an import.
	Mends  bool           `json:"mends,omitempty"`
	Losses []ObjectBackup `json:"losses,omitempty"`
	Added  int            `json:"added,omitempty"`
	RestoreClaims
	Step RestoreStep `json:"step"`
	// Message is for people: what the step does or waits for, or how the restore has ended.
	Message string `json:"message,omitempty"`
	// Objects counts those that are written, compared or saved so far, as Message says.
	Objects int `json:"objects,omitempty"`
	// Stuck means that the step has made no progress for a minute. The leader keeps trying.
	Stuck bool `json:"stuck,omitempty"`
	// SavedAs is the id of the backup that has the replaced objects. It is empty if they were not saved.
	SavedAs     string    `json:"saved_as,omitempty"`
	RequestedAt time.Time `json:"requested_at"`
	SwitchedAt  time.Time `json:"switched_at,omitzero"`
	EndedAt     time.Time `json:"ended_at,omitzero"`
	// VolumeID is the id that a guard has found on Claim, once that is filled.
	VolumeID string `json:"volume_id,omitempty"`
	// Previous is the last earlier restore that has switched in the cluster, or the zero value.
	Previous RestoreSwitch `json:"previous,omitzero"`
}

// RestoreSwitch says when a cluster got the objects of a backup.
type RestoreSwitch struct {
	// Backup is the id of that backup.
	Backup string    `json:"backup"`
	At     time.Time `json:"at"`
	// OfLoss means that the backup was an open loss of the cluster. Otherwise a person has gone back.
	OfLoss bool `json:"of_loss,omitempty"`
	// VolumeID is that of the ObjectRestore.
	VolumeID string `json:"volume_id,omitempty"`
}

// LastSwitch returns the switch of this restore, or Previous if it has not switched.
func (r *ObjectRestore) LastSwitch() RestoreSwitch {
	if r.SwitchedAt.IsZero() {
		return r.Previous
	}
	return RestoreSwitch{Backup: r.Backup.ID, At: r.SwitchedAt, OfLoss: r.RestoresLoss(), VolumeID: r.VolumeID}
}

// RestoresLoss reports whether Backup was an open loss of the cluster when it was chosen.
func (r *ObjectRestore) RestoresLoss() bool {
	return r.Backup.IsOpenLoss() && r.Backup.Cluster == r.Cluster
}

// RestoreClaims names the claims of an ObjectRestore, as they were at its request.
type RestoreClaims struct {
	// Claim gets the objects of the backup.
	Claim string `json:"claim"`
	// Replaces is the claim that serves until the switch. It is empty if that is gone, or is being deleted.
	Replaces string `json:"replaces,omitempty"`
	// Deletes is set if Claim exists with objects that an earlier restore has replaced, and is deleted first.
	Deletes *ReplacedClaim `json:"deletes,omitempty"`
	// Room is set if both claims are known to share a disk. It is neither stored nor sent.
	Room *RestoreRoom `json:"-"`
}

// RestoreRoom has the bytes that a restore may use on a disk, and those that the present objects take there.
type RestoreRoom struct{ Spare, Held int64 }

// ReplacedClaim is a claim that a restore has replaced.
type ReplacedClaim struct {
	// SavedAs is the id of the backup that has its objects. If it is empty, they are yet to be saved.
	SavedAs string `json:"saved_as,omitempty"`
}

// RestoreStep is the stage of an ObjectRestore.
type RestoreStep string

const (
	// RestoreMending compares the open losses with the site, and imports them. If it restores one instead, it also
	// follows RestoreSaving. It can be canceled.
	RestoreMending RestoreStep = "Mending"
	// RestoreFilling writes the backup to the new claim, while the class serves. It can still be canceled.
	RestoreFilling RestoreStep = "Filling"
	// RestoreSwitching moves the data grid to the new claim.
	RestoreSwitching RestoreStep = "Switching"
	// RestoreSaving backs up the objects that were replaced.
	RestoreSaving RestoreStep = "Saving"
	// RestoreDone is the end after a switch, or after RestoreMending.
	RestoreDone RestoreStep = "Done"
	// RestoreCanceling cleans up, after a user's request or a failure.
	RestoreCanceling RestoreStep = "Canceling"
	// RestoreCanceled is the end without a switch, or in the middle of RestoreMending.
	RestoreCanceled RestoreStep = "Canceled"
)

// HasEnded reports whether nothing follows the step.
func (s RestoreStep) HasEnded() bool { return s == RestoreDone || s == RestoreCanceled }

// HoldsReleases reports whether releases and catch-ups wait for the restore. A save that is stuck holds none,
// because it can go on with the next unit.
func (r *ObjectRestore) HoldsReleases() bool {
	return r.Step == RestoreFilling || r.Step == RestoreSwitching || r.Step == RestoreSaving && !r.Stuck
}

// MayBeCanceled reports whether a user can end the restore. After the switch, that only gives up a save that is stuck.
func (r *ObjectRestore) MayBeCanceled() bool {
	return r.Step == RestoreMending || r.Step == RestoreFilling || r.Step == RestoreSaving && r.Stuck
}

// Reasons of the events about an ObjectRestore.
const (
	ReasonRestoreRequested = "ObjectRestoreRequested"
	ReasonRestoreSwitched  = "ObjectRestoreSwitched"
	ReasonRestoreStuck     = "ObjectRestoreStuck"
	ReasonRestoreDone      = "ObjectRestoreDone"
	ReasonRestoreCanceled  = "ObjectRestoreCanceled"
)
