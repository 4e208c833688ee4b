package bench

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"
)

// Documents is the set of packages that a run reads and writes. It tracks which version of each was
// sent and which was acknowledged, and therefore what a read may return. Several workloads may
// share it.
type Documents struct {
	addrs   []string
	timeout time.Duration
	docs    []*document
}

// document is one package and the history of its writes. It has at most one write in flight.
type document struct {
	*template
	path string
	// proposed is the newest version that was ever sent, acked the newest that
	// was acknowledged.
	proposed, acked atomic.Uint64
	// doubtful is set if a write got no response. That write may still take effect, even after the
	// next one, so the order of writes is no longer known.
	doubtful atomic.Bool
	// answer is the response to a GET when the set was last settled.
	answer answer
}

// answer is a saved response, used for comparison and served by the plain server.
type answer struct {
	// URI is path and query of the request.
	URI     string      `json:"uri"`
	Headers [][2]string `json:"headers"`
	Body    []byte      `json:"body"`
}

// preparers is how many documents are written or read concurrently outside of measurements.
const preparers = 64

// NewDocuments returns a set of count packages of size bytes, for the control plane at addrs
// (HOST:PORT). Their names begin with prefix. It does no I/O.
func NewDocuments(addrs []string, prefix string, count, size int, timeout time.Duration) (*Documents, error) {
	if count < 1 {
		return nil, fmt.Errorf("number of documents is %d, must be at least 1", count)
	}
	set := &Documents{addrs: addrs, timeout: timeout}
	for i := range count {
		var tags []string
		if i%tenthOf == 0 {
			tags = []string{tenthTag}
		}
		t, err := newTemplate(fmt.Sprintf("%s-%07d", prefix, i), size, tags...)
		if err != nil {
			return nil, err
		}
		set.docs = append(set.docs, &document{template: t, path: packagesPath + "/" + t.name})
	}
	return set, nil
}

// tagged returns how many documents have a tag. The empty tag matches all.
func (s *Documents) tagged(tag string) int {
	switch tag {
	case "", allTag:
		return len(s.docs)
	case tenthTag:
		return (len(s.docs) + tenthOf - 1) / tenthOf
	}
	return 0
}

const packagesPath = "/api/v1/packages"

// Store writes a version of every document and settles the set, so that every server has all
// documents and the expected responses are known.
func (s *Documents) Store(ctx context.Context) error {
	err := s.each(ctx, s.addrs, func(c *Connection, d *document) error {
		seq := d.proposed.Add(1)
		body, err := c.Call(ctx, fasthttp.MethodPut, d.path, d.appendVersion(nil, seq))
		if err != nil {
			return err
		}
		if err := checkPutAnswer(d, body); err != nil {
			return err
		}
		d.acked.Store(seq)
		return nil
	})
	if err != nil {
		return fmt.Errorf("store documents: %w", err)
	}
	return s.Settle(ctx)
}

// Settle reads every document, waits until every server has applied the acknowledged writes, and
// saves the responses. There must be no concurrent writes.
func (s *Documents) Settle(ctx context.Context) error {
	err := s.each(ctx, s.addrs, func(c *Connection, d *document) error {
		body, err := c.Call(ctx, fasthttp.MethodGet, d.path, nil)
		if err != nil {
			return err
		}
		if err := d.learn(body); err != nil {
			return Wrongf("GET "+d.path, "%v", err)
		}
		if err := d.checkVersion(body, d.acked.Load()); err != nil {
			return err
		}
		d.answer = captureAnswer(d.path, &c.resp)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read documents: %w", err)
	}
	return awaitApplied(ctx, s.addrs, s.docs[0].path, s.timeout)
}

// awaitApplied reads a document once from every server at the strongest consistency. A server
// responds once it has applied all writes that were acknowledged before.
func awaitApplied(ctx context.Context, addrs []string, path string, timeout time.Duration) error {
	for _, addr := range addrs {
		if err := Get(ctx, addr, timeout, path, nil); err != nil {
			return fmt.Errorf("await %s: %w", addr, err)
		}
	}
	return nil
}

// Verify reads every document from every server and compares it with what was
// acknowledged.
func (s *Documents) Verify(ctx context.Context) error {
	for _, addr := range s.addrs {
		err := s.each(ctx, []string{addr}, func(c *Connection, d *document) error {
			body, err := c.Call(ctx, fasthttp.MethodGet, d.path, nil)
			if err != nil {
				return err
			}
			return d.checkVersion(body, d.acked.Load())
		})
		if err != nil {
			return fmt.Errorf("read back from %s: %w", addr, err)
		}
	}
	return nil
}

// Remove deletes the documents.
func (s *Documents) Remove(ctx context.Context) error {
	err := s.each(ctx, s.addrs, func(c *Connection, d *document) error {
		if d.proposed.Load() == 0 {
			return nil
		}
		_, err := c.Call(ctx, fasthttp.MethodDelete, d.path, nil)
		return err
	})
	if err != nil {
		return fmt.Errorf("remove documents: %w", err)
	}
	return nil
}

// propose is called before a write is sent, and returns its version. If the previous write got no
// response, the order of writes is no longer known.
func (d *document) propose() uint64 {
	if d.proposed.Load() != d.acked.Load() {
		d.doubtful.Store(true)
	}
	return d.proposed.Add(1)
}

// checkVersion verifies that a response holds a valid version. acked is the latest version that was
// acknowledged when the read began.
func (d *document) checkVersion(body []byte, acked uint64) error {
	seq, err := d.recognise(body)
	if err != nil {
		return Wrongf("GET "+d.path, "%v", err)
	}
	if d.doubtful.Load() {
		acked = 0
	}
	if proposed := d.proposed.Load(); seq < acked || seq > proposed {
		return Wrongf("GET "+d.path, "holds version %d, but %d was acknowledged before and %d is the newest", seq, acked, proposed)
	}
	return nil
}

// each calls fn for every document, several at a time.
func (s *Documents) each(ctx context.Context, addrs []string, fn func(c *Connection, d *document) error) error {
	return ForEach(ctx, addrs, s.timeout, len(s.docs), func(c *Connection, i int) error { return fn(c, s.docs[i]) })
}

// ForEach calls fn for 0 to n-1, several at a time, over connections to addrs.
func ForEach(ctx context.Context, addrs []string, timeout time.Duration, n int, fn func(c *Connection, i int) error) error {
	var next atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for i := range min(preparers, n) {
		group.Go(func() error {
			c := NewConnection(addrs[i%len(addrs)], timeout)
			defer c.Close()
			for ctx.Err() == nil {
				at := int(next.Add(1)) - 1
				if at >= n {
					return nil
				}
				if err := fn(c, at); err != nil {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	return group.Wait()
}
