package changefeed

import (
	"cmp"
	"slices"
	"time"
)

// Status is what a collector knows of its sites.
type Status struct {
	// Saved is how far the stored files reach, or when the collector met a site of which they have nothing.
	Saved map[string]time.Time
	// Behind says why sites need attention.
	Behind map[string]string
	// Decided has the volume that was read last, or "" if it is not known yet whether that follows a loss. It lacks the
	// sites whose changes can't be collected.
	Decided map[string]string
}

// judgeLag passes on how far each site is saved and decided, and which online sites are behind.
func (c *collector) judgeLag(s *Subject) {
	saved, behind := map[string]time.Time{}, map[string]string{}
	decided := make(map[string]string, len(c.sites))
	for cluster, site := range c.sites {
		if !site.isRefused {
			decided[cluster] = site.decidedVolume()
		}
		_, runs := slices.BinarySearch(s.Clusters, cluster)
		runs = runs && !(s.IsOptional && site.isRefused)
		site.noteLink(runs, cluster == "" || !c.deps.Offline(cluster))
		if runs {
			saved[cluster] = site.savedAt
		}
		why := site.NotCollected
		if c.unwritten != nil {
			why = c.deps.Describe(c.unwritten, "")
		}
		switch {
		case time.Since(site.savedAt) < behindAfter:
		case time.Since(site.onlineSince) >= behindAfter:
			behind[cluster] = "its changes are not collected: " + cmp.Or(why, "the transfer takes long, or waits for its turn")
		case site.vainVisits >= mostVainVisits:
			behind[cluster] = "its changes are not collected: it is online only for moments"
		}
	}
	c.deps.Report(Status{saved, behind, decided})
}

// noteLink notes whether the class runs at the site, and whether that answers.
func (site *source) noteLink(runs, isOnline bool) {
	if !runs {
		site.vainVisits = 0
	} else if site.isOnline && !isOnline {
		site.vainVisits++
	}
	site.isOnline = runs && isOnline
	if !site.isOnline || site.onlineSince.IsZero() {
		site.onlineSince = time.Now()
	}
}

// decidedVolume returns the volume that was read last, or "" if it is not known yet whether that follows a loss.
func (site *source) decidedVolume() string {
	if site.Epoch == "" || site.IsUndecided() {
		return ""
	}
	return site.volumeID
}
