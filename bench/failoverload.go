package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// failoverLoad is a set of clients that write in a closed loop. If a client gets no response, or
// the node is unavailable, it resends the write to the next node with the same Idempotency-Key
// until a node acknowledges it.
type failoverLoad struct {
	docs    *bulk
	addrs   []string
	limit   time.Duration
	began   time.Time
	clients []*failoverClient
	group   sync.WaitGroup
	cancel  context.CancelFunc
	// ends counts, for each node, how often its process has exited.
	ends []atomic.Int64
}

// failoverClient is one client of the load. Other goroutines may read its results only after it has
// stopped.
type failoverClient struct {
	load   *failoverLoad
	number int
	// at is the node that it currently uses. conns has one connection per node.
	at    int
	conns []*Connection
	// ends holds the exit counts that it saw when it dialed.
	ends []int64

	writes   []failoverWrite
	troubles []failoverTrouble
	err      error

	key, uri, body []byte
}

// failoverWrite is an acknowledged write. Times are relative to the start of the load.
type failoverWrite struct {
	began, acked time.Duration
	// failed is how many attempts reached a node and were not acknowledged.
	failed int
}

// failoverTrouble is an attempt that was not acknowledged.
type failoverTrouble struct {
	at   time.Duration
	kind troubleKind
	text string
}

type troubleKind int

const (
	// troubleRefused: there was no connection, nothing was sent.
	troubleRefused troubleKind = iota
	// troubleLost: the connection closed before the response.
	troubleLost
	// troubleUnable: the node responded that it is unavailable.
	troubleUnable
)

// attemptTimeout is longer than the server's own timeout.
const attemptTimeout = 20 * time.Second

// homesick is the number of writes after which a client checks whether its original node is back.
// This keeps the load spread over all nodes.
const homesick = 50

// startFailoverLoad starts the clients. They run until stop is called.
func startFailoverLoad(ctx context.Context, docs *bulk, addrs []string, clients int, limit time.Duration) *failoverLoad {
	running, cancel := context.WithCancel(ctx)
	l := &failoverLoad{docs: docs, addrs: addrs, limit: limit, began: time.Now(), cancel: cancel, ends: make([]atomic.Int64, len(addrs))}
	for i := range clients {
		c := &failoverClient{load: l, number: i, at: i % len(addrs), ends: make([]int64, len(addrs))}
		for _, addr := range addrs {
			c.conns = append(c.conns, NewConnection(addr, attemptTimeout))
		}
		l.clients = append(l.clients, c)
	}
	// Which packages a client has depends on how many clients there are.
	for _, c := range l.clients {
		l.group.Go(func() { c.run(ctx, running) })
	}
	return l
}

// stop ends the load. It lets writes in flight finish, because only then is the expected state
// known.
func (l *failoverLoad) stop() error {
	l.cancel()
	l.group.Wait()
	errs := make([]error, len(l.clients))
	for i, c := range l.clients {
		errs[i] = c.err
	}
	return errors.Join(errs...)
}

// run writes until running is done. It finishes the write in flight unless ctx is done.
func (c *failoverClient) run(ctx, running context.Context) {
	defer func() {
		for _, conn := range c.conns {
			conn.Close()
		}
	}()
	docs := c.load.docs
	for n := 0; running.Err() == nil; n++ {
		if n%homesick == 0 {
			c.at = c.number % len(c.conns)
		}
		own := (len(docs.docs) - c.number + len(c.load.clients) - 1) / len(c.load.clients)
		i := c.number + n%own*len(c.load.clients)
		seq := docs.docs[i].proposed.Add(1)
		c.key = append(c.key[:0], docs.prefix...)
		c.key = strconv.AppendInt(append(c.key, '-'), int64(i), 10)
		c.key = strconv.AppendInt(append(c.key, '-'), int64(seq), 10)
		c.uri, c.body = docs.appendPath(c.uri[:0], i), docs.appendBody(c.body[:0], i, uint64(seq))
		if c.err = c.write(ctx, i); c.err != nil {
			return
		}
		docs.docs[i].acked.Store(seq)
	}
}

// write resends the prepared write until it is acknowledged.
func (c *failoverClient) write(ctx context.Context, i int) error {
	began := time.Now()
	write := failoverWrite{began: began.Sub(c.load.began)}
	for refused := 0; ; {
		trouble, err := c.attempt(ctx, time.Now(), i)
		if err != nil {
			return err
		}
		if trouble == nil {
			write.acked = time.Since(c.load.began)
			c.writes = append(c.writes, write)
			return nil
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if time.Since(began) > c.load.limit {
			return fmt.Errorf("PUT %s was not acknowledged within %s: %s", c.uri, c.load.limit, trouble.text)
		}
		c.troubles = append(c.troubles, *trouble)
		c.at = (c.at + 1) % len(c.conns)
		if trouble.kind == troubleRefused {
			refused++
		} else {
			write.failed++
		}
		// Don't hammer a node that is down or unavailable.
		if trouble.kind == troubleUnable || refused >= len(c.conns) {
			refused = 0
			if err := Pause(ctx, 5*time.Millisecond); err != nil {
				return err
			}
		}
	}
}

// attempt sends the write to one node. An error means a response that a correct server would not
// send.
func (c *failoverClient) attempt(ctx context.Context, now time.Time, i int) (*failoverTrouble, error) {
	conn := c.conns[c.at]
	if ended := c.load.ends[c.at].Load(); ended != c.ends[c.at] {
		// An idle connection to a process that has exited is known to be closed.
		conn.Close()
		c.ends[c.at] = ended
	}
	trouble := func(kind troubleKind, err error) (*failoverTrouble, error) {
		return &failoverTrouble{at: time.Since(c.load.began), kind: kind, text: reason(err)}, nil
	}
	conn.req.Reset()
	setPut(&conn.req, c.uri, c.body)
	conn.req.Header.SetHost(conn.addr)
	conn.req.Header.SetBytesV("Idempotency-Key", c.key)
	if err := conn.roundTrip(ctx, now); err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			return trouble(troubleRefused, err)
		}
		return trouble(troubleLost, err)
	}
	err := c.load.docs.checkPut(i, &conn.resp)
	if _, ok := errors.AsType[*statusError](err); ok {
		return trouble(troubleUnable, err)
	}
	return nil, err
}

// reason returns the text of err without the details that vary between attempts.
func reason(err error) string {
	if status, ok := errors.AsType[*statusError](err); ok {
		return fmt.Sprintf("status %d: %s", status.status, status.body)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op + ": " + op.Err.Error()
	}
	return err.Error()
}

// acks returns the times of all acknowledgments, sorted.
func (l *failoverLoad) acks() []time.Duration {
	var acks []time.Duration
	for _, c := range l.clients {
		for _, w := range c.writes {
			acks = append(acks, w.acked)
		}
	}
	slices.Sort(acks)
	return acks
}

// longestGap returns the longest gap between acknowledgments that overlaps the interval between
// from and to. acks must be sorted.
func longestGap(acks []time.Duration, from, to time.Duration) time.Duration {
	last, longest := time.Duration(0), time.Duration(0)
	for _, ack := range acks {
		if ack > from {
			longest = max(longest, ack-last)
		}
		if last = ack; ack > to {
			return longest
		}
	}
	return max(longest, to-last)
}

// throughput returns the rate of acknowledgments for each time step.
func throughput(acks []time.Duration, step time.Duration) [][2]float64 {
	if len(acks) == 0 {
		return nil
	}
	points := make([][2]float64, int(acks[len(acks)-1]/step)+1)
	for i := range points {
		points[i][0] = (time.Duration(i) * step).Seconds()
	}
	for _, ack := range acks {
		points[ack/step][1] += 1 / step.Seconds()
	}
	return points
}
