package auth

import (
	"net"
	"strconv"
	"syscall"
)

// peerUser returns the user id of the process that opened the connection.
func peerUser(c net.Conn) string {
	const unknown = "unknown"
	u, ok := c.(*net.UnixConn)
	if !ok {
		return unknown
	}
	raw, err := u.SyscallConn()
	if err != nil {
		return unknown
	}
	var peer *syscall.Ucred
	var failed error
	err = raw.Control(func(fd uintptr) {
		peer, failed = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err != nil || failed != nil {
		return unknown
	}
	return strconv.FormatUint(uint64(peer.Uid), 10)
}
