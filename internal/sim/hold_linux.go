package sim

import (
	"net"
	"syscall"
)

// holdPort binds the port of an address without listening on it. Until release is called,
// connections are refused and the system does not give the port to another process.
func holdPort(addr net.Addr) (release func()) {
	none := func() {}
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return none
	}
	family, at := syscall.AF_INET6, syscall.Sockaddr(&syscall.SockaddrInet6{Port: tcp.Port, Addr: [16]byte(tcp.IP.To16())})
	if ip := tcp.IP.To4(); ip != nil {
		family, at = syscall.AF_INET, &syscall.SockaddrInet4{Port: tcp.Port, Addr: [4]byte(ip)}
	}
	socket, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return none
	}
	// Set SO_REUSEADDR, as listeners do. Connections that were cut may linger, and must not prevent listening again.
	err = syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err == nil {
		err = syscall.Bind(socket, at)
	}
	if err != nil {
		_ = syscall.Close(socket) // another process already has the port
		return none
	}
	return func() { _ = syscall.Close(socket) }
}
