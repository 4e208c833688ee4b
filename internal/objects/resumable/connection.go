package resumable

import (
	"bufio"
	"encoding/binary"
	"io"
	"sync"
	"time"
)

// A frame has three big-endian numbers, and then its bytes:
//
//	8 bytes    how many bytes the sender has read of the other direction
//	8 bytes    the offset of this frame's bytes in the stream
//	2 bytes    their number, or endMark
const (
	headerBytes, endMark = 18, 0xffff
	// maxFrame is the maximum payload of a frame. It leaves room for the headers of the lower protocol layers, so that
	// a frame fits in one TLS record.
	maxFrame = 16_000
	// Each end sends a frame at least every heartbeatInterval, and closes a connection on which it has received nothing
	// for idleTimeout.
	heartbeatInterval, idleTimeout = 10 * time.Second, 45 * time.Second
	// closeTimeout is how long a connection stays open after the stream has ended, so that the peer can receive the
	// last frame, whose length field is endMark.
	closeTimeout = 2 * time.Second
)

// carrier is one connection of a stream. The stream's mutex guards its fields.
type carrier struct {
	// deadline closes the connection when it fires.
	deadline *time.Timer
	// sent is the offset of the next byte to send. sentAck is the last acknowledgement (the number of bytes read) that
	// was sent to the peer.
	sent, sentAck             uint64
	heartbeatDue, hasReceived bool
	flights                   []flight
}

// flight describes a sent frame that the peer has not acknowledged yet.
type flight struct {
	end      uint64
	inFlight int
	at       time.Time
}

// RunOver sends and receives the stream's bytes over conn, which replaces any earlier connection. It blocks until conn
// fails or the stream ends, and then closes conn.
func (s *Stream) RunOver(conn io.ReadWriteCloser) {
	hangUp := func() { _ = conn.Close() } // the next connection repeats what is lost
	c := &carrier{deadline: time.AfterFunc(idleTimeout, hangUp), heartbeatDue: true}
	s.change(func() {
		if s.carrier != nil {
			s.carrier.deadline.Reset(0)
		}
		if s.carrier = c; s.err != nil {
			c.deadline.Reset(closeTimeout)
		}
	})
	var sending sync.WaitGroup
	sending.Go(func() {
		if s.send(c, conn) != nil {
			hangUp()
		}
	})
	s.receive(c, bufio.NewReader(conn))
	s.change(func() {
		if s.carrier == c {
			s.carrier = nil
		}
	})
	c.deadline.Stop()
	hangUp()
	sending.Wait()
}

func (s *Stream) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	s.changed.Broadcast()
}

func (s *Stream) send(c *carrier, conn io.Writer) error {
	beat := time.AfterFunc(heartbeatInterval, func() { s.change(func() { c.heartbeatDue = true }) })
	defer beat.Stop()
	for frame, more := []byte(nil), true; more; beat.Reset(heartbeatInterval) {
		if frame, more = s.nextFrame(c, frame[:0]); len(frame) == 0 {
			break
		}
		if _, err := conn.Write(frame); err != nil {
			return err
		}
	}
	return nil
}

// nextFrame waits until there is something to send. It returns no frame if the connection is no longer the stream's.
func (s *Stream) nextFrame(c *carrier, frame []byte) (_ []byte, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; s.carrier == c; s.changed.Wait() {
		c.sent = max(c.sent, s.acked)
		inFlight := int(c.sent - s.acked)
		size := min(len(s.out)-inFlight, s.window.frame())
		if inFlight+size > s.window.size {
			size = 0
		}
		frame = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(frame[:0], s.read), c.sent)
		switch {
		case s.err != nil:
			return binary.BigEndian.AppendUint16(frame, endMark), false
		case size > 0:
			c.sent += uint64(size)
			c.flights = append(c.flights, flight{c.sent, inFlight + size, time.Now()})
		case c.sentAck == s.read && !c.heartbeatDue:
			continue
		}
		c.sentAck, c.heartbeatDue = s.read, false
		return append(binary.BigEndian.AppendUint16(frame, uint16(size)), s.out[inFlight:inFlight+size]...), true
	}
	return nil, false
}

func (s *Stream) receive(c *carrier, conn io.Reader) {
	for buffer := make([]byte, maxFrame); ; {
		if _, err := io.ReadFull(conn, buffer[:headerBytes]); err != nil {
			return
		}
		acked, offset, size := binary.BigEndian.Uint64(buffer), binary.BigEndian.Uint64(buffer[8:]), binary.BigEndian.Uint16(buffer[16:])
		if size > maxFrame {
			s.End(ErrEnded)
			return
		}
		if _, err := io.ReadFull(conn, buffer[:size]); err != nil {
			return
		}
		s.change(func() { s.handleFrame(c, acked, offset, buffer[:size]) })
	}
}

// handleFrame applies the acknowledgement and the data of a received frame.
func (s *Stream) handleFrame(c *carrier, acked, offset uint64, data []byte) {
	if s.err != nil || s.carrier != c {
		return
	}
	arrived := s.read + uint64(len(s.in))
	// End the stream if the frame's numbers are impossible. That happens when one end has restarted and lost its state,
	// or when a site sends false numbers.
	if acked > s.acked+uint64(len(s.out)) || offset > arrived || len(s.in) > maxWindow {
		s.end(ErrEnded)
		return
	}
	c.deadline.Reset(idleTimeout)
	s.lastFrameAt = time.Now()
	if known := arrived - offset; known < uint64(len(data)) {
		s.in, s.movedAt = append(s.in, data[known:]...), s.lastFrameAt
	}
	if acked > s.acked {
		s.out, s.acked, s.movedAt = s.out[acked-s.acked:], acked, s.lastFrameAt
	}
	for ; len(c.flights) > 0 && c.flights[0].end <= acked; c.flights = c.flights[1:] {
		if c.hasReceived { // the first frame may answer those of an earlier connection
			s.window.learn(c.flights[0].inFlight, s.lastFrameAt.Sub(c.flights[0].at))
		}
	}
	c.hasReceived = true
}
