package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// patience is how long a test waits for what should take no time.
const patience = time.Minute

func config(c *testetcd.Cluster, prefix string) etcd.Config {
	cfg := etcd.DefaultConfig()
	cfg.Endpoints, cfg.Prefix = c.Endpoints(), prefix
	cfg.RequestTimeout = patience
	return cfg
}

// shortLease is for tests that wait for the end of a lease. On a busy machine a node may lose one that it wants to keep.
const shortLease = 2 * time.Second

// open opens a node, which closes when the test ends.
func open(t testing.TB, cfg etcd.Config, name string) *etcd.Store {
	t.Helper()
	return openLogged(t, cfg, name, t.Output())
}

// openLogged is open with a log of its own.
func openLogged(t testing.TB, cfg etcd.Config, name string, log io.Writer) *etcd.Store {
	t.Helper()
	s, err := tryOpenLogged(t, cfg, name, log)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func tryOpen(t testing.TB, cfg etcd.Config, name string) (*etcd.Store, error) {
	t.Helper()
	return tryOpenLogged(t, cfg, name, t.Output())
}

func tryOpenLogged(t testing.TB, cfg etcd.Config, name string, log io.Writer) (*etcd.Store, error) {
	t.Helper()
	cfg.Node = etcd.Node{Name: name, HTTPAddr: name + ":8080"}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s, err := etcd.Open(ctx, cfg, etcd.Deps{
		Machine: fsm.NewMachine(),
		Logger:  slog.New(slog.NewTextHandler(log, nil)).With("node", name),
	})
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close %s: %v", name, err)
		}
	})
	return s, nil
}

// openThree opens three nodes.
func openThree(t testing.TB, cfg etcd.Config) []*etcd.Store {
	t.Helper()
	var nodes []*etcd.Store
	for i := range 3 {
		nodes = append(nodes, open(t, cfg, fmt.Sprintf("n%d", i+1)))
	}
	return nodes
}

// behind opens a node that reaches the first member of etcd through a proxy only.
func behind(t testing.TB, c *testetcd.Cluster, cfg etcd.Config, name string) (*etcd.Store, *testetcd.Proxy) {
	t.Helper()
	proxy := testetcd.NewProxy(t, c.Endpoints()[0])
	cfg.Endpoints = []string{proxy.Addr()}
	return open(t, cfg, name), proxy
}

// lead makes s stand for leadership with a run that does nothing, until the test
// ends, and waits until somebody leads.
func lead(t testing.TB, s *etcd.Store) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- s.Lead(ctx, func(ctx context.Context, _ uint64) { <-ctx.Done() })
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) && !errors.Is(err, storage.ErrClosed) {
			t.Errorf("lead: %v", err)
		}
	})
	eventually(t, "a leader is known", func() bool { return s.Status().LeaderID != "" })
}

// leads waits until a node leads.
func leads(t testing.TB, s *etcd.Store) {
	t.Helper()
	eventually(t, s.Status().NodeName+" leads", func() bool { return s.Status().Role == storage.RoleLeader })
}

// neverLeads makes a node give up leadership whenever it gets it. After a restore all nodes stand
// again, and any of them may win.
func neverLeads(t testing.TB, s *etcd.Store) {
	var done sync.WaitGroup
	done.Go(func() {
		_ = s.Lead(t.Context(), func(ctx context.Context, _ uint64) {
			for s.Resign(ctx) != nil && wait.For(ctx, 10*time.Millisecond) { // until another node stands
			}
		})
	})
	t.Cleanup(done.Wait)
}

// someLeads waits until one of the nodes leads, and returns it.
func someLeads(t testing.TB, nodes ...*etcd.Store) (leader *etcd.Store) {
	t.Helper()
	eventually(t, "a node leads", func() bool {
		for _, node := range nodes {
			if node.Status().Role == storage.RoleLeader {
				leader = node
			}
		}
		return leader != nil
	})
	return leader
}

// eventually waits for a condition.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", patience, what)
		}
		<-time.After(5 * time.Millisecond)
	}
}

// taken measures how long do takes by counting the sleeps of another goroutine. A busy machine
// stretches those too, so machine load is not mistaken for a wait in the product.
func taken(do func()) time.Duration {
	const pause = 10 * time.Millisecond
	ctx, over := context.WithCancel(context.Background())
	defer over()
	counted := make(chan time.Duration, 1)
	go func() {
		sum := time.Duration(0)
		for wait.For(ctx, pause) {
			sum += pause
		}
		counted <- sum
	}()
	do()
	over()
	return <-counted
}

// within is a context for one step.
func within(t testing.TB, limit time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}

// apply applies a command that must be accepted.
func apply(t testing.TB, s storage.Store, c storage.Command) storage.Result {
	t.Helper()
	result, err := s.Apply(within(t, patience), storage.Request{Command: c})
	if err != nil {
		t.Fatalf("apply %T: %v", c, err)
	}
	return result
}

// put stores a value in a register.
func put(t testing.TB, s storage.Store, name, value string) storage.Result {
	t.Helper()
	return apply(t, s, storagetest.PutRegister(name, value))
}

// wantValue checks what a linearizable read of a register gives.
func wantValue(t testing.TB, s storage.Store, name, want string) {
	t.Helper()
	got, err := storagetest.GetRegister(within(t, patience), s, name, storage.ReadOptions{})
	if err != nil || got != want {
		t.Errorf("read %s: got %q, %v, want %q", name, got, err, want)
	}
}

// wantCode checks the code of an error.
func wantCode(t testing.TB, err error, want model.Code) {
	t.Helper()
	if got := model.CodeOf(err); got != want {
		t.Errorf("got code %q of error %v, want %q", got, err, want)
	}
}

// sameState checks that nodes hold the same at the same index, that the digest is that
// of what they hold, and that it keeps the rules.
func sameState(t testing.TB, nodes ...*etcd.Store) {
	t.Helper()
	for _, node := range nodes {
		if node.Status().Reason == "closed" {
			return
		}
	}
	first := nodes[0]
	for _, node := range nodes[1:] {
		// What nodes do by themselves may still come in between.
		var got, want storage.Status
		eventually(t, "all nodes are at one index", func() bool {
			got, want = node.Status(), first.Status()
			return got.AppliedIndex == want.AppliedIndex
		})
		if got.Digest != want.Digest {
			t.Errorf("digest at index %d: %s and %s", want.AppliedIndex, got.Digest, want.Digest)
		}
	}
	eventually(t, "the state stays as it is while it is read", func() bool {
		status := first.Status()
		var content storage.Digest
		info, err := first.View(within(t, patience), storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
			content, err = storage.ComputeDigest(r)
			return err
		})
		if err != nil {
			t.Fatalf("view: %v", err)
		}
		if info.Index != status.DigestIndex {
			return false
		}
		if status.Digest != content.String() {
			t.Errorf("digest: the status says %s, the content is %s", status.Digest, content)
		}
		return true
	})
	changes, err := first.Rebuilt(fsm.NewMachine())
	if err != nil {
		t.Errorf("rebuild: %v", err)
	}
	for _, c := range changes {
		t.Errorf("a rebuild of a state that nobody broke changes %q from %.80q to %.80q", c.Key, c.Old, c.Value)
	}
}
