package model

import "math"

// At a site, a guard runs beside each data grid on a volume. It makes the writes reach the disk, and notices when the
// volume is full.

// VolumeSync says when the writes of a data grid reach its disk.
type VolumeSync string

const (
	// SyncAlways syncs each write before it is acknowledged.
	SyncAlways VolumeSync = "always"
	// SyncPeriodic syncs once a second.
	SyncPeriodic VolumeSync = "periodic"
)

// Fullness says whether a volume has been full while the present process of its data grid ran.
type Fullness string

const (
	// FullNow means that writes fail. The guard restarts the data grid when room returns.
	FullNow Fullness = "now"
	// FullEarlier means that the data grid has run on after room returned. Its next start may delete all
	// writes since then.
	FullEarlier Fullness = "earlier"
)

// UnitDisk is what the leader has seen of the guard of a unit. The zero value means that the unit has no guard.
type UnitDisk struct {
	// Sync is empty if nothing is known to sync the writes.
	Sync VolumeSync `json:"sync,omitempty"`
	// Reason says why Sync is less than the deployment asks for. Message has the words of the cause, if it has any.
	Reason  string   `json:"reason,omitempty"`
	Message string   `json:"message,omitempty"`
	Full    Fullness `json:"full,omitempty"`
	// Backup is the id of the backup that the leader has made because of FullEarlier.
	Backup string `json:"backup,omitempty"`
	// GridHangs means that the data grid has neither answered its guard nor written for a minute.
	GridHangs bool `json:"grid_hangs,omitempty"`
	// ServesObjects means that the guard reads the objects from the files, for listings, exports and backups.
	ServesObjects bool `json:"serves_objects,omitempty"`
	// Published says which publications the volume has, in a form that may change. PublicationStatus is for programs.
	Published string `json:"published,omitempty"`
}

// The reasons of a UnitDisk.
const (
	// ReasonNotMarked: some journal is not marked as synchronous, as when another user owns it.
	ReasonNotMarked = "NotMarked"
	// ReasonOtherFileSystem: the file system is neither ext4 nor XFS.
	ReasonOtherFileSystem = "OtherFileSystem"
	// ReasonSyncFails: the guard can't sync some journal.
	ReasonSyncFails = "SyncFails"
	// ReasonGuardSilent: the guard does not run, or has not answered.
	ReasonGuardSilent = "GuardSilent"
	// ReasonGuardDropped: the pod could not start with a guard. It is also the reason of an event.
	ReasonGuardDropped = "GuardDropped"
)

// ConditionVolumeHasRoom is False while the volume of some unit has a Fullness. Otherwise the deployment does not
// have it.
const ConditionVolumeHasRoom = "VolumeHasRoom"

// The reasons of that condition, and of the events about each unit.
const (
	ReasonVolumeFull    = "VolumeFull"
	ReasonVolumeWasFull = "VolumeWasFull"
)

// VolumeHasRoom returns the condition of that name, or an empty one.
func (d *Deployment) VolumeHasRoom() Condition { return d.condition(ConditionVolumeHasRoom) }

// Fullness returns that of the unit's volume, or "" if the unit is no longer wanted.
func (u UnitStatus) Fullness() Fullness {
	if u.Phase == UnitDeleting {
		return ""
	}
	return u.Disk.Full
}

// FullnessText explains the unit's Fullness to people. It returns "" if the unit has none.
func (u UnitStatus) FullnessText() string {
	switch u.Fullness() {
	case FullNow:
		return "the volume is full, so writes fail until it has room again; see oprc-pm describe cluster " + u.Cluster
	case FullEarlier:
		return "the volume was full, and a restart may delete the writes since then; for the steps, see oprc-pm describe cluster " + u.Cluster
	}
	return ""
}

// DiskSpace counts the bytes of a file system as df does: the reserve for root is neither used nor free.
type DiskSpace struct {
	Used int64 `json:"used_bytes"`
	Free int64 `json:"free_bytes"`
}

// Percent returns the used share, rounded up as df does.
func (s DiskSpace) Percent() int {
	used, free := float64(max(s.Used, 0)), float64(max(s.Free, 0))
	return int(math.Ceil(100 * used / max(used+free, 1)))
}
