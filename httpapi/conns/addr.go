package conns

import (
	"net"
	"net/netip"
)

// IP returns the IP address of one end of a connection, in the form in which addresses are compared: IPv4 is not mapped,
// and there is no zone. It returns the zero address for a Unix socket.
func IP(end net.Addr) netip.Addr {
	if addr, ok := end.(*net.TCPAddr); ok {
		return addr.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}
