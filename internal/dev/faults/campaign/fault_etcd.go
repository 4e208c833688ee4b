//go:build linux

package campaign

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
)

// etcdMembers is the number of etcd members, if the control plane under test stores its state in etcd.
const etcdMembers = 3

// etcdKinds are the faults that hit the members of etcd. They apply if the control plane under test stores its state in
// etcd.
var (
	etcdKinds = []kind{
		{"etcd-kill", "a member of etcd is killed", func(_ context.Context, r *round) (func() error, error) {
			m := r.anyMember()
			release := m.hold()
			m.kill()
			return func() error { release(); return nil }, nil
		}},
		{"etcd-kill-all", "all members of etcd are killed", func(_ context.Context, r *round) (func() error, error) {
			var release []func()
			for _, m := range r.etcd {
				release = append(release, m.hold())
				m.kill()
			}
			return func() error {
				for _, f := range release {
					f()
				}
				return nil
			}, nil
		}},
		{"etcd-hang", "a member of etcd keeps its connections and answers nothing", func(_ context.Context, r *round) (func() error, error) {
			p := r.anyMember().running()
			if p == nil {
				return nil, nil
			}
			p.signal(syscall.SIGSTOP)
			return func() error { p.signal(syscall.SIGCONT); return nil }, nil
		}},
		{"etcd-disk", "a member of etcd has a slow disk", func(_ context.Context, r *round) (func() error, error) {
			m := r.anyMember()
			m.disk.Add(disk.Fault{Ops: []disk.Op{disk.Sync}, Delay: 200 * time.Millisecond})
			return func() error { m.disk.Heal(); return nil }, nil
		}},
		{"etcd-split", "a member of etcd does not reach the others", func(_ context.Context, r *round) (func() error, error) {
			m := r.anyMember()
			return r.between(m, r.etcd, cut, cut), nil
		}},
		{"etcd-cut", "a server does not reach a member of etcd", func(ctx context.Context, r *round) (func() error, error) {
			return r.between(r.anyMember(), []*server{theLeader(ctx, r)}, cut, cut), nil
		}},
	}
	kindsForEtcd = slices.Concat(etcdKinds, etcdKinds, processKinds, platformKinds, siteKinds, clockKinds, pointKinds, storeOutageKinds)
)

func (r *round) anyMember() *server { return r.etcd[r.random.IntN(len(r.etcd))] }

// addEtcd creates the members of an etcd, and returns their client endpoints.
func (c *cluster) addEtcd(program string) (endpoints []string, err error) {
	var members []string
	for i := range etcdMembers {
		m, err := c.addServer(fmt.Sprint("etcd-", i))
		if err != nil {
			return nil, err
		}
		m.program = program
		c.etcd = append(c.etcd, m)
		members = append(members, fmt.Sprintf("%s=http://%s", m.name, m.address(2380)))
		endpoints = append(endpoints, "http://"+m.address(2379))
	}
	for i, m := range c.etcd {
		peer := "http://" + m.address(2380)
		m.args = []string{
			"--name", m.name, "--data-dir", m.dataDir(), "--log-level", "error",
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--listen-client-urls", endpoints[i], "--advertise-client-urls", endpoints[i],
			"--initial-cluster", strings.Join(members, ","), "--initial-cluster-state", "new",
		}
	}
	return endpoints, nil
}
