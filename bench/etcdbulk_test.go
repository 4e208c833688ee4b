package bench

import (
	"errors"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestEtcdBulk: changes in etcd reach its watchers. Neither watchers nor readers mistake another
// client's change for their own.
func TestEtcdBulk(t *testing.T) {
	t.Parallel()
	e, err := etcdHost(t).StartEtcd(t.Context(), 1, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	docs, err := newEtcdBulk(e.Addrs(), 2*etcdBatch+1, 2048)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(docs.fill(t.Context()), docs.await(t.Context()), docs.verify(t.Context())); err != nil {
		t.Fatal(err)
	}
	o := SmokeMixedOptions()
	m := o.mixEtcd(&Trial{Host: Host{Progress: t.Logf}}, newEtcdPlane(e, docs, o.changes()))
	if err := m.turn(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m.lost != 0 || m.reads[0] <= 0 || m.writes[0] <= 0 || m.delays[0] <= 0 {
		t.Errorf("got p99 of reads %v, writes %v, delays %v, %d watchers lost changes", m.reads, m.writes, m.delays, m.lost)
	}
	if err := docs.verify(t.Context()); err != nil {
		t.Fatal(err)
	}

	client, err := dialEtcd(e.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }() // It has no state to lose.
	last := string(docs.appendKey(nil, len(docs.docs)-1))
	for _, tt := range []struct {
		name, want string
		change     func() error
	}{
		{"of_nobody", "there are", func() error {
			_, err := client.Put(t.Context(), last, string(docs.appendBody(nil, len(docs.docs)-1, 1_000_000)))
			return err
		}},
		{"no_document", "without a version", func() error { _, err := client.Put(t.Context(), last, "{}"); return err }},
		{"deleted", "without a version", func() error { _, err := client.Delete(t.Context(), last, clientv3.WithPrefix()); return err }},
	} {
		set, err := openWatchers(t.Context(), m.changes, 1, testTimeout, m.follow)
		if err != nil {
			t.Fatal(err)
		}
		if err := tt.change(); err != nil {
			t.Fatal(err)
		}
		var wrong *WrongAnswerError
		err = set.until(t.Context(), testTimeout, "notice", func(*watcher) bool { return false })
		if !errors.As(err, &wrong) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: the watcher got error %v, want %q", tt.name, err, tt.want)
		}
		if err := set.close(); err == nil {
			t.Errorf("%s: the watcher ended without an error", tt.name)
		}
		if err := docs.verify(t.Context()); !errors.As(err, &wrong) {
			t.Errorf("%s: verify: got error %v, want a wrong answer", tt.name, err)
		}
	}
}
