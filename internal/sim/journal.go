package sim

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Call is one call as the simulator saw it.
type Call struct {
	// Seq numbers the calls from 1.
	Seq uint64    `json:"seq"`
	At  time.Time `json:"at"`
	// GlobalSeq orders the calls across all simulators of a process. At is not enough for that, because in synthetic
	// time a call and the call that it causes may have the same timestamp.
	GlobalSeq uint64 `json:"-"`
	// Name is health, deploy, status, record, records or delete. gRPC adds check (HealthService) and topology. Calls to
	// the simulated Kubernetes API server have names such as kube-get, kube-list, kube-patch and kube-delete. The
	// execution of a class's method is invoke. See also BlockedObjectCall.
	Name string `json:"name"`
	// Protocol is http, grpc or kubernetes.
	Protocol string `json:"protocol"`
	// Unit and Deployment are empty where the call names none.
	Unit       string `json:"unit,omitempty"`
	Deployment string `json:"deployment,omitempty"`
	// Object is the Kubernetes object that the call is about, such as deployments/NAME.
	Object         string `json:"object,omitempty"`
	Term           uint64 `json:"term,omitempty"`
	Generation     uint64 `json:"generation,omitempty"`
	CorrelationID  string `json:"correlation_id,omitempty"`
	IdempotencyKey string `json:"idempotency_key,omitempty"`
	Traceparent    string `json:"traceparent,omitempty"`
	// Status is the HTTP status of the response, even if the call hung and the caller never saw it.
	// A gRPC call has the equivalent HTTP status.
	Status int    `json:"status"`
	Effect Effect `json:"effect,omitempty"`
}

var lastOrder atomic.Uint64

// journal keeps the most recent calls, in the order in which they took effect, and counts all
// calls.
type journal struct {
	size int

	// mu guards what follows.
	mu     sync.Mutex
	calls  []Call
	last   uint64
	counts map[string]uint64
}

func newJournal(size int) *journal { return &journal{size: size, counts: map[string]uint64{}} }

func (j *journal) add(call Call) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last++
	j.counts[call.Name]++
	call.Seq, call.GlobalSeq = j.last, lastOrder.Add(1)
	if len(j.calls) >= 2*j.size {
		j.calls = append(j.calls[:0], j.calls[len(j.calls)-j.size+1:]...)
	}
	j.calls = append(j.calls, call)
}

func (j *journal) since(seq uint64) []Call {
	j.mu.Lock()
	defer j.mu.Unlock()
	begin := max(0, len(j.calls)-j.size)
	for begin < len(j.calls) && j.calls[begin].Seq <= seq {
		begin++
	}
	return append([]Call{}, j.calls[begin:]...)
}

// Calls returns the calls with a Seq above seq that the journal still holds, oldest first.
func (s *Sim) Calls(seq uint64) []Call { return s.journal.since(seq) }

// Counts returns the number of calls by name, including calls that the journal has dropped.
func (s *Sim) Counts() map[string]uint64 {
	s.journal.mu.Lock()
	defer s.journal.mu.Unlock()
	return maps.Clone(s.journal.counts)
}
