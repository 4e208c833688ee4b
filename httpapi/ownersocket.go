package httpapi

import (
	"errors"
	"fmt"
	"net"

	"github.com/oprc/oprc-pm/internal/auth/identity"
)

// ServeOwner is like Serve, for a socket in the node's data directory. Anyone who can open the
// socket is an admin, because they could change the files anyway.
func (s *Server) ServeOwner(l net.Listener) error {
	if !s.conns.Listen(l) {
		return fmt.Errorf("serve the socket: %w", errors.Join(errShutdown, l.Close()))
	}
	if err := s.http.Serve(ownerListener{l}); err != nil {
		return fmt.Errorf("serve the socket: %w", err)
	}
	return nil
}

type ownerListener struct{ net.Listener }

// ownerConn is a connection to the node's own socket.
type ownerConn struct {
	net.Conn
	caller *identity.Caller
}

func (l ownerListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &ownerConn{c, identity.Owner("local:" + peerUser(c))}, nil
}

// owner returns the caller at the other end of the node's socket, or nil for other connections.
func (s *Server) owner(c net.Conn) *identity.Caller {
	if o, ok := c.(*ownerConn); ok {
		return o.caller
	}
	return nil
}
