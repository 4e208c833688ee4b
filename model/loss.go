package model

import (
	"strings"
	"time"
)

// Loss describes an ObjectBackup that has the last known objects of a volume, some of which the next volume lacked.
type Loss struct {
	// Until is how far the backup reaches. From KnownFrom on, the site's writes are known again.
	Until     time.Time `json:"until"`
	KnownFrom time.Time `json:"known_from"`
	// Closed means that the site has the objects again, or that a person has dismissed them.
	Closed bool `json:"closed,omitempty"`
	// Conflicts counts the entries that the last recovery could not bring back.
	Conflicts int `json:"conflicts,omitempty"`
	// Examples has the first of those. Only a list of backups has them, and only for a caller who may read objects.
	Examples []Conflict `json:"examples,omitempty"`
	// Lacking counts the objects with entries that the site's newest backup lacks, or has with other values. LackingIDs
	// names the first of them. Only the dry run of a dismissal sets them.
	Lacking    int      `json:"lacking,omitzero"`
	LackingIDs []string `json:"lacking_ids,omitempty"`
}

// Conflict is an entry of a Loss that the site has with another value, or that no import can write. Long values are cut.
type Conflict struct {
	Collection string `json:"collection"`
	Partition  uint32 `json:"partition"`
	ID         string `json:"id"`
	Key        string `json:"key"`
	Lost       string `json:"lost"`
	// Present is nil if the site lacks the entry.
	Present *string `json:"present,omitempty"`
}

// IsOpenLoss reports whether the backup has objects that its site lacks.
func (b *ObjectBackup) IsOpenLoss() bool { return b.Loss != nil && !b.Loss.Closed }

// LostBackup stands for all open losses of a site, in a request for an ObjectRestore.
const LostBackup = "lost"

// ConditionObjectsKept is a condition that a deployment has only while it is False. Its reason is ReasonObjectsLost,
// or ReasonStartedEmpty if no site has an open loss.
const ConditionObjectsKept = "ObjectsKept"

// ObjectsKept returns the condition of that name, or an empty one.
func (d *Deployment) ObjectsKept() Condition { return d.condition(ConditionObjectsKept) }

const (
	// ReasonObjectsLost is the reason of the verdict on a unit whose site has an open loss.
	ReasonObjectsLost = "ObjectsLost"
	// ReasonLossClosed is the reason of the event that follows ReasonVolumeHistoryEnded.
	ReasonLossClosed = "LossClosed"
)

// The messages of the verdicts with ReasonObjectsLost and ReasonStartedEmpty.
const (
	ObjectsLostText  = "a former volume had objects that the site lacks"
	RecoveryRunsText = "; a recovery runs"
	StartedEmptyText = "the data grid has started on an empty volume, so objects may be missing"
)

// maxNamedLosses is for how many sites a command has the names.
const maxNamedLosses = 5

// MendCommand returns the command that recovers the open losses of some sites. Keys and the names of clusters need no quotes.
func MendCommand(key string, clusters ...string) string {
	where := "--cluster " + strings.Join(clusters, ",")
	if len(clusters) > maxNamedLosses {
		where = "--all-clusters"
	}
	return "oprc-pm objects restore " + key + " " + where + " --from-backup " + LostBackup
}
