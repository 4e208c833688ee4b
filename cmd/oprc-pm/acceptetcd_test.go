//go:build !quick

package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// TestAcceptEtcd changes keys in etcd while no node runs. The node refuses to start and names the
// command to run. That command first shows the differences without changing anything, then accepts
// them, and the node starts.
func TestAcceptEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	environ := []string{"STORAGE_TYPE=etcd", "ETCD_ENDPOINTS=" + servers.Endpoints()[0], "ETCD_KEY_PREFIX=/accept"}
	server := func() (node *background, url string) {
		dir := t.TempDir()
		node = inBackground(t, environ, serverArgs(dir)...)
		return node, "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	}
	node, url := server()
	filled(t, url)
	accept := func(args ...string) result {
		return runIn(t.Context(), environ, "", append([]string{"cluster", "accept-etcd"}, args...)...)
	}
	if got := accept("--yes").want(t, cli.ExitOK).out; !strings.Contains(got, "there is nothing to accept") {
		t.Errorf("while all fits: %s", got)
	}
	if code := node.end(t); code != cli.ExitOK {
		t.Fatalf("the node ended with %d", code)
	}
	if _, err := client.Put(t.Context(), "/accept/clusters/far", "{}"); err != nil {
		t.Fatal(err)
	}
	refused := runIn(t.Context(), environ, "", serverArgs(t.TempDir())...).want(t, cli.ExitDamaged)
	for _, text := range []string{"clusters/far was changed", "oprc-pm cluster accept-etcd"} {
		if !strings.Contains(refused.err, text) {
			t.Errorf("the node that does not start says %q, not %q", refused.err, text)
		}
	}
	look := accept().want(t, cli.ExitConflict).out
	for _, text := range []string{"differs: clusters/far was changed", "follows: remove clusters/far: cannot be read", "nothing was changed; use --yes to make the change"} {
		if !strings.Contains(look, text) {
			t.Errorf("a look does not say %q:\n%s", text, look)
		}
	}
	var report etcd.Acceptance
	if err := json.Unmarshal([]byte(accept("-o", "json").want(t, cli.ExitConflict).out), &report); err != nil || report.Done || len(report.Differences) != 1 {
		t.Errorf("as JSON: %+v, %v", report, err)
	}
	if got := accept("--yes").want(t, cli.ExitOK).out; !strings.Contains(got, "done; nodes can be started") {
		t.Errorf("accepted: %s", got)
	}
	_, url = server()
	oprc(t, url, "", "get", "packages").want(t, cli.ExitOK)
	oprc(t, url, "", "get", "cluster", "far").want(t, cli.ExitNotFound)
	runIn(t.Context(), nil, "", "cluster", "accept-etcd").want(t, cli.ExitUsage)
}
