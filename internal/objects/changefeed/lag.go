package changefeed

import (
	"cmp"
	"slices"
	"time"
)

// Status says how far a collector has got with storing the changed objects of each of a deployment's sites.
type Status struct {
	// SavedUntil maps each site to the time up to which its changes are stored. If none are stored yet, the time is
	// when the collector first saw the site.
	SavedUntil map[string]time.Time
	// LagReasons maps each lagging site to a message that says why its changes are not collected.
	LagReasons map[string]string
	// LossCheckedVolumes maps each site to the id of the volume whose changes were read last. The id is "" until the
	// leader knows whether that volume replaced another one, and whether data was lost by that. Sites whose changes
	// can't be collected have no entry.
	LossCheckedVolumes map[string]string
}

// reportStatus computes the Status of all sites, including which sites are lagging, and passes it to Deps.ReportStatus.
func (c *collector) reportStatus(s *Subject) {
	saved, behind := map[string]time.Time{}, map[string]string{}
	decided := make(map[string]string, len(c.sites))
	for cluster, site := range c.sites {
		if !site.isRefused {
			decided[cluster] = site.decidedVolume()
		}
		_, runs := slices.BinarySearch(s.Clusters, cluster)
		runs = runs && !(s.IsOptional && site.isRefused)
		site.noteLink(runs, cluster == "" || !c.deps.IsOffline(cluster))
		if runs {
			saved[cluster] = site.savedAt
		}
		why := site.LastError
		if c.unwritten != nil {
			why = c.deps.DescribeError(c.unwritten, "")
		}
		switch {
		case time.Since(site.savedAt) < behindAfter:
		case time.Since(site.onlineSince) >= behindAfter:
			behind[cluster] = "its changes are not collected: " + cmp.Or(why, "the transfer takes long, or waits for its turn")
		case site.missedReads >= maxMissedReads:
			behind[cluster] = "its changes are not collected: it is online only for moments"
		}
	}
	c.deps.ReportStatus(Status{saved, behind, decided})
}

// noteLink records whether the class runs at the site and whether the site is online, and counts the site's
// disconnections.
func (site *source) noteLink(runs, isOnline bool) {
	if !runs {
		site.missedReads = 0
	} else if site.isOnline && !isOnline {
		site.missedReads++
	}
	site.isOnline = runs && isOnline
	if !site.isOnline || site.onlineSince.IsZero() {
		site.onlineSince = time.Now()
	}
}

// decidedVolume returns the id of the volume whose changes were read last. It returns "" until the leader knows whether
// that volume replaced another one, and whether data was lost by that.
func (site *source) decidedVolume() string {
	if site.Epoch == "" || site.HasPendingLossCheck() {
		return ""
	}
	return site.volumeID
}
