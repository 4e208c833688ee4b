package model

import "time"

// The limits of publications: how many a deployment has, and the size of a file.
const (
	MaxPublications       = 20
	MaxPublicationBytes   = 64 << 20
	MaxPublicationObjects = 1_000_000
)

// KeptPublicationVersions is the length of a publication's history.
const KeptPublicationVersions = 10

// ErrPublicationTooLarge refuses a file beyond MaxPublicationBytes.
var ErrPublicationTooLarge error = Errorf(CodeTooLarge, "the file has more than %d MiB of text; split it into several publications", MaxPublicationBytes>>20)

// Publication is a named file of objects that each matching site of a deployment shall have.
type Publication struct {
	Name string `json:"name"`
	// Version counts the changes of the file and of the selector.
	Version uint64 `json:"version"`
	Objects int    `json:"objects"`
	// Selector is a label selector of Kubernetes. If it is empty, all sites match.
	Selector    string    `json:"selector,omitempty"`
	PublishedAt time.Time `json:"published_at"`
}

// PublicationVersion is an item of a publication's history.
type PublicationVersion struct {
	Version     uint64    `json:"version"`
	Objects     int       `json:"objects"`
	Selector    string    `json:"selector,omitempty"`
	PublishedAt time.Time `json:"published_at"`
	// PublishedBy is the name of the token or the user. It is empty without access control.
	PublishedBy string `json:"published_by,omitempty"`
	// New, Changed and Dropped are those of its PublishResult. They are 0 for a version of release 0.13.
	New     int `json:"new"`
	Changed int `json:"changed"`
	Dropped int `json:"dropped"`
	// ReturnsTo is set by an undo, to the version whose objects it has.
	ReturnsTo uint64 `json:"returns_to,omitempty"`
}

// PublicationStatus says which sites have the present version of a publication, by the last report of each.
type PublicationStatus struct {
	Publication
	// Suspended means that the control plane was restored, so nothing is delivered until a file is published again.
	Suspended bool `json:"suspended,omitempty"`
	// Sites counts the matching sites. All of them have the version, except those in Lacking.
	Sites    int            `json:"sites"`
	Lacking  []LackingSite  `json:"lacking,omitempty"`
	Skipping []SkippingSite `json:"skipping,omitempty"`
	// History has the kept versions, the present one last.
	History []PublicationVersion `json:"history,omitempty"`
	// Only a list has the rest. Lost means that no destination has the file. If the publication has a selector, Unmatched
	// names the sites that no publication with a selector matches.
	Lost      bool     `json:"lost,omitempty"`
	Unmatched []string `json:"unmatched,omitempty"`
}

// LackingSite is a site that is not known to have the present version of a publication.
type LackingSite struct {
	Cluster string `json:"cluster"`
	// Version is the last one that the site has reported as whole, or 0.
	Version uint64         `json:"version,omitempty"`
	Reason  DeliveryReason `json:"reason"`
	Message string         `json:"message"`
	// Stuck means that the site has been online for ten minutes without progress.
	Stuck bool `json:"stuck,omitempty"`
}

// DeliveryReason says why a site lacks a publication.
type DeliveryReason string

// The leader delivers only while the reason is DeliveryUnderway or DeliveryFailed.
const (
	DeliveryUnderway   DeliveryReason = "Underway"
	DeliveryFailed     DeliveryReason = "Failed"
	DeliveryOffline    DeliveryReason = "Offline"
	DeliverySuspended  DeliveryReason = "Suspended"
	DeliveryOverlaps   DeliveryReason = "Overlaps"
	DeliveryRestoring  DeliveryReason = "Restoring"
	DeliveryVolumeFull DeliveryReason = "VolumeFull"
	DeliveryNotRunning DeliveryReason = "NotRunning"
	DeliveryNoGuard    DeliveryReason = "NoGuard"
)

// SkippingSite has a publication without the objects that its class has deleted.
type SkippingSite struct {
	Cluster string `json:"cluster"`
	Objects int    `json:"objects"`
	// IDs are the first ten. Only a PublishResult has them, because viewers may see no ids.
	IDs []string `json:"ids,omitempty"`
}

// PublishResult is the answer to a request that publishes a file.
type PublishResult struct {
	PublicationStatus
	// Unchanged means that the publication had these objects and this selector already.
	Unchanged bool `json:"unchanged,omitempty"`
	// New and Changed count objects, in comparison with the former version. NewIDs has the first 1,000 new ones.
	New     int      `json:"new"`
	Changed int      `json:"changed"`
	NewIDs  []string `json:"new_ids,omitempty"`
	// Dropped counts the objects that only the former version had. They stay at the sites. DroppedIDs has the first 1,000.
	Dropped    int      `json:"dropped"`
	DroppedIDs []string `json:"dropped_ids,omitempty"`
	// Entries has the names whose values differ.
	Entries []EntryChanges `json:"entries"`
	// Warnings are about the selector that the request has given. A file that looks wrong is refused instead.
	Warnings []string `json:"warnings,omitempty"`
}

// EntryChanges counts how the values of one name differ from the former version of a publication.
type EntryChanges struct {
	Name    string `json:"name"`
	New     int    `json:"new"`
	Changed int    `json:"changed"`
	// Dropped counts the objects that stay in the file without this entry.
	Dropped int `json:"dropped"`
	// Retyped counts the new and changed values that have another JSON type.
	Retyped int    `json:"retyped"`
	Example string `json:"example"`
	// Rises and Falls are the changes from one number to another.
	Rises NumberChanges `json:"rises,omitzero"`
	Falls NumberChanges `json:"falls,omitzero"`
}

// NumberChanges counts the numbers of an entry that move in one direction.
type NumberChanges struct {
	Count int `json:"count"`
	// Largest describes the change with the largest percentage.
	Largest string `json:"largest"`
}

// DeliveryTrouble is a publication that does not reach a unit. The zero value means that there is none.
type DeliveryTrouble struct {
	Publication string `json:"publication"`
	Message     string `json:"message"`
	// Failed means that Message is the error of the last attempt. Stuck is that of a LackingSite.
	Failed bool `json:"failed,omitempty"`
	Stuck  bool `json:"stuck,omitempty"`
	// BehindRestore means that the delivery waits for a restore that is stuck. Message is then that of the restore.
	BehindRestore bool `json:"behind_restore,omitempty"`
}

// ConditionDelivered is a condition that a deployment has only while it is False, because some delivery is stuck.
const ConditionDelivered = "Delivered"

// The reasons of the events about publications. ReasonDeliveryStuck is also that of ConditionDelivered.
const (
	ReasonObjectsPublished   = "ObjectsPublished"
	ReasonPublicationRemoved = "PublicationRemoved"
	ReasonDeliveryStuck      = "DeliveryStuck"
	ReasonDeliveryRecovered  = "DeliveryRecovered"
)

// Delivered returns the deployment's ConditionDelivered, or an empty condition.
func (d *Deployment) Delivered() Condition { return d.condition(ConditionDelivered) }
