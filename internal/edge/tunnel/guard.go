package tunnel

import "github.com/oprc/oprc-pm/model"

// A guard runs the image of an agent, so the rule of protocol.go holds here too: later releases may only add.

// GuardPath answers a GET with a GuardImage. An outdated agent may answer 404.
const GuardPath = "/guard"

// GuardImage is the image of the running agent, which has the commands of a guard. It is empty outside a pod.
// Until its upgrade is confirmed, an agent answers as its predecessor did.
type GuardImage struct {
	Image       string           `json:"image,omitempty"`
	PullSecrets []map[string]any `json:"pull_secrets,omitempty"`
	// ServesObjects means that the image has the command guard objects.
	ServesObjects bool `json:"serves_objects,omitempty"`
	// WatchesUpgrades means that it has the command agent upgrade.
	WatchesUpgrades bool `json:"watches_upgrades,omitempty"`
}

// GuardPort is where a guard listens, on the loopback address of its pod. It answers any byte with a GuardReport.
const GuardPort = 17480

// AskObjects is the byte after whose report a guard with ServesObjects speaks the protocol of package guarded.
const AskObjects = 'O'

// SimulatedAnnotation is on the namespace of a simulator. It names an image for guards, because a simulated site runs
// no agent in a pod.
const SimulatedAnnotation = "oprc-pm/simulated-guard"

// GuardReport is what a guard knows of its volume.
type GuardReport struct {
	Disk model.UnitDisk `json:"disk"`
	// Space is that of the volume's file system. Held is the part of it that the volume's files take.
	Space model.DiskSpace `json:"space"`
	Held  int64           `json:"held"`
	// VolumeID is random, and changes only if the volume has lost its files. It is empty if it is unknown.
	VolumeID string `json:"volume_id,omitempty"`
	// KnowsMarks means that the guard serves and restores the objects of model.Object.IsMarked. Only the previous release reads it.
	KnowsMarks bool `json:"knows_marks,omitempty"`
	// KnowsChanges means that the guard speaks the whole protocol of package guarded. Without it, no objects go through the guard.
	KnowsChanges bool `json:"knows_changes,omitempty"`
	// Written stays the same only while the data grid writes nothing. It is empty just after a write, and on a volume
	// whose changes were never collected.
	Written string `json:"written,omitempty"`
}

// VitalsPath answers a GET with Vitals, in less than 1 KB.
const VitalsPath = "/vitals"

// Vitals is what an agent has gathered at its site.
type Vitals struct {
	// Disk and EvictedFor are those of model.SiteVitals. Partial means that some guard has not answered.
	Disk       *model.SiteDisk  `json:"disk,omitempty"`
	EvictedFor string           `json:"evicted_for,omitempty"`
	Partial    bool             `json:"partial,omitempty"`
	Images     model.SiteImages `json:"images,omitzero"`
	// Guards is a digest of the Disk in all reports, or 0 without guards. So its size does not grow with the units.
	Guards uint64 `json:"guards,omitempty"`
	// Written has GuardReport.Written by claim, unless that is empty. So an idle site is not asked for its changes.
	Written map[string]string `json:"written,omitempty"`
}
