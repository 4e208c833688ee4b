package etcd_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// The head names the format, so that a release that can't read it refuses to start.
func TestRaiseFormatOverEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	node := open(t, config(servers, "/format"), "node")
	for _, format := range []string{`"format":1`, `"format":2`} {
		resp, err := servers.Client().Get(t.Context(), node.Key("system/head"))
		if err != nil || len(resp.Kvs) != 1 || !strings.Contains(string(resp.Kvs[0].Value), format) {
			t.Errorf("head: got %+v, %v, want %s", resp, err, format)
		}
		apply(t, node, storage.RaiseFormat{})
	}
	open(t, config(servers, "/format"), "second")
}

// Fault: A node of the previous release runs, and then one of a release before that.
// Expected: The first holds back only what is new. The second stops all writes, and no further node starts.
func TestLevelsOverEtcd(t *testing.T) {
	t.Parallel()
	const flags = `"format":8,"new_fields":true,"modules":true,"rollouts":true,"guards":true,"limits":true`
	servers := testetcd.Start(t, 1)
	register := func(record string) {
		if _, err := servers.Client().Put(t.Context(), "/level/nodes/old", `{"id":"old","name":"n-old",`+record+`}`); err != nil {
			t.Fatal(err)
		}
	}
	register(`"version":"0.14.0","mends":true,` + flags)
	node := open(t, config(servers, "/level"), "node")
	put := func(document string) error {
		_, err := node.Apply(t.Context(), storage.Request{Command: storage.PutPackage{Name: "p", Document: []byte(document)}})
		return err
	}
	const plain, withNewField = `"name":"p"`, `"name":"p","backup":{"enabled":false}`
	if err := put(plain); err != nil {
		t.Errorf("beside 0.14: %v", err)
	}
	if err := put(withNewField); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "n-old (release 0.14.0)") {
		t.Errorf("a new field beside 0.14: got %v, want a refusal that names the node", err)
	}

	register(`"version":"0.13.0",` + flags)
	isRefused := func(err error) bool {
		return err != nil && strings.Contains(err.Error(), "n-old (release 0.13.0) cannot run beside release 1.0: upgrade all nodes to release 0.14 first")
	}
	eventually(t, "writes are refused", func() bool { return isRefused(put(plain)) })
	if _, err := etcd.Open(t.Context(), config(servers, "/level"), etcd.Deps{Machine: fsm.NewMachine()}); !isRefused(err) {
		t.Errorf("a start beside 0.13: got %v, want a refusal with the release to go through", err)
	}

	if _, err := servers.Client().Delete(t.Context(), node.Key("nodes/old")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new field is accepted", func() bool { return put(withNewField) == nil })
}
