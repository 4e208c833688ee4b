package cluster

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"sync"
	"time"
)

// Copying a data directory, or the whole machine, creates two servers with one identity, and so two
// votes where only one should count. So each start of a server has its own id, and every node knows
// the current start of each other server. When a different start connects, the node calls the
// address of the first. If the first still responds, the second is rejected and exits. If not, the
// server was restarted, on the same machine or another, and the old process is rejected if it ever
// comes back.
//
// A starting node announces itself to the other nodes, and takes part only if no responding node
// rejects it. If two copies start at once, both may be rejected.

// takenPatience is the timeout of the check whether a start is still running. A node that announces
// itself waits a little longer than that.
const (
	takenPatience   = time.Second
	presentPatience = takenPatience * 3 / 2
)

// newStartID creates ids that sort by start time, as far as the clocks allow. If two starts find
// each other, the earlier one stays.
func newStartID() string {
	var random [8]byte
	rand.Read(random[:])
	return fmt.Sprintf("%012x", time.Now().UnixMilli()) + hex.EncodeToString(random[:])
}

// takenError explains why a node may not use the identity that it claims.
type takenError struct {
	message string
	// at is the address of the node that already has the identity.
	at string
}

func (e *takenError) Error() string { return e.message }

// starts tracks the starts of the other servers.
type starts struct {
	mu    sync.Mutex // guards known
	known map[string]*knownStart
}

// knownStart is the current start of one server.
type knownStart struct {
	mu          sync.Mutex // held while a new start is being checked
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
		if k = (&knownStart{}); len(s.known) < 1024 { // a hostile peer could send unlimited ids
			s.known[id] = k
		}
	}
	return k
}

// meet decides whether to accept the start at addr as server id.
func (m *mux) meet(id, start, addr string) error {
	if m.outdated != nil {
		if err := m.outdated(id); err != nil {
			return err
		}
	}
	k := m.starts.of(id)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.met && k.start == start {
		k.addr = addr
		return nil
	}
	if k.met && m.lives(id, k.start, k.addr) {
		return copyOf(id, k.addr, addr)
	}
	k.met, k.start, k.addr = true, start, addr
	// The old process may only have been paused, and could resume.
	m.cut(func(c *muxConn) bool { return c.from == id && c.start != start })
	return nil
}

// copyOf returns the error for the second start of a server.
func copyOf(id, first, second string) *takenError {
	return &takenError{at: first, message: fmt.Sprintf("server %s runs at %s already, and the node at %s was started with a copy of its data directory",
		id, first, second)}
}

// metItself handles a caller that claims this node's server id. If this node is not part of the
// cluster yet, this node is the duplicate.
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

// findAt makes addr the address of server id, if its current start answers there. A copy of the server may have
// called from another address for so short a time that gossip saw no change, and followers rarely call each other.
func (m *mux) findAt(id, addr string) {
	a, err := m.ask(protocolWho, id, addr, claimDial, takenPatience)
	if err == nil && a.serverID == id && m.meet(id, a.start, addr) == nil {
		m.book.learn(id, addr)
	}
}

// ask sends a preamble to the peer at addr, and returns the answer.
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
