package auth

import (
	"net"

	"github.com/oprc/oprc-pm/internal/auth/identity"
)

// AdminSocketListener listens on the node's Unix socket admin.sock, where every caller is an admin.
type AdminSocketListener struct{ net.Listener }

// ownerConn is a connection to the node's admin socket.
type ownerConn struct {
	net.Conn
	caller *identity.Caller
}

// Accept implements net.Listener.
func (l AdminSocketListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &ownerConn{c, identity.DataDirOwner("local:" + peerUser(c))}, nil
}

// ownerOf returns the caller at the other end of the node's admin socket, or nil for other connections.
func ownerOf(c net.Conn) *identity.Caller {
	if o, ok := c.(*ownerConn); ok {
		return o.caller
	}
	return nil
}
