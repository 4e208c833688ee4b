package tunnel

import "github.com/oprc/oprc-pm/model"

// This file defines the protocol of guards. A guard runs an agent's image, which is rarely upgraded. So, as in
// protocol.go, later releases may only add to this protocol.

// GuardPath answers a GET with a GuardImage. An outdated agent may answer 404.
const GuardPath = "/guard"

// GuardImage is the image for a site's guards, which is the image of the running agent. It is empty if the agent runs
// outside a pod. Until an upgrade of the agent is confirmed, the agent reports the previous image.
type GuardImage struct {
	Image       string           `json:"image,omitempty"`
	PullSecrets []map[string]any `json:"pull_secrets,omitempty"`
	// ServesObjects means that the image has the command guard objects.
	ServesObjects bool `json:"serves_objects,omitempty"`
	// WatchesUpgrades means that the image has the command "oprc-pm agent upgrade".
	WatchesUpgrades bool `json:"watches_upgrades,omitempty"`
}

// GuardPort is where a guard listens, on the loopback address of its pod. It answers any byte with a GuardReport.
const GuardPort = 17480

// AskObjects is the byte that a caller sends to a guard to get at the objects. A guard that serves objects sends its
// report, and then speaks the protocol of package guarded on the same connection.
const AskObjects = 'O'

// SimulatedAnnotation is an annotation on a simulator's namespace. It names the image for guards, because a simulated
// site has no agent pod to take the image from.
const SimulatedAnnotation = "oprc-pm/simulated-guard"

// GuardReport is what a guard knows of its volume.
type GuardReport struct {
	Disk model.UnitDisk `json:"disk"`
	// Space is the used and free space of the volume's file system. UsedBytes is how much the volume's own files
	// occupy.
	Space     model.DiskSpace `json:"space"`
	UsedBytes int64           `json:"held"`
	// VolumeID is random, and changes only if the volume has lost its files. It is empty if it is unknown.
	VolumeID string `json:"volume_id,omitempty"`
	// KnowsMarks means that the guard serves and restores the objects of model.Object.IsMarked. Only the previous release reads it.
	KnowsMarks bool `json:"knows_marks,omitempty"`
	// KnowsChanges means that the guard speaks the whole protocol of package guarded. Without it, no objects go through the guard.
	KnowsChanges bool `json:"knows_changes,omitempty"`
	// WriteFingerprint is an opaque value that changes whenever the data grid writes. It is empty just after a write,
	// and on a volume whose changes were never collected.
	WriteFingerprint string `json:"written,omitempty"`
}

// VitalsPath answers a GET with Vitals, in less than 1 KB.
const VitalsPath = "/vitals"

// Vitals holds the figures that an agent has gathered about its site: disk usage, evictions and images.
type Vitals struct {
	// Disk and EvictedFor have the same meaning as in model.SiteVitals. Partial means that at least one guard has not
	// responded.
	Disk       *model.SiteDisk  `json:"disk,omitempty"`
	EvictedFor string           `json:"evicted_for,omitempty"`
	Partial    bool             `json:"partial,omitempty"`
	Images     model.SiteImages `json:"images,omitzero"`
	// GuardsDigest is a hash of the Disk field of all GuardReports, or 0 without guards. A hash keeps the response from
	// growing with the number of units.
	GuardsDigest uint64 `json:"guards,omitempty"`
	// WriteFingerprints maps each claim to its GuardReport.WriteFingerprint, unless that is empty. The leader uses it
	// to avoid asking an idle site for its changes.
	WriteFingerprints map[string]string `json:"written,omitempty"`
}
