package cluster

import (
	"net"
	"testing"
	"time"
)

// A peer counts as silent when its last connection closes.
func TestListeners(t *testing.T) {
	t.Parallel()
	l := newListeners()
	var conns []net.Conn
	for range 2 {
		a, b := net.Pipe()
		defer a.Close()
		conns = append(conns, l.listen(b, "peer", time.Minute))
	}
	conns[0].Close()
	conns[0].Close()
	if len(l.ended) != 0 {
		t.Error("silent while a connection is left")
	}
	conns[1].Close()
	if len(l.ended) != 1 {
		t.Error("not silent without a connection")
	}
}
