//go:build linux

package fabric

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// maxHosts limits the number of hosts in a fabric, including this process's own.
const maxHosts = 32

// network is the subnet of the hosts, 10.77.0.0/24. It is not visible outside the fabric's namespaces.
var network = [4]byte{10, 77, 0, 0}

// Fabric is a network of hosts and the switch between them.
type Fabric struct {
	// hosts holds the hosts in order of creation. The last byte of a host's address is its index plus one.
	hosts   [maxHosts]atomic.Pointer[Host]
	count   int
	closed  chan struct{}
	running sync.WaitGroup
	dropped atomic.Int64
}

// New creates a network with this process as its first host. The process must run in its own namespaces (see Isolate),
// because New changes its network interfaces and mounts.
func New() (*Fabric, error) {
	f := &Fabric{closed: make(chan struct{})}
	// Set up mount propagation so that the hosts see later mounts, but no mount leaks out of this process's mount
	// namespace.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return nil, fmt.Errorf("keep mounts from getting out: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SHARED, ""); err != nil {
		return nil, fmt.Errorf("let hosts see mounts: %w", err)
	}
	self := f.host("here")
	if err := self.connect(); err != nil {
		return nil, err
	}
	f.plug(self)
	return f, nil
}

func (f *Fabric) host(name string) *Host {
	addr := network
	addr[3] = byte(f.count + 1)
	h := &Host{Name: name, Addr: netip.AddrFrom4(addr), index: f.count, work: make(chan func())}
	f.count++
	return h
}

// Add creates a host. It is not safe for concurrent use.
func (f *Fabric) Add(name string) (*Host, error) {
	if f.count == maxHosts {
		return nil, fmt.Errorf("a network has at most %d hosts", maxHosts)
	}
	h := f.host(name)
	ready := make(chan error, 1)
	go h.live(ready) // Ends when Close closes the work channel.
	if err := <-ready; err != nil {
		close(h.work)
		return nil, fmt.Errorf("make host %s: %w", name, err)
	}
	f.plug(h)
	return h, nil
}

// plug connects a host to the switch.
func (f *Fabric) plug(h *Host) {
	f.hosts[h.index].Store(h)
	f.running.Go(func() {
		packet := make([]byte, 64<<10)
		for {
			n, err := h.wire.Read(packet)
			if err != nil {
				return // The network interface was closed.
			}
			if to := f.receiver(packet[:n]); to != nil {
				f.carry(&h.out[to.index], to, packet[:n])
			}
		}
	})
}

// receiver returns the destination host of a packet, or nil if there is none or the packet is a
// broadcast.
func (f *Fabric) receiver(packet []byte) *Host {
	const destination = 16
	if len(packet) < destination+4 || packet[0]>>4 != 4 || [3]byte(packet[destination:]) != [3]byte(network[:]) {
		return nil
	}
	place := int(packet[destination+3]) - 1
	if place < 0 || place >= maxHosts {
		return nil
	}
	return f.hosts[place].Load()
}

// SetLink configures the link from one host to another, in this direction only.
func (f *Fabric) SetLink(from, to *Host, l Link) {
	if l == (Link{}) {
		from.out[to.index].rule.Store(nil)
		return
	}
	from.out[to.index].rule.Store(&l)
}

// Heal lets all packets pass again.
func (f *Fabric) Heal() {
	for i := range f.hosts {
		if h := f.hosts[i].Load(); h != nil {
			for to := range h.out {
				h.out[to].rule.Store(nil)
			}
		}
	}
}

// Dropped returns the number of packets that were dropped on purpose.
func (f *Fabric) Dropped() int64 { return f.dropped.Load() }

// Close shuts down the network. Processes that still run in the hosts are cut off.
func (f *Fabric) Close() error {
	close(f.closed)
	var err error
	for i := range f.hosts {
		if h := f.hosts[i].Load(); h != nil {
			err = errors.Join(err, h.wire.Close())
			close(h.work)
		}
	}
	f.running.Wait()
	return err
}

// LocalHost returns the host that this process is on.
func (f *Fabric) LocalHost() *Host { return f.hosts[0].Load() }
