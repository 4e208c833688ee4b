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
	// since is the version after which the log is complete. It is 0 until somebody lists.
	since   uint64
	entries []loggedChange
	// grown is closed and dropped by the next change.
	grown chan struct{}
}

type loggedChange struct {
	version uint64
	object  *resource
}

// touch gives an object a new version, and tells the watches.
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

// TouchPods tells the watches that all pods have changed, as they do with a fault of their machine.
func (c *Cluster) TouchPods() {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	for _, name := range c.names(pods) {
		c.touch(&c.pods[name].resource)
	}
}

// Changes returns the events of a watch of a kind's metadata after a version, and the version that they lead
// to. more is closed when there may be further events.
func (c *Cluster) Changes(plural, selected string, after uint64) (events []any, version uint64, more <-chan struct{}, err error) {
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

// managedFields has about the size that a real API server sends with each pod and Deployment.
var managedFields = []tree{{"manager": "kube-controller-manager", "fieldsV1": tree{"f:" + strings.Repeat("x", 2000): tree{}}}}

// KeepRunning makes things happen on time, until stop is called. Otherwise they happen when somebody asks.
func (p *Platform) KeepRunning() (stop func()) {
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

// setAlarm schedules Settle for the next event. The caller holds mu.
func (p *Platform) setAlarm() {
	if p.watchers == 0 || len(p.due) == 0 {
		return
	}
	if left := max(p.due[0].at.Sub(p.now), time.Millisecond); p.alarm == nil {
		p.alarm = time.AfterFunc(left, p.Settle)
	} else {
		p.alarm.Reset(left)
	}
}
