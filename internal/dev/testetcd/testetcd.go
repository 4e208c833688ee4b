//go:build !quick

// Package testetcd runs real etcd servers inside the test binary: a single one, or a cluster whose
// members can be stopped and started individually. Their data is in the test's temporary directory.
// They do not sync their disks unless asked to, because no test here checks etcd's own guarantees.
package testetcd

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// Cluster is a running etcd.
type Cluster struct {
	t       testing.TB
	configs []*embed.Config
	servers []*embed.Etcd
}

// Option changes the configuration of every member.
type Option func(*embed.Config)

// Start starts the given number of etcd servers, which stop when the test ends.
func Start(t testing.TB, members int, opts ...Option) *Cluster {
	t.Helper()
	c := &Cluster{t: t, servers: make([]*embed.Etcd, members)}
	var initial []string
	free := freeURLs(t, 2*members)
	for i := range members {
		cfg := member(t, i, free[2*i], free[2*i+1])
		initial = append(initial, cfg.Name+"="+cfg.ListenPeerUrls[0].String())
		for _, opt := range opts {
			opt(cfg)
		}
		c.configs = append(c.configs, cfg)
	}
	for _, cfg := range c.configs {
		cfg.InitialCluster = strings.Join(initial, ",")
	}
	t.Cleanup(func() {
		for i := range c.servers {
			c.Stop(i)
		}
	})
	// A member is ready only once a majority is up, so start them all before waiting for any.
	for i := range members {
		c.start(i)
	}
	for i := range members {
		c.ready(i)
	}
	return c
}

func member(t testing.TB, i int, client, peer url.URL) *embed.Config {
	t.Helper()
	cfg := embed.NewConfig()
	cfg.Name = fmt.Sprintf("etcd%d", i)
	cfg.Dir = filepath.Join(t.TempDir(), cfg.Name)
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{peer}, []url.URL{peer}
	cfg.LogLevel = "panic"
	cfg.UnsafeNoFsync = true
	// The election timeout is short, so that a lost leader delays a test only briefly, but long enough for a busy
	// machine.
	cfg.TickMs, cfg.ElectionMs = 50, 500
	return cfg
}

// freeURLs returns n distinct addresses on which nothing is listening. Their ports are outside the
// ephemeral range, so that no outgoing connection takes one before the server does. The UDP ports
// with the same numbers are held until the test ends, so that no other cluster, even in another
// process, takes a port before its member starts or while it is stopped.
func freeURLs(t testing.TB, n int) (free []url.URL) {
	t.Helper()
	for range 100 * n {
		addr := fmt.Sprintf("127.0.0.1:%d", 10_000+rand.IntN(22_000))
		l, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		defer l.Close() // Close only after all are found, so that none is found twice.
		held, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = held.Close() })
		if free = append(free, url.URL{Scheme: "http", Host: addr}); len(free) == n {
			return free
		}
	}
	t.Fatalf("find %d free ports: %d are", n, len(free))
	return nil
}

// Client returns an etcd client for all members, with which a test can act on etcd directly. opts can give the client
// credentials.
func (c *Cluster) Client(opts ...func(*clientv3.Config)) *clientv3.Client {
	c.t.Helper()
	config := clientv3.Config{Endpoints: c.Endpoints(), DialTimeout: 10 * time.Second, Logger: zap.NewNop()}
	for _, opt := range opts {
		opt(&config)
	}
	client, err := clientv3.New(config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if err := client.Close(); err != nil {
			c.t.Errorf("close the client of etcd: %v", err)
		}
	})
	return client
}

// Endpoints returns the addresses of the members' client ports.
func (c *Cluster) Endpoints() []string {
	var endpoints []string
	for _, cfg := range c.configs {
		endpoints = append(endpoints, cfg.ListenClientUrls[0].Host)
	}
	return endpoints
}

// Leader returns the index of the member that is the leader, or -1.
func (c *Cluster) Leader() int {
	for i, server := range c.servers {
		if server != nil && uint64(server.Server.MemberID()) == server.Server.Lead() {
			return i
		}
	}
	return -1
}

// Stop stops a member; its data stays.
func (c *Cluster) Stop(i int) {
	if server := c.servers[i]; server != nil {
		c.servers[i] = nil
		server.Close()
	}
}

// Kill cuts a member off from its peers, so that it cannot transfer leadership, and then stops it. Kill does not use
// etcd's own hard stop, which closes the database while calls are still using it.
func (c *Cluster) Kill(i int) {
	server := c.servers[i]
	if server == nil {
		return
	}
	id := server.Server.MemberID()
	var others []*embed.Etcd
	for _, other := range c.servers {
		if other != nil && other != server {
			others = append(others, other)
			other.Server.CutPeer(id)
			server.Server.CutPeer(other.Server.MemberID())
		}
	}
	c.Stop(i)
	for _, other := range others {
		other.Server.MendPeer(id)
	}
}

// Restart starts a stopped member with its existing data, and waits until it has rejoined.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.start(i)
	c.ready(i)
}

func (c *Cluster) start(i int) {
	c.t.Helper()
	server, err := embed.StartEtcd(c.configs[i])
	if err != nil {
		c.t.Fatalf("start etcd member %d: %v", i, err)
	}
	c.servers[i] = server
}

func (c *Cluster) ready(i int) {
	c.t.Helper()
	select {
	case <-c.servers[i].Server.ReadyNotify():
	case err := <-c.servers[i].Err():
		c.t.Fatalf("etcd member %d: %v", i, err)
	case <-time.After(time.Minute):
		c.t.Fatalf("etcd member %d is not ready after a minute", i)
	}
}
