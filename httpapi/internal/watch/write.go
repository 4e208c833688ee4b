package watch

import (
	"net"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/storage"
)

// FlushBytes is how many bytes a stream buffers before it writes them. A client has WatchWriteTimeout to read that
// much.
const FlushBytes = 64 << 10

// maxKeptBufferBytes is the capacity of the largest buffer that a stream keeps between writes.
const maxKeptBufferBytes = 4 << 10

// gather collects the data for one write of a stream: its own bytes, and references to bytes that
// it shares with other streams.
type gather struct {
	// buf holds the stream's own bytes. buf[sealed:] has not been added to pieces yet.
	buf    []byte
	sealed int
	// pieces holds the slices to write before buf[sealed:], and pieceBytes is their total size. A piece that points
	// into buf stays valid when buf is reallocated.
	pieces     [][]byte
	pieceBytes int
	// rest is what is left of pieces during a write.
	rest net.Buffers
}

func (g *gather) size() int { return g.pieceBytes + len(g.buf) - g.sealed }

// event adds an event. memo caches the encoding of the event that streams share; if memo is nil, the event is encoded
// into the stream's own buffer. The event keeps its id line only if lastOfIndex is true, which means that no event with
// the same log index follows.
func (g *gather) event(e storage.Event, memo *storage.Memo, lastOfIndex bool) {
	if memo != nil {
		b := sharedEvent(e, memo)
		if !lastOfIndex {
			b = withoutID(b)
		}
		g.seal()
		g.piece(b)
		return
	}
	begin := len(g.buf)
	g.buf = appendEvent(g.buf, e)
	if !lastOfIndex {
		g.buf = append(g.buf[:begin], withoutID(g.buf[begin:])...)
	}
}

func (g *gather) piece(b []byte) {
	g.pieces = append(g.pieces, b)
	g.pieceBytes += len(b)
}

func (g *gather) seal() {
	if own := g.buf[g.sealed:]; len(own) > 0 {
		g.piece(own)
		g.sealed = len(g.buf)
	}
}

// writeTo writes everything, with one system call if the connection allows, and keeps no references
// afterwards.
func (g *gather) writeTo(conn net.Conn) error {
	g.seal()
	g.rest = g.pieces
	err := conns.WriteBuffers(conn, &g.rest)
	clear(g.pieces)
	g.pieces, g.pieceBytes, g.rest = g.pieces[:0], 0, nil
	if cap(g.buf) > maxKeptBufferBytes {
		g.buf = nil
	}
	g.buf, g.sealed = g.buf[:0], 0
	return err
}
