package objects

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Position is a point in the write history of a data grid's volume. An epoch is one unbroken write history, in which
// the data grid gives each write to a shard a higher sequence number. A new or rolled-back volume starts a new epoch.
type Position struct {
	// Epoch is the id of the write history that the sequence numbers belong to.
	Epoch string `json:"epoch,omitempty"`
	// Shards maps each shard's ShardKey to the first sequence number after this position.
	Shards map[string]uint64 `json:"position,omitempty"`
}

// ShardKey names a shard in a Position.
func ShardKey(collection string, partition uint32) string {
	return fmt.Sprintf("%s/%d", collection, partition)
}

// IsAheadOf reports whether p includes a write that other does not include. Both positions must be in the same epoch.
func (p Position) IsAheadOf(other Position) bool {
	for shard, next := range p.Shards {
		if next > other.Shards[shard] {
			return true
		}
	}
	return false
}

// Change is the complete new state of an object that was written between the sequence numbers AfterSequence and
// UpToSequence of its shard.
type Change struct {
	// Object has its Collection field set. A deleted object has no entries.
	model.Object
	Deleted                     bool
	AfterSequence, UpToSequence uint64
	// ReadAt is when the change was read. By that time, the site had reached UpToSequence.
	ReadAt time.Time
	// PreviousReadAt is the time up to which earlier reads had collected all writes, or zero if that time is unknown.
	PreviousReadAt time.Time
}

// ChangeRead holds the arguments and the results of one request for a site's changed objects.
type ChangeRead struct {
	// From is the position after which changes are wanted. If BeginsEpoch is true, the site starts the epoch From.Epoch
	// at its current state instead, and sends no objects.
	From        Position
	BeginsEpoch bool
	// OnChange is called for each change. OnSlow is called when the read spends most of its time waiting for the site.
	OnChange func(Change) error
	OnSlow   func()
	// OnAwaitingEnd, if set, makes this the last read: the guard waits until the pod is deleted and the data grid has
	// stopped, so that no write can follow. It is called once the guard waits.
	OnAwaitingEnd func()
	// Grid caches the data grid that an earlier read has found, so that the site's pods need not be looked up again.
	Grid CachedGrid

	// The remaining fields are results. ReachedPosition is the position after the changes. WriteMarker and VolumeID
	// come from the tunnel.GuardReport that the guard (a sidecar in the data grid's pod) sent before the read.
	// WriteMarker changes whenever the data grid writes.
	ReachedPosition       Position
	WriteMarker, VolumeID string
	// GridEndedAt is when a last read has learned that the data grid has stopped.
	GridEndedAt time.Time
}

// CachedGrid is a data grid that an earlier read of changes has looked up. It stays valid as long as the unit's status
// names the same GridPod, that is, until the data grid restarts.
type CachedGrid struct {
	model.RunningGrid
	GridPod string
}

// These errors of a ChangeRead are permanent: retrying the same read does not help.
var (
	// ErrEpochEnded means that the volume's write history does not continue from the requested position, because the
	// volume is new or was rolled back to an older state.
	ErrEpochEnded = model.Errorf(model.CodeConflict, "the volume has another history")
	// ErrChangesUnsupported means that the site's data grid has no guard sidecar that can read changes.
	ErrChangesUnsupported = model.Errorf(model.CodeFailedPrecondition,
		"that needs a class on a volume, with a guard that serves its objects; upgrade the agent, and run oprc-pm rollout restart --if-due")
)
