package health

import (
	"container/heap"
	"math/rand/v2"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// entry is what the monitor keeps about one cluster during a run, which is one term as the leader. The run's mutex
// guards it.
type entry struct {
	spec  model.Cluster
	state state
	// untouched means that no probe or call has been observed since the state was built from the recorded health.
	untouched bool

	// due is when the next probe starts. The entry is in queue, at position, unless a probe is in
	// flight. again requests another probe right after that one.
	due      time.Time
	queue    *queue
	position int
	again    bool
	// held blocks calls until a test request has shown whether the CRM accepts our fencing terms. fence is the stored
	// record of which control plane the CRM obeys, and which offset we add to our term for it. Calls also wait while
	// fence differs from the one in state, which is not stored yet.
	held  bool
	fence model.ClusterFence
	// changed means that the cluster's settings have changed, and its new client may not exist yet.
	changed bool
	// moved is when the cluster's connection settings or its client last changed. A call that began earlier may have
	// gone to a different CRM.
	moved time.Time
	// absent counts the consecutive probes that found no CRM client for the cluster. begun is when the last probe
	// started.
	absent int
	begun  time.Time
	// vitalsAsked is when the site was last asked for its vitals (such as disk usage and clock offset).
	vitalsAsked time.Time
	guards      guardDigests
	// written holds, for each PersistentVolumeClaim, a fingerprint that changes when the data grid writes to the
	// volume. It comes from the last vitals (kube.Vitals.WriteFingerprints). writtenAt is when those vitals were
	// requested.
	written   map[string]string
	writtenAt time.Time
}

// queue is a heap of entries, ordered by the time of their next probe.
type queue struct{ entries []*entry }

func (q *queue) Len() int           { return len(q.entries) }
func (q *queue) Less(a, b int) bool { return q.entries[a].due.Before(q.entries[b].due) }

func (q *queue) Swap(a, b int) {
	q.entries[a], q.entries[b] = q.entries[b], q.entries[a]
	q.entries[a].position, q.entries[b].position = a, b
}

func (q *queue) Push(x any) {
	e := x.(*entry)
	e.queue, e.position = q, len(q.entries)
	q.entries = append(q.entries, e)
}

func (q *queue) Pop() any {
	last := len(q.entries) - 1
	e := q.entries[last]
	q.entries[last] = nil
	q.entries = q.entries[:last]
	e.queue = nil
	return e
}

// schedule decides which cluster is probed next. Suspect clusters, which may not answer, have their
// own queue and at most half of the workers. So however many clusters hang, the others are probed
// on time.
type schedule struct {
	workers        int
	sure, suspects queue
	// busy counts the probes in flight. doubtful counts how many of them go to suspect clusters.
	busy, doubtful int
}

// add puts e into the queue it belongs to, or moves it there.
func (s *schedule) add(e *entry, due time.Time) {
	s.drop(e)
	e.due = due
	if e.state.suspect() {
		heap.Push(&s.suspects, e)
	} else {
		heap.Push(&s.sure, e)
	}
}

// drop takes e out of its queue, if it is in one.
func (s *schedule) drop(e *entry) {
	if e.queue != nil {
		heap.Remove(e.queue, e.position)
	}
}

// take removes and returns the entry to probe now, and whether it is suspect. If there is none, it
// returns how long to wait; a negative value means until something changes.
func (s *schedule) take(now time.Time) (e *entry, doubtful bool, wait time.Duration) {
	if s.busy >= s.workers {
		return nil, false, -1
	}
	next := s.sure.first()
	if s.doubtful < max(1, s.workers/2) {
		if other := s.suspects.first(); next == nil || other != nil && other.due.Before(next.due) {
			next = other
		}
	}
	if next == nil {
		return nil, false, -1
	}
	if wait := next.due.Sub(now); wait > 0 {
		return nil, false, wait
	}
	doubtful = next.queue == &s.suspects
	s.drop(next)
	s.busy++
	if doubtful {
		s.doubtful++
	}
	return next, doubtful, 0
}

// done releases the worker of a finished probe. doubtful is what take returned for that probe.
func (s *schedule) done(doubtful bool) {
	s.busy--
	if doubtful {
		s.doubtful--
	}
}

func (q *queue) first() *entry {
	if len(q.entries) == 0 {
		return nil
	}
	return q.entries[0]
}

// A new leader spreads its first probes of healthy clusters, so that about clustersPerProbeWindow start in each
// firstProbeWindow. Clusters that are not recorded as healthy are all probed within the first window.
const (
	firstProbeWindow       = 250 * time.Millisecond
	clustersPerProbeWindow = 100
)

// firstDelay returns the delay before a new leader first probes a cluster. It is short for a cluster that is not
// recorded as healthy, and otherwise grows with the number of clusters. Until that probe, readers see only what an
// earlier leader recorded.
func firstDelay(cfg Config, s *state, clusters int) time.Duration {
	within := firstProbeWindow
	if s.health.Status == model.ClusterHealthy {
		within = firstProbeWindow * time.Duration(1+clusters/clustersPerProbeWindow)
	}
	return rand.N(min(within, cfg.Interval))
}

// secondDelay returns the time between a new leader's first and second probe of a cluster. Unlike the first probes, the
// second ones are spread over the interval. A cluster that did not answer gets the usual delay, so that one glitch at
// the start does not look like two.
func secondDelay(cfg Config, s *state) time.Duration {
	if s.suspect() {
		return delay(cfg, s)
	}
	return rand.N(cfg.Interval)
}

// delay returns the time from the start of one probe to the start of the next. A failed probe is retried soon, up to
// FailureThreshold times. A cluster that answers calls but not probes never gets an open circuit, so after those
// retries it returns to the normal interval.
func delay(cfg Config, s *state) time.Duration {
	switch agent := s.health.Agent; {
	case agent != nil && s.circuit == model.CircuitOpen && (!agent.Connected || s.health.IsSilent()):
		// Keep probing a lost site often. While the site's agent has no tunnel to us, a probe causes no traffic at the
		// site, and it detects when the tunnel is back. A site that has only just stopped answering must also be probed
		// when its SiteGracePeriod ends, to mark it Unhealthy on time.
		return wait.Jitter(min(cfg.Interval, openDelay(cfg, s.tries)), 0.1)
	case agent != nil && agent.Connected && s.isWell():
		return wait.Jitter(cfg.SiteInterval(), 0.1)
	case s.circuit == model.CircuitOpen:
		return wait.Jitter(openDelay(cfg, s.tries), 0.1)
	case s.probes.count > 0 && s.probes.count < cfg.FailureThreshold:
		return wait.Jitter(cfg.retryAfter(), 0.1)
	}
	return wait.Jitter(cfg.Interval, 0.1)
}

// isWell reports whether the cluster answers and is Healthy, and we know whether we can access its Kubernetes API. Such
// a cluster may be probed less often.
func (s *state) isWell() bool {
	return !s.suspect() && s.health.Status == model.ClusterHealthy && !s.health.AccessUnknown
}

// batched rounds the delay of a routine probe so that several probes start together, because waking up costs an idle
// leader more than a probe does. It rounds toward Interval, so the result stays within the jitter.
func batched(cfg Config, after time.Duration) time.Duration {
	step := cfg.Interval / 20
	if after < cfg.Interval {
		after += step
	}
	return time.Until(time.Now().Add(after).Truncate(step))
}

// openDelay returns how long an open circuit waits after the given number of failed probes.
func openDelay(cfg Config, tries int) time.Duration {
	return wait.Backoff(tries, cfg.OpenTimeout, min(max(cfg.OpenTimeout, cfg.RetryTimeout), cfg.MaxOpenInterval))
}
