package guarded

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/resumable"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// slowAfter is the total time that a client may wait for its guard (the sidecar in a data grid's pod) before it calls
// Config.OnSlow.
const slowAfter = 2 * time.Second

// Config holds what a Client needs. Both functions are required.
type Config struct {
	// Redial opens a new connection to the guard. The client keeps calling it while it fails with the error code
	// cluster_unavailable or cluster_timeout.
	Redial func(context.Context) (io.ReadWriteCloser, error)
	// OnSlow is called once, from any goroutine, when the client has spent a long time (slowAfter) waiting for the
	// site.
	OnSlow func()
	// SmallRequestsOnly means that the session sends only short requests. The client then uses weaker compression,
	// which saves 1.5 MiB of memory.
	SmallRequestsOnly bool
}

// Client is one session with a guard. It takes one call at a time, and none after a call has failed.
type Client struct {
	cfg     Config
	stream  *resumable.Stream
	wire    *wire
	stop    context.CancelFunc
	running sync.WaitGroup

	// moved reports progress to the current call's context whenever bytes arrive. waited is the total time spent
	// waiting for bytes.
	moved  func()
	waited time.Duration
}

// Connect starts a session on a connection. The caller must close the result.
func Connect(conn io.ReadWriteCloser, cfg Config) *Client {
	ctx, stop := context.WithCancel(context.Background())
	c := &Client{cfg: cfg, stream: resumable.New(), stop: stop}
	c.wire = newWire(readerFunc(c.read), c.stream)
	if cfg.SmallRequestsOnly {
		c.wire.compression = forRequests
	}
	c.running.Go(func() { c.carry(ctx, conn) })
	c.running.Go(func() { c.watch(ctx) })
	return c
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (c *Client) read(p []byte) (int, error) {
	if began := time.Now(); c.waited < slowAfter {
		defer time.AfterFunc(slowAfter-c.waited, c.cfg.OnSlow).Stop()
		defer func() { c.waited += time.Since(began) }()
	}
	defer c.moved()
	return c.stream.Read(p)
}

// carry runs the resumable stream over conn, and redials whenever the connection is lost, until the stream ends.
func (c *Client) carry(ctx context.Context, conn io.ReadWriteCloser) {
	id := make([]byte, sessionIDBytes)
	_, _ = rand.Read(id) // it never fails
	for err := error(nil); ; conn, err = c.cfg.Redial(ctx) {
		switch code := model.CodeOf(err); {
		case err == nil:
			_, _ = conn.Write(id) // Carry meets the same error
			c.stream.RunOver(conn)
		case code != model.CodeClusterUnavailable && code != model.CodeClusterTimeout:
			c.stream.End(err)
		}
		// The pause before the next dial grows with the length of the outage.
		if state := c.stream.State(); state.Err != nil || !wait.For(ctx, 250*time.Millisecond+state.SinceLastFrame/30) {
			return
		}
	}
}

// watch ends the session if the guard is unreachable, or the transfer makes no progress, for too long. There is no
// limit on a transfer's total duration.
func (c *Client) watch(ctx context.Context) {
	for wait.For(ctx, 5*time.Second) {
		switch state := c.stream.State(); {
		case state.SinceLastFrame > disconnectTimeout:
			c.stream.End(model.Errorf(model.CodeClusterUnavailable, "the guard has been out of reach for five minutes"))
		case state.SinceProgress > stallTimeout:
			c.stream.End(model.Errorf(model.CodeClusterTimeout, "the transfer with the guard has stood still for ten minutes"))
		}
	}
}

// Close ends the session, and returns the compressed bytes that it has moved.
func (c *Client) Close() (sent, received uint64) {
	c.stream.End(io.ErrClosedPipe)
	c.stop()
	c.running.Wait()
	state := c.stream.State()
	return state.Sent, state.Received
}

// do makes a call. Its failure ends the session, because the two ends no longer agree on the next message.
func (c *Client) do(ctx context.Context, call func() error) error {
	defer context.AfterFunc(ctx, func() { c.stream.End(context.Cause(ctx)) })()
	c.moved = wait.Progress(ctx)
	err := call()
	if err == nil {
		return nil
	}
	c.stream.End(err)
	if errors.Is(err, resumable.ErrEnded) {
		return model.Errorf(model.CodeClusterUnavailable, "the guard has dropped the transfer, as it does after a restart or when it lacks memory or room")
	}
	return err
}

// ask sends a request, and waits for a message of one kind.
func (c *Client) ask(r request, kind byte) (message, error) {
	if err := c.wire.sendJSONAndFlush(kindRequest, r); err != nil {
		return message{}, err
	}
	return c.wire.next(kind)
}

// Get returns the object with exactly this id. shard.Marks must be true. admit is called before the object is held in
// memory; see Export.ReserveMemory.
func (c *Client) Get(ctx context.Context, shard Shard, id string, admit func(context.Context, int) error) (o model.Object, found bool, _ error) {
	err := c.do(ctx, func() error {
		m, err := c.ask(request{Op: opGet, Shard: shard, Span: Span{First: id, Last: id}}, kindLine)
		if found = err == nil && m.size > 0; !found {
			return err
		}
		line, err := (&Export{ReserveMemory: admit}).readLine(ctx, m)
		if err == nil && (o.UnmarshalJSON(line) != nil || o.ID != id || o.Collection != "") {
			return violation("another object than was asked for")
		}
		return err
	})
	return o, found && err == nil, err
}

// List returns the first objects of a span. It leaves their collection and their partition empty.
func (c *Client) List(ctx context.Context, shard Shard, span Span, limit int) (page []model.ObjectSummary, _ error) {
	err := c.do(ctx, func() error {
		m, err := c.ask(request{Op: opList, Shard: shard, Span: span, Count: limit}, kindAnswer)
		if err == nil {
			err = m.decodeUpTo(maxPage, &page)
		}
		for i, o := range page {
			if i >= limit || !span.has(o.ID) {
				return violation("a page with other objects than were asked for")
			}
			span.First = NextID(o.ID)
		}
		return err
	})
	return page, err
}

// Digest returns the digest of the objects in span, which the guard computes. It reports progress by calling counted
// with the number of objects since the previous call.
func (c *Client) Digest(ctx context.Context, shard Shard, span Span, counted func(objects int)) (digest objects.Digest, _ error) {
	err := c.do(ctx, func() error {
		if err := c.wire.sendJSONAndFlush(kindRequest, request{Op: opDigest, Shard: shard, Span: span, Named: shard.Collection}); err != nil {
			return err
		}
		for range maxShardObjects / rangeLines {
			m, err := c.wire.next(kindCounted, kindAnswer)
			if err != nil {
				return err
			}
			if m.kind == kindAnswer {
				return m.decode(&digest)
			}
			counted(rangeLines)
		}
		return violation("more than %d objects", maxShardObjects)
	})
	return digest, err
}

// Import has the guard run objects.Import.
func (c *Client) Import(ctx context.Context, shard Shard, batch []model.Object, overwrite bool) (model.ImportResult, error) {
	return c.write(ctx, request{Op: opImport, Shard: shard, Count: len(batch), Overwrite: overwrite}, batch)
}

// ImportUnverified has the guard run objects.ImportUnverified. The guard puts the objects that the data grid's API
// cannot write in a temporary area of the volume.
func (c *Client) ImportUnverified(ctx context.Context, shard Shard, batch []model.Object) (model.ImportResult, error) {
	return c.write(ctx, request{Op: opLoad, Shard: shard, Count: len(batch)}, batch)
}

func (c *Client) write(ctx context.Context, r request, batch []model.Object) (result model.ImportResult, _ error) {
	err := c.do(ctx, func() error {
		err := c.wire.sendJSON(kindRequest, r)
		for i := 0; err == nil && i < len(batch); i++ {
			err = c.wire.send(kindLine, batch[i].AppendJSON(nil))
		}
		if err := cmp.Or(err, c.wire.flush(), c.wire.expectJSON(kindAnswer, &result)); err != nil {
			return err
		}
		if min(result.Written, result.Unchanged) < 0 || result.Written+result.Unchanged+len(result.Failed) != len(batch) {
			return violation("a result for other objects than were sent")
		}
		return nil
	})
	for i, f := range result.Failed {
		result.Failed[i] = model.ImportFailure{
			ID: printable(f.ID), Collection: r.Shard.Collection, Partition: r.Shard.Partition, Reason: model.ImportReason(printable(string(f.Reason))), Message: printable(f.Message),
		}
	}
	return result, err
}
