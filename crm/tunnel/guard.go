package tunnel

import "github.com/oprc/oprc-pm/model"

// A guard runs the image of an agent, so the rule of protocol.go holds here too: later releases may only add.

// GuardPath answers a GET with a GuardImage. An agent of release 0.10 or earlier answers 404.
const GuardPath = "/guard"

// GuardImage is the image of the running agent, which has the commands of a guard. It is empty outside a pod.
type GuardImage struct {
	Image       string           `json:"image,omitempty"`
	PullSecrets []map[string]any `json:"pull_secrets,omitempty"`
}

// GuardPort is where a guard listens, on the loopback address of its pod. It answers any byte with a GuardReport.
const GuardPort = 17480

// GuardReport is what a guard knows of its volume.
type GuardReport struct {
	Disk model.UnitDisk `json:"disk"`
	// Space is that of the volume's file system. Held is the part of it that the volume's files take.
	Space model.DiskSpace `json:"space"`
	Held  int64           `json:"held"`
}
