// Package resumable implements a bidirectional byte stream that survives the loss of its connection, and leaves
// bandwidth for other traffic on a slow link. Both ends run the same code.
//
// A sender keeps its bytes until the peer has read them, and sends them again on the next connection. It measures the
// round-trip time, and limits the bytes in flight so that other traffic is delayed by about half a second (window.go).
// The frame format (connection.go) must never change, because one end runs in a sidecar of a site's data grid, and that
// sidecar may be of an older release.
package resumable

import (
	"errors"
	"sync"
	"time"
)

// ErrEnded means that the other end has ended the stream, or has forgotten it.
var ErrEnded = errors.New("the other end has ended the stream")

// Stream is one end of a resumable stream. One goroutine may read while another one writes.
type Stream struct {
	// mu guards all fields below, and changed announces each change.
	mu      sync.Mutex
	changed sync.Cond
	// out holds the written bytes that the peer has not acknowledged yet. acked is the stream offset of the first of
	// them.
	out   []byte
	acked uint64
	// in holds the received bytes that Read has not returned yet. read is the stream offset of the first of them.
	in   []byte
	read uint64

	window  window
	carrier *carrier
	// lastFrameAt is when the last frame arrived. movedAt is when the last frame with new data or a new acknowledgement
	// arrived.
	lastFrameAt, movedAt time.Time
	err                  error
}

// New returns a stream without a connection.
func New() *Stream {
	s := &Stream{window: newWindow(), lastFrameAt: time.Now(), movedAt: time.Now()}
	s.changed.L = &s.mu
	return s
}

// Read implements io.Reader. After the stream has ended, it returns the remaining received bytes, and then the error
// that ended the stream.
func (s *Stream) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.in) == 0 {
		if s.err != nil {
			return 0, s.err
		}
		s.changed.Wait()
	}
	n := copy(p, s.in)
	s.in, s.read = s.in[n:], s.read+uint64(n)
	s.changed.Broadcast()
	return n, nil
}

// Write implements io.Writer. It blocks while the window is full.
func (s *Stream) Write(p []byte) (n int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n < len(p) && s.err == nil {
		if room := min(len(p)-n, s.window.size+2*maxFrame-len(s.out)); room > 0 {
			s.out, n = append(s.out, p[n:n+room]...), n+room
			s.changed.Broadcast()
		} else {
			s.changed.Wait()
		}
	}
	return n, s.err
}

// End ends the stream for good, and tells the other end if it can. Bytes that are not sent yet are lost.
func (s *Stream) End(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(cause)
}

func (s *Stream) end(cause error) {
	if s.err != nil {
		return
	}
	if s.err = cause; s.carrier != nil {
		s.carrier.deadline.Reset(closeTimeout)
	}
	s.changed.Broadcast()
}

// State describes a stream at one moment.
type State struct {
	// Err is the error that ended the stream, or nil if the stream is open.
	Err error
	// SinceLastFrame is the time since any frame arrived, including heartbeats. SinceProgress is the time since bytes
	// were last received or acknowledged.
	SinceLastFrame, SinceProgress time.Duration
	// Sent counts the bytes that the peer has read, and Received counts the bytes that this end has read.
	Sent, Received uint64
}

// State returns the present state.
func (s *Stream) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{s.err, time.Since(s.lastFrameAt), time.Since(s.movedAt), s.acked, s.read}
}
