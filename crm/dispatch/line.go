package dispatch

import (
	"slices"
	"sort"
)

// priority says how soon a call gets its turn. The lowest value goes first.
type priority uint8

const (
	// mends is for repairs and returns.
	mends priority = iota
	// finishes is for a release in a cluster where it has begun.
	finishes
	// begins is for a release that has yet to begin in a cluster. A unit that fails or takes long has it too, or
	// it would keep all others from beginning.
	begins
	// routine is for the looks at running units that nothing has asked for.
	routine
	// priorities is their number.
	priorities
)

// String returns the label of a priority in metrics.
func (p priority) String() string { return [...]string{"mend", "finish", "begin", "routine"}[p] }

// lowerShare gives one in this many turns to the lower priorities, so that none starves.
const lowerShare = 8

// ticket is a call that waits for its turn.
type ticket struct {
	lane       laneKey
	deployment string
	priority   priority
	// order sorts the tickets of a deployment. With 0, the ticket comes last.
	order uint64
	// call is nil once it has started, or the ticket is withdrawn.
	call func()
}

// line orders tickets. Within a priority the deployments alternate, so that a large one delays no small one.
type line [priorities]rank

// rank holds the tickets of one priority.
type rank struct {
	// next lists the keys of tickets, in the order of their turns. It begins with the fresh ones, which have not
	// had a turn yet.
	next    []string
	fresh   int
	tickets map[string][]*ticket
	// served counts the turns in a row for which a lower priority has waited.
	served int
}

func (l *line) push(t *ticket) {
	r := &l[t.priority]
	own := r.tickets[t.deployment]
	if len(own) == 0 {
		r.next, r.fresh = slices.Insert(r.next, r.fresh, t.deployment), r.fresh+1
	}
	if r.tickets == nil {
		r.tickets = map[string][]*ticket{}
	}
	r.tickets[t.deployment] = slices.Insert(own, sort.Search(len(own), func(i int) bool { return own[i].order > t.order }), t)
}

// pop removes the next ticket. It returns nil if there is none.
func (l *line) pop() *ticket {
	var chosen *rank
	for i := range l {
		if len(l[i].next) == 0 {
			continue
		}
		if chosen != nil {
			if chosen.served = (chosen.served + 1) % lowerShare; chosen.served != 0 {
				break
			}
		}
		chosen = &l[i]
	}
	if chosen == nil {
		return nil
	}
	return chosen.pop()
}

func (r *rank) pop() *ticket {
	key := r.next[0]
	own := r.tickets[key]
	t := own[0]
	r.fresh = max(0, r.fresh-1)
	if own[0], r.next = nil, r.next[1:]; len(own) > 1 {
		r.tickets[key], r.next = own[1:], append(r.next, key)
	} else {
		delete(r.tickets, key)
	}
	return t
}
