package platform

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// keptChanges is how many changes a cluster remembers for its watches.
const keptChanges = 1000

// changeLog holds the latest changes of a cluster's pods and Deployments.
type changeLog struct {
	// since is the resourceVersion after which the log is complete. It is 0, and nothing is logged, until the first
	// list request.
	since   uint64
	entries []loggedChange
	// grown is closed and set to nil by the next change, which wakes the watches.
	grown chan struct{}
}

type loggedChange struct {
	version uint64
	object  *resource
}

// touch gives a Kubernetes object a new resourceVersion. For a pod or a Deployment, it also logs the change and wakes
// the watches.
func (c *Cluster) touch(r *resource) {
	c.platform.number++
	r.version = c.platform.number
	log := &c.changes
	if log.since == 0 || r.kind != pods && r.kind != deployments {
		return
	}
	if log.entries = append(log.entries, loggedChange{r.version, r}); len(log.entries) > keptChanges {
		log.since, log.entries = log.entries[0].version, log.entries[1:]
	}
	if log.grown != nil {
		close(log.grown)
		log.grown = nil
	}
}

// TouchPods sends the watches a change event for every pod, as happens when the pods' machine fails.
func (c *Cluster) TouchPods() {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	for _, name := range c.names(pods) {
		c.touch(&c.pods[name].resource)
	}
}

// WatchEvents returns the metadata-only watch events after a resourceVersion, for the resources of a kind that match a
// label selector. version is the resourceVersion to continue from. more is closed when there may be further events.
func (c *Cluster) WatchEvents(plural, selected string, after uint64) (events []any, version uint64, more <-chan struct{}, err error) {
	s, err := parseSelector(selected)
	if err != nil {
		return nil, 0, nil, err
	}
	c.platform.enter()
	defer c.platform.mu.Unlock()
	log := &c.changes
	if log.since == 0 || after < log.since || after > c.platform.number {
		return nil, 0, nil, &Refusal{http.StatusGone, "Expired", "too old resource version"}
	}
	for _, change := range log.entries {
		if r := change.object; change.version > after && r.kind.plural == plural && s.matches(r.labels()) {
			event := "MODIFIED"
			if c.find(r.kind, r.name) != r && !slices.Contains(c.services, r) {
				event = "DELETED"
			}
			events = append(events, tree{"type": event, "object": tree{"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": tree{
				"name": r.name, "labels": clone(r.labels()), "resourceVersion": strconv.FormatUint(change.version, 10), "managedFields": managedFields,
			}}})
		}
	}
	if log.grown == nil {
		log.grown = make(chan struct{})
	}
	return events, c.platform.number, log.grown, nil
}

// managedFields is filler, with about the size of the managedFields that a real API server sends with each pod and
// Deployment.
var managedFields = []tree{{"manager": "kube-controller-manager", "fieldsV1": tree{"f:" + strings.Repeat("x", 2000): tree{}}}}

// RunEventsOnTime makes a timer run the scheduled events when they are due, until stop is called. Otherwise they run
// only at the next call to the platform.
func (p *Platform) RunEventsOnTime() (stop func()) {
	p.enter()
	defer p.mu.Unlock()
	p.watchers++
	p.setAlarm()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.watchers--; p.watchers == 0 && p.alarm != nil {
			p.alarm.Stop()
		}
	}
}

// setAlarm sets the timer that runs the next scheduled event, if a watch is open. The caller holds mu.
func (p *Platform) setAlarm() {
	if p.watchers == 0 || len(p.due) == 0 {
		return
	}
	if left := max(p.due[0].at.Sub(p.now), time.Millisecond); p.alarm == nil {
		p.alarm = time.AfterFunc(left, p.RunDueEvents)
	} else {
		p.alarm.Reset(left)
	}
}
