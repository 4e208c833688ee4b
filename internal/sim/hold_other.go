//go:build !linux

package sim

import "net"

// holdPort does nothing on this operating system, so another process may take the port while the simulator is not
// listening.
func holdPort(net.Addr) (release func()) { return func() {} }
