package sim

import (
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	frames "github.com/moby/spdystream/spdy"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// This file implements the server side of a port-forward. It reads frames with the SPDY library that Kubernetes uses,
// so the simulator accepts only valid SPDY. It writes the frames itself, because that library's server allocates a
// megabyte per connection to compress headers, although the headers of a reply are empty.

const (
	spdyReply, spdyPing = 0x8003<<16 | 2, 0x8003<<16 | 6
	// spdyChunk is the size of a kubelet's largest frame.
	spdyChunk = 32 << 10
	// zlibStart begins the zlib stream that carries all headers of a connection. noHeaders is an empty header list in
	// that stream, stored without compression.
	zlibStart = "\x78\x20\xe3\xc6\xa7\xc2"
	noHeaders = "\x00\x04\x00\xfb\xff\x00\x00\x00\x00" + "\x00\x00\x00\xff\xff"
)

// forwardConn is the data stream of a port-forward, at the pod's end.
type forwardConn struct {
	net.Conn
	// port is the pod's port that the client has asked for.
	port   string
	stream frames.StreamId
	// writing guards the writes to Conn.
	writing sync.Mutex

	// Only Read uses the fields below. unread is the part of the last data frame that Read has not returned yet.
	in                  *frames.Framer
	unread              []byte
	hasReplied, isEnded bool
}

// acceptForward upgrades a request to SPDY, and waits for its data stream. If it returns nil, it has already responded
// to the request.
func acceptForward(w http.ResponseWriter, r *http.Request) *forwardConn {
	if !strings.EqualFold(r.Header.Get("Upgrade"), spdy.HeaderSpdy31) {
		http.Error(w, "unable to upgrade: missing upgrade headers in request", http.StatusBadRequest)
		return nil
	}
	w.Header().Set("Connection", "Upgrade")
	w.Header().Set("Upgrade", spdy.HeaderSpdy31)
	w.WriteHeader(http.StatusSwitchingProtocols)
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil
	}
	c := &forwardConn{Conn: conn}
	c.in, err = frames.NewFramer(io.Discard, buffered)
	for err == nil && c.stream == 0 {
		err = c.readFrame()
	}
	if err != nil {
		_ = conn.Close() // the client has gone
		return nil
	}
	return c
}

func (c *forwardConn) readFrame() error {
	frame, err := c.in.ReadFrame()
	if err != nil {
		return err
	}
	switch f := frame.(type) {
	case *frames.SynStreamFrame:
		if f.Headers.Get("streamType") == "data" {
			c.stream, c.port = f.StreamId, f.Headers.Get("port")
		}
		reply := binary.BigEndian.AppendUint32(nil, uint32(f.StreamId))
		if !c.hasReplied {
			reply = append(reply, zlibStart...)
		}
		c.hasReplied = true
		return c.send(spdyReply, append(reply, noHeaders...))
	case *frames.DataFrame:
		if f.StreamId == c.stream {
			c.unread, c.isEnded = f.Data, f.Flags&frames.DataFlagFin != 0
		}
	case *frames.RstStreamFrame:
		c.isEnded = f.StreamId == c.stream
	case *frames.PingFrame:
		// Skip the reply to the ping if a write is in progress. That write may be blocked until this goroutine reads
		// more frames, so waiting for it could deadlock.
		if c.writing.TryLock() {
			defer c.writing.Unlock()
			return c.sendLocked(spdyPing, binary.BigEndian.AppendUint32(nil, f.Id))
		}
	}
	return nil
}

// Read implements net.Conn.
func (c *forwardConn) Read(p []byte) (int, error) {
	for len(c.unread) == 0 {
		if c.isEnded {
			return 0, io.EOF
		}
		if err := c.readFrame(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write implements net.Conn.
func (c *forwardConn) Write(p []byte) (n int, _ error) {
	for chunk := range slices.Chunk(p, spdyChunk) {
		if err := c.send(uint32(c.stream), chunk); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

func (c *forwardConn) send(head uint32, payload []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.sendLocked(head, payload)
}

func (c *forwardConn) sendLocked(head uint32, payload []byte) error {
	frame := binary.BigEndian.AppendUint32(make([]byte, 0, 8+len(payload)), head)
	_, err := c.Conn.Write(append(binary.BigEndian.AppendUint32(frame, uint32(len(payload))), payload...))
	return err
}
