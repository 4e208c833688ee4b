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
	// spareConns is the number of connections accepted beyond the limit.
	spareConns = 64
	// sparePatience is how long a connection beyond the limit has to send its request.
	sparePatience = 5 * time.Second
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
	// most limits the connections in total, and mostOfOne per address; 0 means no limit.
	most, mostOfOne int
	ofOne           map[netip.Addr]int
	// none is closed when open becomes empty. It is nil while nothing waits for that.
	none chan struct{}
}

// Bound sets the connection limits, in total and per address. Open connections stay open.
func (c *Table) Bound(most, mostOfOne int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.most, c.mostOfOne = most, mostOfOne
	// Addresses are counted only if mostOfOne is set.
	c.ofOne = map[netip.Addr]int{}
	for conn := range c.open {
		c.open[conn] = c.count(conn)
	}
}

// full reports whether there is no room for another connection, not even a spare one.
func (c *Table) full() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.most > 0 && len(c.open) >= c.most+spareConns
}

// count adds a connection to the count for its client's address and returns that address, if there
// is a limit per address. mu must be held.
func (c *Table) count(conn net.Conn) netip.Addr {
	if c.mostOfOne <= 0 {
		return netip.Addr{}
	}
	addr, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	from := addr.AddrPort().Addr().Unmap()
	c.ofOne[from]++
	return from
}

// Listen registers l. It returns false after CloseListeners.
func (c *Table) Listen(l net.Listener) bool {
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
		// The only possible error is that it is already closed.
		_ = l.Close()
	}
}

// Crowding identifies the limit that a connection exceeds.
type Crowding uint8

const (
	// Uncrowded connections are served as usual.
	Uncrowded Crowding = iota
	// CrowdedByOne means that the client's address has too many connections.
	CrowdedByOne
	// Crowded means that the server has too many connections.
	Crowded
)

// Add registers a connection before it is served, and sets its Crowding.
func (c *Table) Add(conn net.Conn) {
	crowding := c.add(conn)
	if lazy := Of(conn); lazy != nil && crowding != Uncrowded {
		lazy.Crowding, lazy.by = crowding, time.Now().Add(sparePatience)
	}
}

func (c *Table) add(conn net.Conn) Crowding {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[net.Conn]netip.Addr{}
	}
	from := c.count(conn)
	c.open[conn] = from
	switch {
	case c.most > 0 && len(c.open) > c.most:
		return Crowded
	case c.mostOfOne > 0 && c.ofOne[from] > c.mostOfOne:
		return CrowdedByOne
	}
	return Uncrowded
}

// Remove forgets a connection.
func (c *Table) Remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from, there := c.open[conn]; there && from.IsValid() {
		if c.ofOne[from]--; c.ofOne[from] == 0 {
			delete(c.ofOne, from)
		}
	}
	delete(c.open, conn)
	if len(c.open) == 0 && c.none != nil {
		close(c.none)
		c.none = nil
	}
}

// Gone returns a channel that is closed once no connection is open.
func (c *Table) Gone() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	none := c.none
	if none == nil {
		none = make(chan struct{})
		if len(c.open) == 0 {
			close(none)
		} else {
			c.none = none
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
