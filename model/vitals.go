package model

import (
	"fmt"
	"strings"
	"time"
)

// SiteVitals are the figures of a site's machines. The leader asks the agent for them once a minute, and keeps them
// in memory. A change of the figures alone is never written.
type SiteVitals struct {
	// At is when the leader got them.
	At time.Time `json:"at"`
	// Disk is the fullest disk. It is nil if the agent runs outside a pod.
	Disk *SiteDisk `json:"disk,omitempty"`
	// ClockAhead is how many seconds the site's clock is ahead of the leader's.
	ClockAhead int64 `json:"clock_ahead_seconds"`
	// DiskLow and ClockWrong mean that the figure needs attention.
	DiskLow    bool `json:"disk_low,omitempty"`
	ClockWrong bool `json:"clock_wrong,omitempty"`
	// EvictedFor is "disk" or "memory" while the lack of that keeps evicted pods from starting again.
	EvictedFor string     `json:"evicted_for,omitempty"`
	Images     SiteImages `json:"images,omitzero"`
	// Attention says for people what needs attention, and what to do. It is empty if all is well.
	Attention string `json:"attention,omitempty"`
}

// SiteDisk is the file system of a volume at a site.
type SiteDisk struct {
	DiskSpace
	// Claim is a claim on it. It is empty for the disk of an agent without a volume.
	Claim string `json:"claim,omitempty"`
	// Shared means that the claim is only a folder on a machine's disk, so its size has no effect.
	Shared bool `json:"shared,omitempty"`
}

// ReasonPodsEvicted is the reason of the event about SiteVitals.EvictedFor, and then also of ConditionReachable.
const ReasonPodsEvicted = "PodsEvicted"

// IsEvicted reports whether a site of the deployment is unreachable because its pods were evicted.
func (d *Deployment) IsEvicted() bool {
	return d.condition(ConditionReachable).Reason == ReasonPodsEvicted
}

// Eviction says why the pods of a site with a connected agent were evicted, or returns "".
func (h ClusterHealth) Eviction() string {
	if h.Vitals == nil || h.Agent == nil || !h.Agent.Connected {
		return ""
	}
	return h.Vitals.EvictionText()
}

// WithoutClaim returns the health as the users of single projects may read it. The name of a claim contains that of its
// deployment, which may be in another project.
func (h ClusterHealth) WithoutClaim() ClusterHealth {
	if h.Vitals == nil || h.Vitals.Disk == nil || h.Vitals.Disk.Claim == "" {
		return h
	}
	vitals, disk := *h.Vitals, *h.Vitals.Disk
	hidden := strings.NewReplacer(" claim "+disk.Claim+" ", " a claim ", " pvc "+disk.Claim, " pvc CLAIM")
	disk.Claim = ""
	vitals.Disk, vitals.Attention = &disk, hidden.Replace(vitals.Attention)
	h.Vitals, h.Trouble.Why = &vitals, hidden.Replace(h.Trouble.Why)
	return h
}

// EvictionText explains EvictedFor to people, or returns "".
func (v *SiteVitals) EvictionText() string {
	switch v.EvictedFor {
	case "":
		return ""
	case "disk":
		return "the kubelet has evicted pods, because the machine's disk is almost full: free some space on it"
	}
	return "the kubelet has evicted pods, because the machine lacks " + v.EvictedFor
}

// ClockText says how far off the site's clock is. The measurement is good to a few seconds.
func (v *SiteVitals) ClockText() string {
	switch ahead := time.Duration(v.ClockAhead) * time.Second; {
	case ahead.Abs() <= 5*time.Second:
		return "right"
	case ahead < 0:
		return fmt.Sprint(ahead.Abs(), " behind")
	default:
		return fmt.Sprint(ahead, " ahead")
	}
}
