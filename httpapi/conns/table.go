package conns

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// spareConns is how many connections are still accepted beyond the total limit. Add marks them as OverTotalLimit.
	spareConns = 64
	// spareRequestTimeout is how long a connection beyond the limit has to send its request.
	spareRequestTimeout = 5 * time.Second
)

// Table counts a server's connections against its limits, and tracks what must be closed when a
// shutdown takes too long. (fasthttp would leave such connections open until they time out.) The
// zero value has no limits. It is safe for concurrent use.
type Table struct {
	// mu guards the fields below.
	mu        sync.Mutex
	closed    bool
	listeners []net.Listener
	// open maps each connection to its client's address.
	open map[net.Conn]netip.Addr
	// maxConns limits the connections in total, and maxPerAddr limits them per client address; 0 means no limit.
	maxConns, maxPerAddr int
	countByAddr          map[netip.Addr]int
	// allClosed is closed when the last open connection is removed. It is nil while nobody waits for that.
	allClosed chan struct{}
}

// SetLimits sets the connection limits, in total and per address. Open connections stay open.
func (c *Table) SetLimits(most, mostOfOne int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxConns, c.maxPerAddr = most, mostOfOne
	// Count the addresses again, because they are counted only while there is a limit per address.
	c.countByAddr = map[netip.Addr]int{}
	for conn := range c.open {
		c.open[conn] = c.count(conn)
	}
}

// full reports whether there is no room for another connection, not even a spare one.
func (c *Table) full() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.maxConns > 0 && len(c.open) >= c.maxConns+spareConns
}

// count adds a connection to the count for its client's address and returns that address, if there
// is a limit per address. mu must be held.
func (c *Table) count(conn net.Conn) netip.Addr {
	if c.maxPerAddr <= 0 {
		return netip.Addr{}
	}
	addr, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	from := addr.AddrPort().Addr().Unmap()
	c.countByAddr[from]++
	return from
}

// AddListener registers l, so that CloseListeners closes it. It returns false if CloseListeners was already called.
func (c *Table) AddListener(l net.Listener) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.listeners = append(c.listeners, l)
	}
	return !c.closed
}

// CloseListeners closes all registered listeners.
func (c *Table) CloseListeners() {
	c.mu.Lock()
	c.closed = true
	listeners := c.listeners
	c.listeners = nil
	c.mu.Unlock()
	for _, l := range listeners {
		// The only possible error is that the listener is already closed.
		_ = l.Close()
	}
}

// ExceededLimit identifies the limit that a connection exceeds.
type ExceededLimit uint8

const (
	// WithinLimits means that the connection exceeds no limit, and is served as usual.
	WithinLimits ExceededLimit = iota
	// OverAddressLimit means that the client's address has too many connections.
	OverAddressLimit
	// OverTotalLimit means that the server has too many connections.
	OverTotalLimit
)

// Add registers a connection before it is served, and sets its ExceededLimit.
func (c *Table) Add(conn net.Conn) {
	crowding := c.add(conn)
	if lazy := Of(conn); lazy != nil && crowding != WithinLimits {
		lazy.ExceededLimit, lazy.firstRequestDeadline = crowding, time.Now().Add(spareRequestTimeout)
	}
}

func (c *Table) add(conn net.Conn) ExceededLimit {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[net.Conn]netip.Addr{}
	}
	from := c.count(conn)
	c.open[conn] = from
	switch {
	case c.maxConns > 0 && len(c.open) > c.maxConns:
		return OverTotalLimit
	case c.maxPerAddr > 0 && c.countByAddr[from] > c.maxPerAddr:
		return OverAddressLimit
	}
	return WithinLimits
}

// Remove forgets a connection.
func (c *Table) Remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from, there := c.open[conn]; there && from.IsValid() {
		if c.countByAddr[from]--; c.countByAddr[from] == 0 {
			delete(c.countByAddr, from)
		}
	}
	delete(c.open, conn)
	if len(c.open) == 0 && c.allClosed != nil {
		close(c.allClosed)
		c.allClosed = nil
	}
}

// AllClosed returns a channel that is closed once no connection is open.
func (c *Table) AllClosed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	none := c.allClosed
	if none == nil {
		none = make(chan struct{})
		if len(c.open) == 0 {
			close(none)
		} else {
			c.allClosed = none
		}
	}
	return none
}

// CloseAll closes every connection, even if its handler is still running.
func (c *Table) CloseAll() {
	c.mu.Lock()
	conns := slices.Collect(maps.Keys(c.open))
	c.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}
