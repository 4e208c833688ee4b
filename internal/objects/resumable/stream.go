// Package resumable is a stream of bytes in both directions that outlasts its connections, and leaves room on a thin
// link. Both ends run the same code.
//
// A sender keeps its bytes until the other end has read them, and sends them again on the next connection. It measures
// how long they take, and keeps only so many in flight that other traffic waits about half a second (window.go).
// The frames (carry.go) are frozen, because guards outlive releases.
package resumable

import (
	"errors"
	"sync"
	"time"
)

// ErrEnded means that the other end has ended the stream, or has forgotten it.
var ErrEnded = errors.New("the other end has ended the stream")

// Stream is one end. One goroutine may read while another one writes.
type Stream struct {
	// mu guards all fields below, and changed announces each change.
	mu      sync.Mutex
	changed sync.Cond
	// out has the bytes from the offset acked on, which the other end has yet to read.
	out   []byte
	acked uint64
	// in has the bytes from the offset read on, which have arrived.
	in   []byte
	read uint64

	window  window
	carrier *carrier
	// heardAt is the time of the last frame, and movedAt that of the last one with news.
	heardAt, movedAt time.Time
	err              error
}

// New returns a stream without a connection.
func New() *Stream {
	s := &Stream{window: newWindow(), heardAt: time.Now(), movedAt: time.Now()}
	s.changed.L = &s.mu
	return s
}

// Read implements io.Reader. It returns the cause of End once all bytes that have arrived are read.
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
		s.carrier.deadline.Reset(goodbyePatience)
	}
	s.changed.Broadcast()
}

// State describes a stream at one moment.
type State struct {
	// Err is the cause of End, or nil.
	Err error
	// Silent is the time since the other end was last heard, and Still the time since bytes last moved.
	Silent, Still time.Duration
	// Sent and Received count the bytes that were read at the other end, and at this one.
	Sent, Received uint64
}

// State returns the present state.
func (s *Stream) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{s.err, time.Since(s.heardAt), time.Since(s.movedAt), s.acked, s.read}
}
