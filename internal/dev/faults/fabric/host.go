//go:build linux

package fabric

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	device = "wire"
	// packetBytes is the MTU. It is large, as on loopback, because this process forwards each packet between the hosts
	// itself, at a cost per packet.
	packetBytes = 16 << 10
)

// Host looks like a separate machine to its processes. It has its own network and, on request, its
// own view of files.
type Host struct {
	Name string
	Addr netip.Addr

	index int
	wire  *os.File
	// work carries functions to the OS thread that runs in the host's namespaces.
	work chan func()
	out  [maxHosts]link
}

// Do runs f inside the host's namespaces, so that the processes and sockets that f creates belong to the host. The host
// with index 0 is the one that this process runs on, so for that host Do calls f directly.
func (h *Host) Do(f func() error) error {
	if h.index == 0 {
		return f()
	}
	done := make(chan error, 1)
	h.work <- func() { done <- f() }
	return <-done
}

// Start starts a command inside the host. The command never outlives this process.
func (h *Host) Start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	return h.Do(cmd.Start)
}

// Dial connects from inside the host. It thus reaches the host's own addresses even if the links to other hosts are
// cut. The address must be a literal IP address.
func (h *Host) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = h.Do(func() error {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// BindMount makes the file that the argument by names appear at path, for this host only.
func (h *Host) BindMount(path, by string) error {
	return h.Do(func() error {
		if err := unix.Mount(by, path, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("put %s in the place of %s: %w", by, path, err)
		}
		return nil
	})
}

// live creates the host's namespaces on a locked OS thread, and then runs the functions from h.work there. The thread
// is never unlocked, so it exits with the goroutine. The namespaces disappear with their last process.
func (h *Host) live(ready chan<- error) {
	runtime.LockOSThread()
	err := unix.Unshare(unix.CLONE_NEWNET | unix.CLONE_NEWNS)
	if err == nil {
		// Mounts made outside are visible inside, but not the other way around.
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
	}
	if err == nil {
		err = h.connect()
	}
	ready <- err
	for f := range h.work {
		f()
	}
}

// connect creates the host's network interface, in the namespace of the calling thread.
func (h *Host) connect() error {
	if err := up("lo", netip.Addr{}); err != nil {
		return err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(device)
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return errors.Join(fmt.Errorf("make a network card: %w", err), unix.Close(fd))
	}
	h.wire = os.NewFile(uintptr(fd), device)
	return up(device, h.Addr)
}

// up assigns an interface its address, if there is one, and brings it up.
func up(name string, addr netip.Addr) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(socket) }() // Nothing was written to it.
	set := func(what uint, prepare func(*unix.Ifreq) error) error {
		request, err := unix.NewIfreq(name)
		if err == nil {
			err = prepare(request)
		}
		if err == nil {
			err = unix.IoctlIfreq(socket, what, request)
		}
		if err != nil {
			return fmt.Errorf("set up the network card %s: %w", name, err)
		}
		return nil
	}
	if addr.IsValid() {
		if err := set(unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(addr.AsSlice()) }); err != nil {
			return err
		}
		if err := set(unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 255, 0}) }); err != nil {
			return err
		}
		if err := set(unix.SIOCSIFMTU, func(r *unix.Ifreq) error { r.SetUint32(packetBytes); return nil }); err != nil {
			return err
		}
	}
	return set(unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP | unix.IFF_RUNNING); return nil })
}

// receive delivers a packet to the host. If the interface's queue is full, the packet is dropped, as on a real network.
func (h *Host) receive(packet []byte) { _, _ = h.wire.Write(packet) }
