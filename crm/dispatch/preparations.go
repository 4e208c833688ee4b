package dispatch

import (
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
)

// preparations measures how long each cluster has been preparing for a deployment's change. A preparation consists of
// module downloads, backups and a pre-check, which calls the running revision's check to see whether the site is
// already failing.
type preparations struct {
	*scope

	mu sync.Mutex
	// byKey holds each deployment's preparations, by cluster.
	byKey map[string]map[string]preparation
}

type preparation struct {
	revision uint64
	began    time.Time
}

// ages returns how long each cluster has been preparing for a deployment's change.
func (x *preparations) ages(key string) map[string]time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	ages, now := make(map[string]time.Duration, len(x.byKey[key])), x.clock()
	for cluster, p := range x.byKey[key] {
		ages[cluster] = now.Sub(p.began)
	}
	return ages
}

// note records the start time for each cluster that a decision begins to prepare, and forgets the clusters that are no
// longer being prepared.
func (x *preparations) note(key string, d *decision.Decision) {
	x.mu.Lock()
	defer x.mu.Unlock()
	kept, now := make(map[string]preparation, len(d.PreparingClusters)), x.clock()
	for _, cluster := range d.PreparingClusters {
		if kept[cluster] = x.byKey[key][cluster]; kept[cluster].revision != d.Observed.Revision {
			kept[cluster] = preparation{d.Observed.Revision, now}
		}
	}
	keep(x.byKey, key, kept)
}

func (x *preparations) forget(key string) { x.note(key, &decision.Decision{}) }
