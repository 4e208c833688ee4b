package web

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/compress"
	"github.com/oprc/oprc-pm/httpapi/internal/deadline"
	"github.com/oprc/oprc-pm/storage"
)

// Listing describes how to produce a list response, whose items are stored documents or are derived from them.
type Listing struct {
	// Scan visits the list's documents in key order, starting at a name.
	Scan func(r storage.Reader, from string, visit storage.Visit) error
	// Render, if not nil, appends the items derived from one document, each preceded by
	// ItemSeparator. Without it, the document itself is the item.
	Render func(dst, doc []byte) ([]byte, error)
	// Unpaged turns pagination off. It is set for lists whose items do not correspond one to one to the scanned
	// documents.
	Unpaged bool
	// PageSizeFactor multiplies the maximum page size for this list; 0 means 1.
	PageSizeFactor int
}

// ItemSeparator stands between the items of a list.
const ItemSeparator = ",\n"

// AnswerList responds with a JSON array of the list's items, without an enclosing object. A list that fits in one chunk
// (Config.ListChunkBytes) shows the state at a single log index, and is sent at once. A longer list is read chunk by
// chunk while it is sent. Each chunk is consistent and none is older than the index in the response header, so a watch
// from that index misses nothing.
func (rq Request) AnswerList(l Listing) error {
	opts, err := rq.ReadOptions()
	if err != nil {
		return err
	}
	var p page
	if !l.Unpaged {
		if p, err = rq.page(max(1, l.PageSizeFactor)); err != nil {
			return err
		}
	}
	c := newChunk(l, rq.Node.Config.ListChunkBytes)
	defer c.release()
	info, err := rq.View(opts, func(r storage.Reader) error {
		c.reset(p)
		return l.Scan(r, p.from, c.visit)
	})
	if err != nil {
		return err
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	if c.more {
		rq.linkNext(c.last)
	}
	rq.Ctx.SetContentType(ContentTypeJSON)
	if !c.overflow {
		rq.Ctx.Response.SetBody(append(body, ']', '\n'))
		return nil
	}
	stream := &listStream{
		node: rq.Node, conn: rq.Ctx.Conn(), allowed: rq.Authorization(), listing: l, began: len(body) > len(`[`),
		opts: storage.ReadOptions{Consistency: storage.Stale, MinIndex: info.Index},
		from: storage.After(c.copied), until: c.until(), buffer: chunkBuffers.Get().(*[]byte),
	}
	stream.hold(append((*stream.buffer)[:0], body...))
	return rq.AnswerStream(compress.Stream(rq.Ctx, stream))
}

// chunk collects the documents of a list that are held in memory at once.
type chunk struct {
	Listing
	budget int
	page   page

	// raw holds an opening bracket followed by the documents, and ends holds the end offset of each document. If Render
	// is nil, raw already has the separators and ends is unused.
	raw  []byte
	ends []int
	// pooled is the entry of chunkBuffers that raw was taken from.
	pooled *[]byte
	// last is the name of the last document of the page, and copied is the name of the last document in raw. They
	// differ if the page is larger than budget.
	last, copied   string
	overflow, more bool
}

// chunkBuffers pools the buffers of chunks. Without the pool, growing a new buffer each time would be most of the cost
// of a list.
var chunkBuffers = sync.Pool{New: func() any { return new([]byte) }}

// newChunk returns an empty chunk. Release it when its body is no longer needed.
func newChunk(l Listing, budget int) chunk {
	pooled := chunkBuffers.Get().(*[]byte)
	return chunk{Listing: l, budget: budget, raw: *pooled, pooled: pooled}
}

func (c *chunk) release() {
	*c.pooled = c.raw[:0]
	chunkBuffers.Put(c.pooled)
}

// reset empties the chunk before a scan of page p. The scan may be a repetition of an earlier one.
func (c *chunk) reset(p page) {
	*c = chunk{Listing: c.Listing, budget: c.budget, page: p, raw: append(c.raw[:0], '['), ends: c.ends[:0], pooled: c.pooled}
}

func (c *chunk) visit(name string, doc []byte) (bool, error) {
	if c.page.skip > 0 {
		c.page.skip--
		return true, nil
	}
	if c.page.limited {
		if c.page.limit == 0 {
			c.more = c.last != ""
			return false, nil
		}
		c.page.limit--
	}
	c.last = name
	if c.overflow {
		// The chunk is full. The scan continues only to find the last name of the page.
		return true, nil
	}
	c.copied = name
	if c.Render == nil {
		if len(c.raw) > len(`[`) {
			c.raw = append(c.raw, ItemSeparator...)
		}
		c.raw = append(c.raw, doc...)
	} else {
		c.raw = append(c.raw, doc...)
		c.ends = append(c.ends, len(c.raw))
	}
	c.overflow = len(c.raw) >= c.budget
	return !c.overflow || c.page.limited, nil
}

// until returns the name at which to stop streaming a page that does not fit in one chunk. "" means the end of the
// list.
func (c *chunk) until() string {
	if c.page.limited {
		return c.last
	}
	return ""
}

// body returns an opening bracket followed by the chunk's items. The result may share memory with the chunk.
func (c *chunk) body() ([]byte, error) {
	if c.Render == nil {
		return c.raw, nil
	}
	dst, start := []byte{'['}, len(`[`)
	var err error
	for _, end := range c.ends {
		if dst, err = c.Render(dst, c.raw[start:end]); err != nil {
			return nil, err
		}
		start = end
	}
	if len(dst) > len(`[`) {
		dst = append(dst[:len(`[`)], dst[len(`[`)+len(ItemSeparator):]...)
	}
	return dst, nil
}

// listStream is the body of a list that is longer than one chunk. fasthttp reads it while writing to the socket, so a
// slow client only delays the reading of further chunks, and does not increase memory use.
type listStream struct {
	node *Node
	conn net.Conn
	// allowed rechecks the client's rights, which may be revoked before a slow client has read
	// everything.
	allowed Authorization
	listing Listing
	opts    storage.ReadOptions

	// buffer is an entry of chunkBuffers. It holds the part of the body that is being sent, of which unread is the rest.
	buffer *[]byte
	unread []byte
	// from is where the next chunk begins. until is the last name of the page.
	from, until string
	// began is true once an item has been sent, so the next one needs a separator.
	began bool
	ended bool
}

var _ fasthttp.BodyWriterTo = (*listStream)(nil)

// Read implements io.Reader.
func (l *listStream) Read(p []byte) (int, error) {
	if err := l.fill(); err != nil {
		return 0, err
	}
	n := copy(p, l.unread)
	l.unread = l.unread[n:]
	return n, nil
}

// WriteTo implements io.WriterTo. It sends a whole chunk at a time. With Read, fasthttp would make a system call for
// every 4 KiB.
func (l *listStream) WriteTo(w io.Writer) (written int64, _ error) {
	for {
		if err := l.fill(); errors.Is(err, io.EOF) {
			return written, nil
		} else if err != nil {
			return written, err
		}
		n, err := w.Write(l.unread)
		l.unread, written = l.unread[n:], written+int64(n)
		if err != nil {
			return written, err
		}
	}
}

// SupportsBodyWriteTo implements fasthttp.BodyWriterTo.
func (l *listStream) SupportsBodyWriteTo() bool { return true }

// fill makes sure that there is something to send, or returns io.EOF.
func (l *listStream) fill() error {
	for len(l.unread) == 0 {
		if l.ended {
			return io.EOF
		}
		if err := l.next(); err != nil {
			// The status is already sent, so the only way to signal the error is to abort the body.
			l.node.Logger.Warn("list broken off", "err", err)
			return err
		}
	}
	return nil
}

// hold makes part, which was built in the buffer, the next bytes to send.
func (l *listStream) hold(part []byte) { *l.buffer, l.unread = part, part }

// next reads the next chunk into unread, and adds the closing bracket after the last chunk.
func (l *listStream) next() error {
	// Each chunk gets the write timeout of a whole response.
	if err := l.conn.SetWriteDeadline(time.Now().Add(l.node.Config.WriteTimeout)); err != nil {
		return fmt.Errorf("extend write deadline: %w", err)
	}
	ctx := deadline.New(l.node.Base, time.Now().Add(l.node.LiveConfig.Load().RequestTimeout))
	defer ctx.Release()
	c := newChunk(l.listing, l.node.Config.ListChunkBytes)
	defer c.release()
	_, err := l.node.Store.View(ctx, l.opts, func(r storage.Reader) error {
		c.reset(page{})
		if err := l.allowed.checkIn(r); err != nil {
			return err
		}
		return l.listing.Scan(l.node.VisibleTo(r, l.allowed.Caller), l.from, func(name string, doc []byte) (bool, error) {
			if l.until != "" && name > l.until {
				return false, nil
			}
			return c.visit(name, doc)
		})
	})
	if err != nil {
		return fmt.Errorf("read next part of a list: %w", err)
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	items := body[len(`[`):]
	body = (*l.buffer)[:0]
	if l.began && len(items) > 0 {
		body = append(body, ItemSeparator...)
	}
	body = append(body, items...)
	l.began = l.began || len(items) > 0
	if c.overflow {
		l.from = storage.After(c.copied)
	} else {
		body = append(body, ']', '\n')
		l.ended = true
	}
	l.hold(body)
	return nil
}

// Close is called by fasthttp when it is done with the body.
func (l *listStream) Close() error {
	if l.buffer != nil {
		chunkBuffers.Put(l.buffer)
	}
	l.buffer = nil
	l.unread = nil
	l.ended = true
	return nil
}
