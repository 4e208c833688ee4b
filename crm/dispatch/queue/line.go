package queue

import (
	"slices"
	"sort"
)

// Priority says how soon a call gets its turn. The lowest value goes first.
type Priority uint8

const (
	// Mends is for repairs and returns.
	Mends Priority = iota
	// Finishes is for a release in a cluster where it has begun.
	Finishes
	// Begins is for a release that has yet to begin in a cluster. A unit that fails or takes long has it too, or
	// it would keep all others from beginning.
	Begins
	// Routine is for the looks at running units that nothing has asked for.
	Routine
	// Priorities is their number.
	Priorities
)

// String returns the label of a priority in metrics.
func (p Priority) String() string { return [...]string{"mend", "finish", "begin", "routine"}[p] }

// lowerShare gives one in this many turns to the lower priorities, so that none starves.
const lowerShare = 8

// Ticket is a call that waits for its turn.
type Ticket struct {
	Lane     LaneKey
	Key      string
	Priority Priority
	// Order sorts the tickets of a deployment: the calls of its oldest change in a cluster go first. Turns.Submit
	// replaces 0 with a number that comes last.
	Order uint64
	// Call is nil once it has started, or the ticket is withdrawn.
	Call func()
}

// line orders tickets. Within a priority the deployments alternate, so that a large one delays no small one. A ticket
// whose cluster has its limit of calls in flight steps aside until one of them ends.
type line [Priorities]rank

// rank holds the tickets of one priority.
type rank struct {
	// next lists the keys of tickets, in the order of their turns. It begins with the fresh ones, which have not
	// had a turn yet.
	next    []string
	fresh   int
	tickets map[string][]*Ticket
	// served counts the turns in a row for which a lower priority has waited.
	served int
}

func (l *line) push(t *Ticket) {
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
func (l *line) pop() *Ticket {
	var chosen *rank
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

func (r *rank) pop() *Ticket {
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
