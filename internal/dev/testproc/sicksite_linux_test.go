package testproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// shopGroup writes a group of till and stock at every site. Each function is an image, or else has its module's size.
func shopGroup(t *testing.T, till, stock any, policy string) string {
	t.Helper()
	dir := dataDir(t)
	var functions, classes, deployments string
	for key, version := range map[string]any{"till": till, "stock": stock} {
		source := fmt.Sprintf("provision_config: {container_image: '%v'}", version)
		if size, isModule := version.(int); isModule {
			mustWrite(t, dir+"/"+key+".wasm", "\x00asm\x0d\x00\x01\x00"+strings.Repeat("m", size))
			source = "function_type: WASM, provision_config: {wasm_module_url: ./" + key + ".wasm}"
		}
		functions += fmt.Sprintf("{key: %s, %s},", key, source)
		classes += fmt.Sprintf("{key: %s, state_spec: {persistent: true}, function_bindings: [{name: ping, function_key: %[1]s, stateless: true}]},", key)
		deployments += fmt.Sprintf("{key: %s, class_key: %[1]s, placement: {everywhere: true}, backup: {interval: 24h, before_change: true}, rollout: {group: shop, %s}},", key, policy)
	}
	mustWrite(t, dir+"/shop.yml", fmt.Sprintf("{name: shop, functions: [%s], classes: [%s], deployments: [%s]}", functions, classes, deployments))
	return dir + "/shop.yml"
}

// Fault: The only site needs minutes for the module of one member, which is far beyond the deadline.
// Expected: The rollout warns and waits, and the other member stays as it is.
func TestASlowDownloadFailsNothing(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, fmt.Sprintf("backup: {directory: %q}\n", dataDir(t)))
	token, modules := s.join(t, "edge"), NewAddrs(t).HTTP
	near := startAgent(t, s.edge, token, modules, s.Nodes[0].URL(""))
	s.await(t, "connected for", "get clusters")
	s.run(t, "", "apply", "-f", shopGroup(t, "till:1", 1000, ""), "--wait=90s")
	moved := time.Now()
	near.Stop(t, sitePatience)
	startAgent(t, s.edge, token, modules, "http://"+newUplink(t, s.Nodes[0].Addrs.HTTP).addr)
	s.awaitAgent(t, moved)
	s.run(t, "", "apply", "-f", shopGroup(t, "till:2", 30<<20, "on_failure: rollback, progress_deadline: 5s"))
	s.await(t, "ClusterUnprepared", "get events --type Warning")
	s.await(t, "follows later: the agent fetches module", "describe deployment till")
	if units := s.run(t, "till:1", "get", "units"); strings.Contains(units, "till:2") || strings.Contains(s.events(t), "RolledBack") {
		t.Errorf("got the units %s\nand the events %s", units, s.events(t))
	}
}

// Fault: A site skips a revision, and later starts from an old image of its disk. That has an earlier image of one
// member, and an earlier unit of the other.
// Expected: Nothing pauses. Each member warns, gets its version back, and has its last backup pinned.
func TestASiteStartsFromAnOldDisk(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, fmt.Sprintf("backup: {directory: %q}\n", dataDir(t)))
	disk, image := dataDir(t), filepath.Join(dataDir(t), "image")
	startFrom := func(dir string) {
		s.edge.args = append(s.edge.args, "--state-dir", dir)
		s.edge.Start(t)
	}
	s.edge.Stop(t, sitePatience)
	startFrom(disk)
	startAgent(t, s.edge, s.join(t, "edge"), "127.0.0.1:0", s.Nodes[0].URL(""))
	s.await(t, "connected for", "get clusters")
	s.run(t, "", "apply", "-f", shopGroup(t, "till:1", 1000, ""), "--wait=90s")
	s.edge.Stop(t, sitePatience)
	noError(t, os.CopyFS(image, os.DirFS(disk)))
	startFrom(disk)

	s.run(t, "", "clusters", "window", "never", "--cluster", "edge")
	for i, size := range []int{1000, 2000} {
		s.run(t, "", "apply", "-f", shopGroup(t, "till:2", size, ""))
		s.await(t, fmt.Sprint("rolling out revision ", 2+i), "get events")
	}
	s.run(t, "", "clusters", "window", "always", "--cluster", "edge")
	s.await(t, "revision 3 runs in 1 of 1", "get events")
	refused := s.begin(t, "objects", "restore", "stock", "--cluster", "edge", "--from-backup", "before-2", "--yes")
	if refused.Wait(t, sitePatience) == 0 || !strings.Contains(refused.Log(), "restore stock --from-backup before-3 --cluster edge") {
		t.Errorf("a restore of the skipped revision says: %s", refused.Log())
	}

	s.edge.Stop(t, sitePatience)
	startFrom(image)
	for _, key := range []string{"till", "stock"} {
		s.await(t, "deployment/"+key, "get events --reason "+model.ReasonSiteWentBack)
	}
	s.await(t, "Complete", "describe deployment stock")
	waitFor(t, sitePatience, "the present version", func() error {
		call := s.begin(t, "invoke", "till", "ping", "--cluster", "edge")
		if call.Wait(t, sitePatience); !strings.Contains(call.Log(), "till:2") {
			return errors.New(call.Log())
		}
		return nil
	})
	s.run(t, "", "objects", "backups", "till", "--cluster", "edge", "--now")
	s.run(t, "pinned", "objects", "backups", "till")
}
