package httpapi

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// connections tracks what must be closed when a shutdown takes too long. (fasthttp would leave such
// connections open until they time out.)
type connections struct {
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

// bound sets the connection limits, in total and per address. Open connections stay open.
func (c *connections) bound(most, mostOfOne int) {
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
func (c *connections) full() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.most > 0 && len(c.open) >= c.most+spareConns
}

// count adds a connection to the count for its client's address and returns that address, if there
// is a limit per address. mu must be held.
func (c *connections) count(conn net.Conn) netip.Addr {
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

// listen registers l. It returns false after closeListeners.
func (c *connections) listen(l net.Listener) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.listeners = append(c.listeners, l)
	}
	return !c.closed
}

func (c *connections) closeListeners() {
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

// crowding identifies the limit that a connection exceeds.
type crowding uint8

const (
	// uncrowded connections are served as usual.
	uncrowded crowding = iota
	// crowdedByOne means that the client's address has too many connections.
	crowdedByOne
	// crowded means that the server has too many connections.
	crowded
)

// add registers a connection.
func (c *connections) add(conn net.Conn) crowding {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[net.Conn]netip.Addr{}
	}
	from := c.count(conn)
	c.open[conn] = from
	switch {
	case c.most > 0 && len(c.open) > c.most:
		return crowded
	case c.mostOfOne > 0 && c.ofOne[from] > c.mostOfOne:
		return crowdedByOne
	}
	return uncrowded
}

func (c *connections) remove(conn net.Conn) {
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

// gone returns a channel that is closed once no connection is open.
func (c *connections) gone() <-chan struct{} {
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

// closeAll closes every connection, even if its handler is still running.
func (c *connections) closeAll() {
	c.mu.Lock()
	conns := slices.Collect(maps.Keys(c.open))
	c.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}
