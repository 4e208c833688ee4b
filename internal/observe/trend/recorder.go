// Package trend keeps a node's metrics of the last hour in memory, and adds up those of all nodes. It serves the small
// graphs of the web console. Use Prometheus for longer periods or finer detail.
//
// Counting takes no lock. A mutex guards the ring buffer of minutes, which is written once every Interval.
package trend

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Interval is how often a node must call Sample.
	Interval = 10 * time.Second
	// minutes is the length of the ring buffer, which has one element for each minute.
	minutes = 60
)

// bounds are the upper bounds of the latency buckets. One more bucket counts all slower requests.
// Nodes of different releases add up their buckets, so the bounds must not change.
var bounds = [...]time.Duration{
	250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

const buckets = len(bounds) + 1

// Minute is what one node counted in one minute. Nodes send it to each other as JSON.
type Minute struct {
	// UnixMinute counts minutes since 1970, by the node's clock.
	UnixMinute int64 `json:"number"`
	// Seconds is how much of the minute the counts cover.
	Seconds float32 `json:"seconds"`
	// WasLeader means that the node was the leader for some of that time.
	WasLeader bool `json:"led,omitempty"`
	// Units is the last number of running units, or -1 if the node was not ready.
	Units int32 `json:"units"`
	// Changes counts the writes that the node proposed.
	Changes uint32 `json:"changes,omitempty"`
	// Edits counts the requests that changed a package, a deployment or a cluster.
	Edits    uint32 `json:"edits,omitempty"`
	CRMCalls uint32 `json:"crm_calls,omitempty"`
	// Requests counts the API requests in each latency bucket.
	Requests [buckets]uint32 `json:"requests"`
}

// Reading is the state of a node at the time of a sample.
type Reading struct {
	// Ready means that the node's view of the units is up to date. Units is ignored otherwise.
	Ready, IsLeader bool
	Units           int
	// CRMCalls counts all calls since the node started.
	CRMCalls uint64
}

// Recorder counts what a node does. Create it with NewRecorder.
type Recorder struct {
	changes, edits atomic.Uint32
	requests       [buckets]atomic.Uint32

	mu       sync.Mutex // guards the fields below
	ring     [minutes]Minute
	sampled  time.Time
	crmCalls uint64
}

// NewRecorder returns a recorder that counts from now on.
func NewRecorder(now time.Time) *Recorder { return &Recorder{sampled: now} }

// CountWrite counts a write that this node proposed.
func (r *Recorder) CountWrite() { r.changes.Add(1) }

// CountEdit counts a request that changed a package, deployment or cluster.
func (r *Recorder) CountEdit() { r.edits.Add(1) }

// ObserveRequest counts a request and its duration.
func (r *Recorder) ObserveRequest(took time.Duration) {
	bucket, _ := slices.BinarySearch(bounds[:], took)
	r.requests[bucket].Add(1)
}

// Sample moves the counts since the last sample into the ring.
func (r *Recorder) Sample(now time.Time, read Reading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	elapsed := now.Sub(r.sampled)
	number := now.Unix() / 60
	m := &r.ring[number%minutes]
	if m.UnixMinute != number {
		*m = Minute{UnixMinute: number}
	}
	m.Seconds += float32(elapsed.Seconds())
	m.WasLeader = m.WasLeader || read.IsLeader
	m.Units = -1
	if read.Ready {
		m.Units = int32(read.Units)
	}
	m.Changes += r.changes.Swap(0)
	m.Edits += r.edits.Swap(0)
	m.CRMCalls += uint32(read.CRMCalls - r.crmCalls)
	for i := range m.Requests {
		m.Requests[i] += r.requests[i].Swap(0)
	}
	r.sampled, r.crmCalls = now, read.CRMCalls
}

// Minutes returns the minutes in the ring, in no particular order.
func (r *Recorder) Minutes() []Minute {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.ring[:]), func(m Minute) bool { return m.Seconds <= 0 })
}
