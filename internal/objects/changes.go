package objects

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Position is a moment in the history of a volume. An epoch is one unbroken history, in which the data grid gives each
// write a higher sequence number.
type Position struct {
	Epoch string `json:"epoch,omitempty"`
	// Shards has the lowest number that comes after the moment, by ShardKey.
	Shards map[string]uint64 `json:"position,omitempty"`
}

// ShardKey names a shard in a Position.
func ShardKey(collection string, partition uint32) string {
	return fmt.Sprintf("%s/%d", collection, partition)
}

// IsBeyond reports whether a position has a write that another one of the same epoch lacks.
func (p Position) IsBeyond(other Position) bool {
	for shard, next := range p.Shards {
		if next > other.Shards[shard] {
			return true
		}
	}
	return false
}

// Change is the whole state of an object that was written between two sequence numbers of its shard.
type Change struct {
	// Object names its collection. A deleted one has no entries.
	model.Object
	Deleted     bool
	After, UpTo uint64
	// At is a time at which the site had reached UpTo.
	At time.Time
	// Since is a time before which an earlier read had all writes, or zero if that is unknown.
	Since time.Time
}

// ChangeRead is one read of a site's changes.
type ChangeRead struct {
	// From is the position to go on from. With Begins, the site starts that epoch at its present state, and sends no objects.
	From   Position
	Begins bool
	// Each gets the changes. Slow is that of Output.
	Each func(Change) error
	Slow func()
	// Grid spares the site a look at its pods, if an earlier read has set it.
	Grid KnownGrid

	// The read sets the rest. Written and VolumeID are from the guard's tunnel.GuardReport before it.
	Reached           Position
	Written, VolumeID string
}

// KnownGrid is a data grid that a read has found. It holds as long as its unit's record has the same GridPod.
type KnownGrid struct {
	model.RunningGrid
	GridPod string
}

// The errors of a ChangeRead that a repeat does not mend.
var (
	// ErrEpochEnded means that the volume does not continue the position: it is new, or has gone back in time.
	ErrEpochEnded = model.Errorf(model.CodeConflict, "the volume has another history")
	// ErrNoChanges means that nothing at the site can read changes.
	ErrNoChanges = model.Errorf(model.CodeFailedPrecondition,
		"that needs a class on a volume, with a guard that serves its objects; upgrade the agent, and run oprc-pm rollout restart --if-due")
)
