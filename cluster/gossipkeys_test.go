package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

// The first byte of a gossip message: a marker for an encrypted stream, a version for an encrypted
// packet, and otherwise the message type (a packet begins with its checksum).
const (
	encryptedStream                = 10
	encryptedPacket, checkedPacket = 1, 12
)

// gossipWire relays all traffic to a node. The node advertises the relay's address.
type gossipWire struct {
	mu      sync.Mutex // guards the fields below
	streams []byte     // the first byte of each direction of each stream
	packets []byte     // the first byte of each packet
	all     bytes.Buffer
	closers []io.Closer
	wg      sync.WaitGroup
}

// carry forwards traffic from addr to the node at to.
func (w *gossipWire) carry(t *testing.T, addr, to string) {
	t.Helper()
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	packets, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	w.keep(listener)
	w.keep(packets)
	t.Cleanup(w.close)
	w.wg.Go(func() {
		for {
			from, err := listener.Accept()
			if err != nil {
				return
			}
			there, err := net.Dial("tcp", to)
			if err != nil {
				from.Close()
				continue
			}
			w.keep(from)
			w.keep(there)
			w.wg.Go(func() { w.copy(there, from) })
			w.wg.Go(func() { w.copy(from, there) })
		}
	})
	w.wg.Go(func() {
		target, err := net.ResolveUDPAddr("udp", to)
		buf := make([]byte, 65536)
		for err == nil {
			var n int
			if n, _, err = packets.ReadFrom(buf); n > 0 {
				w.note(buf[:n], &w.packets)
				_, _ = packets.WriteTo(buf[:n], target) // packets may get lost
			}
		}
	})
}

func (w *gossipWire) copy(to, from net.Conn) {
	defer to.Close()
	defer from.Close()
	buf := make([]byte, 65536)
	for first := true; ; first = false {
		n, err := from.Read(buf)
		if n > 0 {
			var firsts *[]byte
			if first {
				firsts = &w.streams
			}
			w.note(buf[:n], firsts)
			if _, werr := to.Write(buf[:n]); werr != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (w *gossipWire) note(b []byte, firsts *[]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all.Write(b)
	if firsts != nil {
		*firsts = append(*firsts, b[0])
	}
}

func (w *gossipWire) keep(c io.Closer) {
	w.mu.Lock()
	w.closers = append(w.closers, c)
	w.mu.Unlock()
}

func (w *gossipWire) close() {
	w.mu.Lock()
	for _, c := range w.closers {
		c.Close()
	}
	w.mu.Unlock()
	w.wg.Wait()
}

// newGossip is a node's gossip at 127.0.0.1, which tells others that it is at host.
func newGossip(t *testing.T, node config.Node, host string, seeds ...string) *gossip {
	t.Helper()
	return newGossipOver(t, newTCPNetwork(), node, host, seeds...)
}

func newGossipOver(t *testing.T, network Network, node config.Node, host string, seeds ...string) *gossip {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	dir := t.TempDir()
	book := func(name string) *addrBook { return openAddrBook(filepath.Join(dir, name), logger) }
	node.GossipAddr, node.AdvertiseHost = anyPort, host
	cfg := Config{Node: node}
	g := &gossip{
		self: randomID(), timings: timingsOf(true), book: book("peers"), names: book("names"), noteLevel: func(string, storage.Level) {},
		logger: logger, changed: func() {}, seeds: seeds,
	}
	var err error
	if g.keys, err = openGossipKeys(cfg, logger); err != nil {
		t.Fatal(err)
	}
	if err := g.open(cfg, network, memberMeta{Name: "canary-of-" + host}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		g.run(ctx, func() int { return 2 })
	}()
	t.Cleanup(func() { cancel(); <-ended; g.close() })
	return g
}

const anyPort = "127.0.0.1:0"

// until waits for a condition.
func until(t *testing.T, what string, cond func() error) {
	t.Helper()
	tick, deadline := time.NewTicker(10*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for {
		err := cond()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("%s: %v", what, err)
		}
	}
}

func knows(a, b *gossip) error {
	if _, ok := a.member(b.self); !ok {
		return errors.New("one does not know the other")
	}
	return nil
}

// Nodes at adjacent steps can gossip with each other, and from the step send onward nothing is sent
// in plain text.
func TestGossipSteps(t *testing.T) {
	t.Parallel()
	f := newPKI(t, "shop")
	for i, pair := range [][2]config.Security{
		{config.SecurityOff, config.SecurityOff}, {config.SecurityOff, config.SecurityAccept}, {config.SecurityAccept, config.SecurityAccept},
		{config.SecurityAccept, config.SecuritySend}, {config.SecuritySend, config.SecuritySend}, {config.SecuritySend, config.SecurityRequire},
		{config.SecurityRequire, config.SecurityRequire},
	} {
		t.Run(fmt.Sprintf("%s and %s", pair[0], pair[1]), func(t *testing.T) {
			t.Parallel()
			// Each node advertises an address of the test, which forwards all traffic to it.
			w := &gossipWire{}
			host := func(node int) string { return fmt.Sprintf("127.0.%d.%d", 100+i, 1+node) }
			a := newGossip(t, secured(f, "shop", pair[0]), host(0))
			_, port, _ := net.SplitHostPort(a.addr)
			w.carry(t, a.addr, net.JoinHostPort("127.0.0.1", port))
			b := newGossip(t, secured(f, "shop", pair[1]), host(1), a.addr)
			_, port, _ = net.SplitHostPort(b.addr)
			w.carry(t, b.addr, net.JoinHostPort("127.0.0.1", port))
			until(t, "to meet", func() error { return errors.Join(knows(a, b), knows(b, a)) })
			until(t, "packets and streams", func() error {
				w.mu.Lock()
				defer w.mu.Unlock()
				if len(w.packets) < 10 || len(w.streams) < 2 {
					return fmt.Errorf("%d packets, %d streams", len(w.packets), len(w.streams))
				}
				return nil
			})
			w.mu.Lock()
			defer w.mu.Unlock()
			both := slices.Index(steps, pair[0]) >= 2
			none := slices.Index(steps, pair[1]) < 2
			plainStream := slices.ContainsFunc(w.streams, func(b byte) bool { return b != encryptedStream })
			plainPacket := slices.ContainsFunc(w.packets, func(b byte) bool { return b != encryptedPacket })
			if both && (plainStream || plainPacket || bytes.Contains(w.all.Bytes(), []byte(a.self))) {
				t.Errorf("something is plain: streams begin with %v, packets with %v", w.streams, w.packets)
			}
			if none && (slices.Contains(w.streams, encryptedStream) || !slices.Contains(w.packets, checkedPacket)) {
				t.Errorf("something is encrypted: streams begin with %v, packets with %v", w.streams, w.packets)
			}
		})
	}
}

// Editing the key file adds a key, moves it to the top, or removes it. An invalid file changes
// nothing.
func TestGossipKeysAreReadAgain(t *testing.T) {
	t.Parallel()
	f := newPKI(t, "shop")
	node := secured(f, "shop", config.SecurityRequire)
	node.GossipKeysFile = filepath.Join(t.TempDir(), "keys")
	first, second, third := pki.NewGossipKey(), pki.NewGossipKey(), pki.NewGossipKey()
	prints := map[string]string{}
	for name, key := range map[string]string{"first": first, "second": second, "third": third} {
		keys, err := pki.ParseGossipKeys(key)
		if err != nil {
			t.Fatal(err)
		}
		prints[name] = pki.Fingerprint(keys[0])
	}
	mustWrite(t, node.GossipKeysFile, []byte(first))
	var log lockedLog
	k, err := openGossipKeys(Config{Node: node}, log.logger())
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name, file string
		want       []string
	}{
		{"as it was", first, []string{"first"}},
		{"one more", first + "\n" + second, []string{"first", "second"}},
		{"two more, the last on top", third + "\n" + first + "\n" + second, []string{"third", "first", "second"}},
		{"broken", "canary", []string{"third", "first", "second"}},
		{"empty", "", []string{"third", "first", "second"}},
		{"the one in the middle removed", third + "\n" + second, []string{"third", "second"}},
		{"the other one on top", second + "\n" + third + "\n" + second, []string{"second", "third"}},
		{"all replaced", first, []string{"first"}},
	} {
		mustWrite(t, node.GossipKeysFile, []byte(step.file))
		told := k.current()
		var got, want []string
		for _, key := range k.ring.GetKeys() {
			got = append(got, pki.Fingerprint(key))
		}
		for _, name := range step.want {
			want = append(want, prints[name])
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
		if diff := cmp.Diff(want, told); diff != "" {
			t.Errorf("%s: what is told (-want +got):\n%s", step.name, diff)
		}
	}
	if text := log.text(); strings.Count(text, "cannot be used") != 2 || strings.Contains(text, "canary") || strings.Contains(text, first) {
		t.Errorf("log:\n%s", text)
	}
}

// Two nodes without a common key do not see each other.
func TestGossipWithAnotherKey(t *testing.T) {
	t.Parallel()
	f, strangers := newPKI(t, "shop"), newPKI(t, "shop")
	a := newGossip(t, secured(f, "shop", config.SecurityRequire), "")
	friend := newGossip(t, secured(f, "shop", config.SecurityRequire), "", a.addr)
	stranger := newGossip(t, secured(strangers, "shop", config.SecurityRequire), "", a.addr)
	until(t, "friends to meet", func() error { return errors.Join(knows(a, friend), knows(friend, a)) })
	if _, err := stranger.list.Join([]string{a.addr}); err == nil {
		t.Error("a stranger joined")
	}
	if knows(a, stranger) == nil || knows(stranger, a) == nil {
		t.Error("strangers know each other")
	}
}
