package etcd_test

import (
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// promised is how long a member that falls silent may hold up a write, a read or the start of
// a node.
const promised = 5 * time.Second

// obstacle stands before a member of etcd.
type obstacle interface {
	Addr() string
	Freeze()
	Heal()
}

// TestMemberFallsSilent lets one member after the other keep its connections and answer
// nothing. Wherever watches and leases go through, writes, reads and the leader go on.
func TestMemberFallsSilent(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 3)
	for name, before := range map[string]func(t *testing.T, member string) obstacle{
		"ok_frozen":         func(t *testing.T, member string) obstacle { return testetcd.NewProxy(t, member) },
		"ok_only_transport": func(t *testing.T, member string) obstacle { return newRelay(t, member) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := etcd.DefaultConfig()
			cfg.Prefix, cfg.Endpoints = "/"+name, nil
			var members []obstacle
			for _, endpoint := range servers.Endpoints() {
				member := before(t, endpoint)
				members = append(members, member)
				cfg.Endpoints = append(cfg.Endpoints, member.Addr())
			}
			leader := open(t, cfg, "leader")
			leads(t, leader)
			follower := open(t, cfg, "follower")
			term := leader.Status().Term
			for i, member := range members {
				member.Freeze()
				for _, node := range []*etcd.Store{leader, follower, leader} {
					goesOn(t, node, fmt.Sprint("member ", i, " is silent"))
				}
				if i == len(members)-1 {
					wantRenewed(t, servers.Client(), cfg.Prefix)
				}
				member.Heal()
			}
			if got := leader.Status(); got.Role != storage.RoleLeader || got.Term != term {
				t.Errorf("the leader is %s in term %d, want that it still leads in %d", got.Role, got.Term, term)
			}
			sameState(t, leader, follower)
		})
	}
}

// TestStartsBesideASilentMember opens nodes, which have to log in, while one member answers no
// request.
func TestStartsBesideASilentMember(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 2, func(cfg *embed.Config) { cfg.BcryptCost = 4 })
	grant(t, servers.Client())
	silent := newRelay(t, servers.Endpoints()[0])
	silent.Freeze()
	cfg := etcd.DefaultConfig()
	cfg.Prefix, cfg.Endpoints = "/secret", []string{silent.Addr(), servers.Endpoints()[1]}
	cfg.Username, cfg.Password = "pm", "right"
	var nodes []*etcd.Store
	// Each second request goes to the silent one at first.
	for i := range 4 {
		var node *etcd.Store
		if took := taken(func() { node = open(t, cfg, fmt.Sprint("n", i)) }); took > 2*promised {
			t.Errorf("node %d started within %v", i, took)
		}
		goesOn(t, node, fmt.Sprint("node ", i))
		nodes = append(nodes, node)
	}
	sameState(t, nodes...)
}

// TestOneAddressForAllMembers has the members behind one address, which leads to another one
// when the first falls silent.
func TestOneAddressForAllMembers(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 2)
	first := newRelay(t, servers.Endpoints()[0])
	address := testetcd.NewProxy(t, first.Addr())
	cfg := etcd.DefaultConfig()
	cfg.Prefix, cfg.Endpoints = "/address", []string{address.Addr()}
	node := open(t, cfg, "node")
	goesOn(t, node, "the first member answers")
	first.Freeze()
	address.Redirect(servers.Endpoints()[1])
	goesOn(t, node, "it does not")
}

// goesOn writes and reads within the time that is promised.
func goesOn(t *testing.T, s *etcd.Store, value string) {
	t.Helper()
	written := taken(func() { put(t, s, "p", value) })
	read := taken(func() { wantValue(t, s, "p", value) })
	if written > promised || read > promised {
		t.Errorf("%s, %s: written in %v, read in %v, want %v at most", s.Status().NodeName, value, written, read, promised)
	}
}

// wantRenewed waits until each lease that holds a key under prefix was renewed, which must
// happen before it ends.
func wantRenewed(t *testing.T, client *clientv3.Client, prefix string) {
	t.Helper()
	ctx := within(t, patience)
	all, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	leases := map[int64]bool{}
	for _, kv := range all.Kvs {
		if kv.Lease != 0 {
			leases[kv.Lease] = true
		}
	}
	if len(leases) != 2 {
		t.Fatalf("got %d leases, want one for each node", len(leases))
	}
	for lease := range leases {
		last := int64(0)
		eventually(t, "a lease is renewed", func() bool {
			now, err := client.TimeToLive(ctx, clientv3.LeaseID(lease))
			if err != nil {
				return false // they may elect a leader
			}
			renewed := last > 0 && now.TTL > last
			last = now.TTL
			return renewed
		})
	}
}
