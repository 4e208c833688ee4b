//go:build !linux

package auth

import "net"

// peerUser cannot identify the user on this system. Only the socket's file mode keeps other users
// out.
func peerUser(net.Conn) string { return "owner" }
