package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// watchChanges tracks the changes that are watched. Each has a number (from 1), which is also the
// package version that it writes, so every event identifies its change.
type watchChanges struct {
	docs *bulk
	// operation is the name of the watch in errors.
	operation string
	epoch     time.Time
	// last is the number of the newest change.
	last atomic.Int64
	// For each change, by number: its package, and when it was sent and acknowledged, relative to
	// epoch.
	doc         []int32
	sent, acked []atomic.Int64
	// order holds the change numbers in the order of the events. The first watcher to reach a
	// position sets it; all others must see the same number there.
	order []atomic.Int32
	// tail is the offset of the version from the end of an event's data. It is 0 until the first
	// event is seen.
	tail atomic.Int64
	// checked is the position up to which order has been checked. newest holds the latest change
	// number of each package at that position.
	checked int
	newest  []int32
}

// newWatchChanges allocates room for most changes. Number 0 is unused, because the initial version
// does not come from a change.
func newWatchChanges(docs *bulk, operation string, most int) *watchChanges {
	return &watchChanges{
		docs: docs, operation: operation, epoch: time.Now(),
		doc: make([]int32, most+1), sent: make([]atomic.Int64, most+1), acked: make([]atomic.Int64, most+1),
		order: make([]atomic.Int32, most+1), newest: make([]int32, len(docs.docs)),
	}
}

// firstChange is the version of the first change: the one that fill stored is 1.
const firstChange = 1

// subject returns a subject that makes changes in p with the given number of clients.
func (c *watchChanges) subject(name string, p *plane, clients int) *Subject {
	return &Subject{
		Name: name, Labels: map[string]string{"workload": "put"}, Processes: p.Processes(),
		Open: func(i int) Session { return &changeSession{Connection: p.connect(i), changer: c.changer(i, clients)} },
	}
}

// changer makes the changes of one client, to packages that no other client changes.
type changer struct {
	changes         *watchChanges
	random          *rand.Rand
	client, clients int

	// n is the number of the current change, and i the number of its package.
	n    int64
	i    int
	body []byte
}

func (c *watchChanges) changer(client, clients int) changer {
	return changer{changes: c, random: newRand(client), client: client, clients: clients}
}

// next picks a package and builds its next version, which is about to be sent.
func (c *changer) next(now time.Time) error {
	all := c.changes
	c.n = all.last.Add(1)
	if int(c.n) >= len(all.doc) {
		return fmt.Errorf("change %d is more than there should be", c.n)
	}
	c.i = ownPackage(c.random, len(all.docs.docs), c.client, c.clients)
	version := uint32(c.n + firstChange)
	all.doc[c.n] = int32(c.i)
	all.docs.docs[c.i].proposed.Store(version)
	all.sent[c.n].Store(int64(now.Sub(all.epoch)))
	c.body = all.docs.appendBody(c.body[:0], c.i, uint64(version))
	return nil
}

// acknowledged records that the change was acknowledged.
func (c *changer) acknowledged() {
	all := c.changes
	all.docs.docs[c.i].acked.Store(uint32(c.n + firstChange))
	all.acked[c.n].Store(int64(time.Since(all.epoch)))
}

// changeSession makes changes in a control plane.
type changeSession struct {
	*Connection
	changer
	uri []byte
}

// Do implements Session.
func (s *changeSession) Do(ctx context.Context, began time.Time) error {
	if err := s.next(began); err != nil {
		return err
	}
	docs := s.changes.docs
	s.uri = docs.appendPath(s.uri[:0], s.i)
	setPut(&s.req, s.uri, s.body)
	s.req.Header.SetHost(s.addr)
	if err := s.roundTrip(ctx, began); err != nil {
		return err
	}
	if err := docs.checkPut(s.i, &s.resp); err != nil {
		return err
	}
	s.acknowledged()
	return nil
}

// place records that change number n arrived at position at in the event order (from 1). It fails
// if another change already has that position, or if there is no such change.
func (c *watchChanges) place(at, n int64) error {
	if n < 1 || n > c.last.Load() {
		return Wrongf(c.operation, "event %d is of change %d, there are %d", at, n, c.last.Load())
	}
	if at >= int64(len(c.order)) {
		return Wrongf(c.operation, "there are more events than changes: %d", at)
	}
	if known := c.order[at].Load(); known != int32(n) && (known != 0 || !c.order[at].CompareAndSwap(0, int32(n)) && c.order[at].Load() != int32(n)) {
		return Wrongf(c.operation, "event %d is of change %d here and of change %d elsewhere", at, n, c.order[at].Load())
	}
	return nil
}

// checkOrder checks the order of events that all watchers agree on: every change
// once, those of one package in the order in which they were made.
func (c *watchChanges) checkOrder() error {
	for at := c.checked + 1; at <= int(c.last.Load()); at++ {
		n := c.order[at].Load()
		if n == 0 {
			// No watcher was running then.
			continue
		}
		doc := c.doc[n]
		if c.newest[doc] >= n {
			return Wrongf(c.operation, "change %d of package %d came after change %d", n, doc, c.newest[doc])
		}
		c.newest[doc] = n
	}
	c.checked = int(c.last.Load())
	return nil
}
