package tunnel

import "github.com/oprc/oprc-pm/model"

// This file defines the protocol of guards. A guard is a sidecar in a data grid's pod, which protects the data grid's
// volume and serves its objects. It runs the same image as the site's agent, which is rarely upgraded. So later
// releases may only add to this protocol.

// GuardPath is the path at which an agent answers a GET with a GuardImage. An outdated agent may answer 404.
const GuardPath = "/guard"

// GuardImage is the container image for a site's guards, which is the image of the running agent. It is empty if the
// agent runs outside a pod. After an upgrade, the agent keeps reporting its previous image until the upgrade is
// confirmed.
type GuardImage struct {
	Image       string           `json:"image,omitempty"`
	PullSecrets []map[string]any `json:"pull_secrets,omitempty"`
	// ServesObjects means that the image has the command "oprc-pm guard objects".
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
	// KnowsMarks means that the guard can serve and restore the objects that the data grid's API can't show (see
	// model.Object.IsMarked). Only nodes of the previous release read this field.
	KnowsMarks bool `json:"knows_marks,omitempty"`
	// KnowsChanges means that the guard speaks the whole protocol of package guarded. If it is false, nodes neither
	// read nor write objects through this guard.
	KnowsChanges bool `json:"knows_changes,omitempty"`
	// WriteFingerprint is an opaque value that changes whenever the data grid writes. It is empty just after a write,
	// and if the control plane has never collected object changes from this volume.
	WriteFingerprint string `json:"written,omitempty"`
}

// VitalsPath is the path at which an agent answers a GET with Vitals, in less than 1 KB.
const VitalsPath = "/vitals"

// Vitals holds the figures that an agent has gathered about its site: disk usage, evictions and images.
type Vitals struct {
	// Disk is the usage of the disk at the site. EvictedFor is "disk" or "memory" while a lack of that resource keeps
	// evicted pods from starting again. Partial means that at least one guard has not responded.
	Disk       *model.SiteDisk  `json:"disk,omitempty"`
	EvictedFor string           `json:"evicted_for,omitempty"`
	Partial    bool             `json:"partial,omitempty"`
	Images     model.SiteImages `json:"images,omitzero"`
	// GuardsDigest is a hash of the Disk fields of the GuardReports. It may leave out the guards that have found nothing
	// wrong. SilentDigest is a hash of the pods whose guard runs and has not responded. Each is 0 if it covers no guard.
	// Hashes keep the response from growing with the number of units.
	GuardsDigest uint64 `json:"guards,omitempty"`
	SilentDigest uint64 `json:"silent,omitempty"`
	// WriteFingerprints maps the name of each PersistentVolumeClaim to the GuardReport.WriteFingerprint of its volume,
	// unless that is empty. The leader uses it to avoid asking an idle site for its object changes.
	WriteFingerprints map[string]string `json:"written,omitempty"`
}
