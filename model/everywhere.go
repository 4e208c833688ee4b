package model

import (
	"fmt"
	"strings"
)

// Everywhere reports whether the deployment asks for placement.everywhere.
func (d *Deployment) Everywhere() bool { return d.Placement != nil && d.Placement.Everywhere }

// Sites returns the counts of a deployment that runs everywhere, and nil for any other.
func (d *Deployment) Sites() *SiteCounts {
	if d.Status == nil {
		return nil
	}
	return d.Status.Sites
}

// SiteState is the state of a deployment in one of its sites.
type SiteState string

const (
	// SiteRunning: the newest revision runs there.
	SiteRunning SiteState = "running"
	// SiteOffline: the cluster does not answer.
	SiteOffline SiteState = "offline"
	// SiteFailing: the cluster answers, and can't run its unit.
	SiteFailing SiteState = "failing"
	// SiteHeld: nothing changes there until a user acts.
	SiteHeld SiteState = "held"
	// SiteChanging: a unit is starting, changing or being deleted.
	SiteChanging SiteState = "changing"
	// SiteWaiting: the rollout has not reached the site.
	SiteWaiting SiteState = "waiting"
)

// MaxWorstSites limits SiteCounts.Worst.
const MaxWorstSites = 10

// SiteCounts is the status of a deployment that runs everywhere. Each site counts under one SiteState.
type SiteCounts struct {
	Total    uint32 `json:"total"`
	Running  uint32 `json:"running"`
	Offline  uint32 `json:"offline,omitempty"`
	Failing  uint32 `json:"failing,omitempty"`
	Held     uint32 `json:"held,omitempty"`
	Changing uint32 `json:"changing,omitempty"`
	Waiting  uint32 `json:"waiting,omitempty"`
	// Queued counts those of Changing that wait in the leader's queue for their first call.
	Queued uint32 `json:"queued,omitempty"`
	// Serving counts the sites that answer, are not failing, and have a running unit of any revision.
	Serving uint32 `json:"serving,omitempty"`
	// Worst lists the first sites that are failing, held, waiting without a unit, or offline, in that order.
	Worst []SiteTrouble `json:"worst,omitempty"`
}

// SiteTrouble says why a site does not run the newest revision.
type SiteTrouble struct {
	Cluster string    `json:"cluster"`
	State   SiteState `json:"state"`
	Why     string    `json:"why"`
}

// Of returns the counter of a state.
func (c *SiteCounts) Of(state SiteState) *uint32 {
	switch state {
	case SiteOffline:
		return &c.Offline
	case SiteFailing:
		return &c.Failing
	case SiteHeld:
		return &c.Held
	case SiteChanging:
		return &c.Changing
	case SiteWaiting:
		return &c.Waiting
	default:
		return &c.Running
	}
}

// String returns a text such as "987 of 1000 sites; 11 offline, 2 failing".
func (c *SiteCounts) String() string {
	var others []string
	for _, state := range []SiteState{SiteOffline, SiteFailing, SiteHeld, SiteChanging, SiteWaiting} {
		n := *c.Of(state)
		if state == SiteChanging {
			n -= min(n, c.Queued)
		}
		if n > 0 {
			others = append(others, fmt.Sprintf("%d %s", n, state))
		}
	}
	if c.Queued > 0 {
		others = append(others, fmt.Sprintf("%d queued", c.Queued))
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %s; %s", c.Running, Counted(int(c.Total), "site"), strings.Join(others, ", ")), "; ")
}

// ServingText says whether the sites work, as in "27 serving (3 updated), 1 failing, 2 offline". String says how
// far a rollout has come.
func (c *SiteCounts) ServingText() string {
	if c.Serving == 0 || c.Running == c.Total {
		return c.String()
	}
	text := fmt.Sprintf("%d serving", c.Serving)
	if 0 < c.Running && c.Running < c.Serving {
		text += fmt.Sprintf(" (%d updated)", c.Running)
	}
	starting := c.Total - min(c.Total, c.Serving+c.Failing+c.Offline)
	for i, word := range []string{"failing", "offline", "not running yet"} {
		if count := []uint32{c.Failing, c.Offline, starting}[i]; count > 0 {
			text += fmt.Sprintf(", %d %s", count, word)
		}
	}
	if c.Held > 0 {
		text += fmt.Sprintf("; %d held", c.Held)
	}
	return text
}

// everywhere refuses the settings that choose among clusters, or join their data grids.
func (c *checker) everywhere(d *Deployment) {
	if !d.Everywhere() {
		return
	}
	const all, own = "the deployment runs in every cluster that matches", "each site has its own objects"
	refuse := func(set bool, field, why string) {
		if set {
			c.reportAt("everywhere", "can't be combined with %s, because %s", field, why)
		}
	}
	refuse(d.Placement.Clusters != nil, "placement.clusters", all)
	refuse(len(d.Placement.Spread) > 0, "placement.spread", all)
	refuse(d.Failover != nil && d.Failover.Enabled, "failover.enabled", own)
	refuse(d.ODGM != nil && d.ODGM.ShardType != nil && *d.ODGM.ShardType != "none", "an odgm.shard_type other than none", own)
}
