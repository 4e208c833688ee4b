package queue

import (
	"slices"
	"sort"
)

// Priority determines which queued call starts first. The lowest value goes first.
type Priority uint8

const (
	// PriorityRepair is for repairs, failovers and rollbacks.
	PriorityRepair Priority = iota
	// PriorityInProgress is for the calls of a release in a cluster where that release has already begun.
	PriorityInProgress
	// PriorityNew is for a release that has not begun in a cluster yet. A failing or slow unit also gets this priority,
	// or it would keep all other releases from beginning.
	PriorityNew
	// PriorityRoutine is for the periodic polls of running units.
	PriorityRoutine
	// NumPriorities is the number of priorities.
	NumPriorities
)

// String returns the label of a priority in metrics.
func (p Priority) String() string { return [...]string{"mend", "finish", "begin", "routine"}[p] }

// lowerShare keeps the lower priorities from starving: they get one of every lowerShare calls that are started.
const lowerShare = 8

// Ticket is a call that is queued in a CallLimiter.
type Ticket struct {
	// Limit selects the per-cluster concurrency limit that applies to the call.
	Limit LimitKey
	// Key is the key of the deployment that the call is for. Within a priority, the keys are served round-robin.
	Key      string
	Priority Priority
	// Order sorts the tickets of one deployment, so that the calls of its oldest change go first. CallLimiter.Submit
	// replaces 0 with a number that sorts last.
	Order uint64
	// Call makes the call. It is set to nil when the call starts or the ticket is withdrawn.
	Call func()
}

// ticketQueue orders tickets by priority. Within a priority the deployments are served round-robin, so that a large
// deployment does not delay a small one. If a ticket's cluster has reached its limit of calls in flight, CallLimiter
// sets the ticket aside until one of those calls ends.
type ticketQueue [NumPriorities]priorityLevel

// priorityLevel holds the tickets of one priority.
type priorityLevel struct {
	// next lists the deployment keys that have tickets, in the order in which they are served. fresh is the number of
	// keys at the front of next that have not been served yet.
	next    []string
	fresh   int
	tickets map[string][]*Ticket
	// served counts the tickets taken in a row from this priority while a lower priority was waiting.
	served int
}

func (l *ticketQueue) push(t *Ticket) {
	r := &l[t.Priority]
	own := r.tickets[t.Key]
	if len(own) == 0 {
		r.next, r.fresh = slices.Insert(r.next, r.fresh, t.Key), r.fresh+1
	}
	if r.tickets == nil {
		r.tickets = map[string][]*Ticket{}
	}
	r.tickets[t.Key] = slices.Insert(own, sort.Search(len(own), func(i int) bool { return own[i].Order > t.Order }), t)
}

// pop removes the next ticket. It returns nil if there is none.
func (l *ticketQueue) pop() *Ticket {
	var chosen *priorityLevel
	for i := range l {
		if len(l[i].next) == 0 {
			continue
		}
		if chosen != nil {
			chosen.served = (chosen.served + 1) % lowerShare
			if chosen.served != 0 {
				break // otherwise this turn goes to a lower priority
			}
		}
		chosen = &l[i]
	}
	if chosen == nil {
		return nil
	}
	return chosen.pop()
}

func (r *priorityLevel) pop() *Ticket {
	key := r.next[0]
	own := r.tickets[key]
	t := own[0]
	r.fresh = max(0, r.fresh-1)
	own[0], r.next = nil, r.next[1:]
	if len(own) > 1 {
		r.tickets[key], r.next = own[1:], append(r.next, key)
	} else {
		delete(r.tickets, key)
	}
	return t
}
