package bench

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// calmEtcd keeps etcd's leader stable on a busy machine. With the default timeout, a leader that
// gets no CPU for one second loses leadership, and its pending requests fail.
var calmEtcd = []string{"ETCD_HEARTBEAT_INTERVAL=300", "ETCD_ELECTION_TIMEOUT=3000"}

// etcdHost starts etcd from this test binary, which runs a real etcd when it gets etcd's arguments
// (see TestMain).
func etcdHost(t *testing.T) *Host {
	t.Helper()
	program := testProgram(t)
	return &Host{
		Executable: program, PlainVerb: []string{"plain-server"}, EtcdBinary: program, Dir: t.TempDir(),
		Env: append([]string{"PATH=" + t.TempDir()}, calmEtcd...), OpTimeout: testTimeout,
	}
}

// TestEtcd measures every workload on a real etcd of three.
func TestEtcd(t *testing.T) {
	t.Parallel()
	e, err := etcdHost(t).StartEtcd(t.Context(), 3, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	docs := storedInEtcd(t, e, 12)
	leader, err := EtcdRoute(t.Context(), e.Addrs(), "leader", testTimeout)
	if err != nil || len(leader) != 1 {
		t.Fatalf("leader: got %v and error %v", leader, err)
	}
	followers, err := EtcdRoute(t.Context(), e.Addrs(), "follower", testTimeout)
	if err != nil || len(followers) != 2 || followers[0] == leader[0] || followers[1] == leader[0] {
		t.Fatalf("followers of %v: got %v and error %v", leader, followers, err)
	}
	if _, err := EtcdRoute(t.Context(), e.Addrs(), "proxy", testTimeout); err == nil {
		t.Error("via proxy: got no error")
	}
	for _, o := range []Options{
		{Workload: "put"}, {Workload: "mixed", WritePercent: 50}, {Workload: "get"}, {Workload: "list", Page: 5},
	} {
		if err := docs.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		o.Load = shortLoad
		consistencies := Consistencies[:1]
		if o.Workload == "get" {
			consistencies = Consistencies
		}
		for _, consistency := range consistencies {
			w, err := o.etcdWorkload(docs, consistency)
			if err != nil {
				t.Fatal(err)
			}
			s := w.Subject("etcd", e.Addrs(), testTimeout, e.Processes())
			run, err := Plan{Name: o.Workload, Load: shortLoad, Turns: 2, Subjects: []*Subject{s}}.Run(t.Context())
			if err != nil {
				t.Errorf("%s %s: %v", o.Workload, consistency, err)
				continue
			}
			if got := run.Subjects[0]; len(got.Turns[1].Processes) != 3 || got.ServerAllocsPerOp == 0 || got.AnonymousBytes == 0 {
				t.Errorf("%s %s: got %d processes, %.0f allocations/op, %d bytes", o.Workload, consistency,
					len(got.Turns[1].Processes), got.ServerAllocsPerOp, got.AnonymousBytes)
			}
		}
	}
	spoilEtcd(t, docs, leader)
	if err := docs.Remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := docs.Verify(t.Context()); err == nil {
		t.Error("verify what is removed: got no error")
	}
}

func storedInEtcd(t *testing.T, e *Local, count int) *EtcdDocuments {
	t.Helper()
	docs, err := NewEtcdDocuments(e.Addrs(), "bench-test", count, 2048, testTimeout)
	if err != nil {
		t.Fatal(err)
	}
	if err := docs.Store(t.Context()); err != nil {
		t.Fatal(err)
	}
	return docs
}

// spoilEtcd changes one document behind the back of the workloads: all that read it
// must notice.
func spoilEtcd(t *testing.T, docs *EtcdDocuments, addrs []string) {
	t.Helper()
	client, err := dialEtcd(addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }() // It has no state to lose.
	if err := docs.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, change := range []func() error{
		func() error { _, err := client.Put(t.Context(), docs.docs[3].path, "{}"); return err },
		func() error {
			_, err := client.Delete(t.Context(), docs.docs[3].path, clientv3.WithPrefix())
			return err
		},
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		for _, o := range []Options{{Workload: "mixed"}, {Workload: "get"}, {Workload: "list", Page: 10}} {
			o.Load = shortLoad
			w, err := o.etcdWorkload(docs, "")
			if err != nil {
				t.Fatal(err)
			}
			s := w.Subject("etcd", addrs, testTimeout, nil)
			// On a busy machine a turn is too short to read every document.
			for begun := time.Now(); err == nil && time.Since(begun) < testTimeout; {
				_, err = Plan{Name: o.Workload, Load: shortLoad, Turns: 1, Subjects: []*Subject{s}}.Run(t.Context())
			}
			if err == nil || !strings.Contains(err.Error(), "wrong answer") {
				t.Errorf("%s, change %d: got error %v, want a wrong answer", o.Workload, i, err)
			}
		}
		var wrong *WrongAnswerError
		if err := docs.Verify(t.Context()); !errors.As(err, &wrong) {
			t.Errorf("verify, change %d: got error %v, want a wrong answer", i, err)
		}
	}
}

// TestEtcdGone: an etcd that does not answer is an error, not a figure and not a
// hang.
func TestEtcdGone(t *testing.T) {
	t.Parallel()
	addr, err := freeAddr()
	if err != nil {
		t.Fatal(err)
	}
	docs, err := NewEtcdDocuments([]string{addr}, "bench-test", 4, 2048, testTimeout)
	if err != nil {
		t.Fatal(err)
	}
	w, err := NewEtcdPut(docs, 1)
	if err != nil {
		t.Fatal(err)
	}
	s := w.Subject("etcd", []string{addr}, shortLoad.Duration, nil)
	load := shortLoad
	load.Clients = 1
	_, err = Plan{Name: "put", Load: load, Turns: 1, Subjects: []*Subject{s}}.Run(t.Context())
	if err == nil || !strings.Contains(err.Error(), "errors, 0 allowed") {
		t.Errorf("got error %v", err)
	}
}

func TestEtcdRefuses(t *testing.T) {
	t.Parallel()
	docs, err := NewEtcdDocuments([]string{"127.0.0.1:1"}, "bench-test", 4, 2048, testTimeout)
	if err != nil {
		t.Fatal(err)
	}
	for name, o := range map[string]Options{
		"writers":  {Workload: "put", Load: Load{Clients: 5}},
		"page":     {Workload: "list", Page: 5},
		"tag":      {Workload: "list", Page: 2, Tag: tenthTag},
		"percent":  {Workload: "mixed", Load: Load{Clients: 1}, WritePercent: 101},
		"workload": {Workload: "dance"},
	} {
		if _, err := o.etcdWorkload(docs, ""); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	if _, err := NewEtcdGet(docs, "eventual"); err == nil {
		t.Error("consistency: got no error")
	}
	if _, err := NewEtcdDocuments(nil, "bench-test", 0, 2048, testTimeout); err == nil {
		t.Error("no documents: got no error")
	}
}

func TestFindEtcd(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	program := filepath.Join(dir, "bin", "oprc-pm")
	if _, err := FindEtcd("", program); err == nil || !strings.Contains(err.Error(), "make bench-etcd") {
		t.Errorf("nowhere: got error %v, want one that says how to get it", err)
	}
	if _, err := FindEtcd(filepath.Join(dir, "absent"), program); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("absent: got error %v, want %v", err, os.ErrNotExist)
	}
	if err := os.Mkdir(filepath.Dir(program), 0o700); err != nil {
		t.Fatal(err)
	}
	// Each path takes precedence over the earlier ones.
	for _, path := range []string{filepath.Join(dir, "bin", "bench-etcd"), filepath.Join(dir, "etcd")} {
		if err := os.WriteFile(path, nil, 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := FindEtcd("", program); err != nil || got != path {
			t.Errorf("got %s and error %v, want %s", got, err, path)
		}
	}
	if got, err := FindEtcd(testProgram(t), program); err != nil || got != testProgram(t) {
		t.Errorf("named: got %s and error %v", got, err)
	}
}

// TestEtcdFailsToStart: the error has what etcd said.
func TestEtcdFailsToStart(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "etcd")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho no room here\nexit 4\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	h := etcdHost(t)
	h.EtcdBinary = script
	_, err := h.StartEtcd(t.Context(), 1, t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "no room here") || !strings.Contains(err.Error(), "exit status 4") {
		t.Errorf("got error %v", err)
	}
	if _, err := h.StartEtcd(t.Context(), 0, t.TempDir()); err == nil {
		t.Error("no members: got no error")
	}
}
