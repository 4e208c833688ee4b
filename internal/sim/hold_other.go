//go:build !linux

package sim

import "net"

// holdPort does nothing, so another process may get the port.
func holdPort(net.Addr) (release func()) { return func() {} }
