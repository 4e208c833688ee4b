package cluster

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"sync"
	"time"
)

// Who copies a data directory, be it with the whole machine, has two servers with one
// identity, and two votes where one counts. So each start of a server has an id of its
// own, and every node knows which start of each other server it deals with. When another
// one comes it asks where the first one was: if that still answers, the second is refused,
// and ends. If not, the server was started again, here or elsewhere, and should its former
// self come back to life it is the one that is refused.
//
// A node that starts presents itself to the others before it takes part, and takes part
// when nobody who answers refuses it. Of two that start at once, both may be refused.

// takenPatience is how long whoever is asked whether it lives may take to answer. One who
// presents itself waits for that, and a little longer.
const (
	takenPatience   = time.Second
	presentPatience = takenPatience * 3 / 2
)

// newStartID makes ids that are in the order of the starts, as far as clocks go: of two
// that find each other the first one stays.
func newStartID() string {
	var random [8]byte
	rand.Read(random[:])
	return fmt.Sprintf("%012x", time.Now().UnixMilli()) + hex.EncodeToString(random[:])
}

// takenError is why a node may not be who it says it is.
type takenError struct {
	message string
	// at is where the one is who is that already.
	at string
}

func (e *takenError) Error() string { return e.message }

// starts knows the starts of the other servers.
type starts struct {
	mu    sync.Mutex // guards known
	known map[string]*knownStart
}

// knownStart is one server's.
type knownStart struct {
	mu sync.Mutex // held while it is decided on
	// Releases that do not tell their start are known by their address.
	start, addr string
	met         bool
}

func (s *starts) of(id string) *knownStart {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = make(map[string]*knownStart)
	}
	k := s.known[id]
	if k == nil {
		if k = (&knownStart{}); len(s.known) < 1024 { // a hostile peer has ids without end
			s.known[id] = k
		}
	}
	return k
}

// meet decides whether server id may be the start that is at addr.
func (m *mux) meet(id, start, addr string) error {
	k := m.starts.of(id)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.met && k.start == start && (start != "" || k.addr == addr) {
		k.addr = addr
		return nil
	}
	if k.met && m.lives(id, k.start, k.addr) {
		return copyOf(id, k.addr, addr)
	}
	k.met, k.start, k.addr = true, start, addr
	// Its former self may have been stopped for a while, and go on.
	m.cut(func(c *muxConn) bool { return c.from == id && c.start != start })
	return nil
}

// copyOf is the error of the second start of a server.
func copyOf(id, first, second string) *takenError {
	return &takenError{at: first, message: fmt.Sprintf("server %s runs at %s already, and what is at %s was started with a copy of its data directory",
		id, first, second)}
}

// metItself decides on a caller that says that it is this server. While this node is not
// part of the cluster yet, it is the second itself.
func (m *mux) metItself(p preamble) error {
	own := m.id.start
	if p.start != "" && p.start != own {
		if m.serving() && own < p.start {
			return copyOf(p.serverID, m.id.advertise, p.addr)
		}
		if m.taken != nil {
			m.taken(copyOf(p.serverID, p.addr, m.id.advertise))
		}
	}
	return fmt.Errorf("server %s called itself", p.serverID)
}

// lives reports whether a start of server id answers at addr.
func (m *mux) lives(id, start, addr string) bool {
	a, err := m.ask(protocolWho, id, addr, takenPatience, takenPatience)
	return err == nil && a.serverID == id && a.start == start
}

// ask says hello to whoever is at addr, and returns the answer.
func (m *mux) ask(proto protocol, id, addr string, dialing, answering time.Duration) (answer, error) {
	ctx, cancel := context.WithTimeout(m.ctx, dialing)
	defer cancel()
	raw, err := m.network.Dial(ctx, addr)
	if err != nil {
		return answer{}, err
	}
	c, err := m.track(&muxConn{Conn: raw, raw: raw, to: id, at: addr, protocol: proto})
	if err != nil {
		raw.Close()
		return answer{}, err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(answering)); err != nil {
		return answer{}, err
	}
	return m.greet(m.ctx, c, proto, id)
}
