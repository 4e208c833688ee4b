package main

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
)

const tillFile = `name: shops
classes: [{key: Till, state_spec: {persistent: true}, function_bindings: [{name: sell, function_key: f}, {name: total, function_key: f, stateless: true}]}]
functions: [{key: f, provision_config: {container_image: "example.com/till:1"}}]
deployments:
  - key: till
    class_key: Till
    placement: {everywhere: true, selector: {tier: edge}}
    backup: {interval: 24h, before_change: true}
`

// shops is a node with the sites a, b and c, which have the label tier=edge and run till.
type shops struct {
	*testing.T
	server string
	sites  map[string]*sim.Server
	node   *node.Service
}

func startShops(t *testing.T) *shops {
	t.Helper()
	secrets, backups := t.TempDir(), t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir, c.Backup.Directory = secrets, backups })
	s := &shops{t, "http://" + node.Addresses().HTTPAddr, map[string]*sim.Server{}, node}
	for _, name := range []string{"a", "b", "c"} {
		site := startSim(t, sim.Config{Name: name, Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
		if err := errors.Join(os.Mkdir(filepath.Join(secrets, name), 0o700), site.WriteKubeconfig(filepath.Join(secrets, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		s.sites[name] = site
		s.run(cli.ExitOK, "create cluster "+name+" --kubernetes --label tier=edge --wait --url "+site.GRPCURL())
	}
	s.release(cli.ExitOK, "1", "")
	return s
}

func (s *shops) run(code int, line string) string {
	s.Helper()
	r := oprc(s.T, s.server, "", strings.Fields(line)...).want(s.T, code)
	return r.out + r.err
}

// release applies till with an image's tag, and with one more line for its deployment.
func (s *shops) release(code int, tag, line string) string {
	s.Helper()
	r := oprc(s.T, s.server, strings.Replace(tillFile, "till:1", "till:"+tag, 1)+"    "+line+"\n", "apply", "-f", "-", "--wait=2m").want(s.T, code)
	return r.out + r.err
}

func (s *shops) await(line, text string) {
	s.Helper()
	waitFor(s.T, line+" says "+text, func() error {
		if out := s.run(cli.ExitOK, line); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return errors.New(out)
		}
		return nil
	})
}

func (s *shops) cutOff(site string) {
	s.sites[site].SetFaults(sim.Faults{Refuse: true})
	s.await("get deployments", "1 offline")
}

func TestLabel(t *testing.T) { inBubble(t, testLabel) }

func testLabel(t *testing.T) {
	s := startShops(t)
	for _, line := range []string{
		"label clusters a", "label clusters x=y", "label clusters a x=", "label clusters a x=y x-", "label deployments till x=y",
		"label clusters a -l tier x=y", "label clusters --selector= x=y", "label clusters a x=no/slash --dry-run",
	} {
		s.run(cli.ExitUsage, line)
	}
	s.run(cli.ExitNotFound, "label clusters a typo x=y")
	s.run(cli.ExitNotFound, "label clusters -l tier=egde x=y")
	contains(t, s.run(cli.ExitOK, "label cluster/a cluster/b region=north"), "cluster/a labeled\ncluster/b labeled\n")
	contains(t, s.run(cli.ExitConflict, "label clusters c b region=south"), "cluster/b already has the label region=north", "no label was changed")
	contains(t, s.run(cli.ExitOK, "label clusters -l region=north tier- --dry-run"), "till would leave a, b", "cluster/a would be labeled")
	contains(t, s.run(cli.ExitUsage, "label clusters -l region=north tier-"), "Type yes", "no label was changed")
	if got := s.run(cli.ExitOK, "get clusters -l tier=edge,region!=south -o name"); got != "cluster/a\ncluster/b\ncluster/c\n" {
		t.Errorf("a refused command has changed labels: %s", got)
	}

	s.run(cli.ExitOK, "invoke till sell --object o --cluster a")
	s.run(cli.ExitOK, "label clusters a tier=closed --overwrite --yes")
	s.await("get deployments", "2 of 2 sites")
	contains(t, s.run(cli.ExitOK, "label clusters -l tier tier=edge --overwrite"), "till would come to a\n", "cluster/b unchanged")
	s.await("get deployments", "3 of 3 sites")
	contains(t, s.run(cli.ExitOK, "invoke till sell --object o --cluster a"), `"calls":2`)
}

// Fault: Of three sites, one is offline, and later the methods of another one fail.
// Expected: The others get the work once. The command names those two, and does not exit with 0.
func TestCommandsForManyClusters(t *testing.T) { inBubble(t, testCommandsForManyClusters) }

func testCommandsForManyClusters(t *testing.T) {
	s, dir := startShops(t), filepath.Join(t.TempDir(), "tills")
	for _, line := range []string{
		"invoke till total --cluster a,", "invoke till total --cluster a --all-clusters", "invoke till total -l a=(",
		"invoke till total -l tier!=", "objects list till --cluster a,b", "clusters window never", "clusters window noon -l tier",
		"objects export till --all-clusters", "objects restore till --all-clusters --from-backup 20260101T000000Z-0",
	} {
		s.run(cli.ExitUsage, line)
	}
	contains(t, s.run(cli.ExitOK, "invoke till sell --object o --all-clusters"), `{"cluster":"c","status":"OKAY","answer":{`, "done in 3 of 3 clusters")
	s.release(cli.ExitOK, "2", "")
	s.run(cli.ExitOK, "invoke till sell --object spoilt -l tier=edge")
	contains(t, s.run(cli.ExitOK, "rollout restart till --cluster a,b"), "in cluster a: its data grid has restarted", "in cluster b: its data grid has restarted")

	s.cutOff("c")
	contains(t, s.run(cli.ExitUnavailable, "objects backups till --now --all-clusters"), "a: backup ", "b: backup ", "done in 2 of 3 clusters", "offline: c")
	contains(t, s.run(cli.ExitUsage, "objects restore till --all-clusters --from-backup before-2"), "in 2 clusters", "are not restored: c", "nothing was restored")
	contains(t, s.run(cli.ExitUnavailable, "objects restore till --all-clusters --from-backup before-2 --yes"), "a has the 1 object of backup", "b has the 1 object of backup")
	contains(t, s.run(cli.ExitOK, "objects restore till --all-clusters"), "done in 2 of 2 clusters")
	s.run(cli.ExitNotFound, "objects restore till --all-clusters --cancel")
	contains(t, s.run(cli.ExitFailure, "objects restore till --cluster a,c --cancel"), "too late", "c: it has no restore", "failed: a,c")
	s.run(cli.ExitUnavailable, "objects export till --all-clusters -f "+dir)
	for _, site := range []string{"a", "b"} {
		if file, err := os.ReadFile(filepath.Join(dir, site+".jsonl")); err != nil || strings.Count(string(file), `{"id"`) != 1 {
			t.Errorf("%s: got %s, %v; want one object", site, file, err)
		}
	}

	s.sites["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "no paper"}}})
	contains(t, s.run(cli.ExitFailure, "invoke till sell --object o --all-clusters"),
		`{"cluster":"a","status":"APP_ERROR","error":"no paper`, `"calls":2`, `{"cluster":"c","status":"OFFLINE"}`, "offline: c", "failed: a")

	s.sites["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "example.com/till:2", WaitingReason: "CrashLoopBackOff"}}})
	contains(t, s.run(cli.ExitFailure, "rollout restart till --functions --all-clusters --wait=1s"), "failed: a", "not tried: b")
}

// Fault: A class leaves a site that is offline, so its unit there is still being deleted.
// Expected: A call names the sites that have the class.
func TestACallToASiteThatAClassLeaves(t *testing.T) { inBubble(t, testACallToASiteThatAClassLeaves) }

func testACallToASiteThatAClassLeaves(t *testing.T) {
	s := startShops(t)
	s.cutOff("c")
	s.run(cli.ExitOK, "label clusters c tier- --yes")
	s.await("get units --cluster c", "DELETING")
	contains(t, s.run(cli.ExitNotFound, "invoke till total --cluster c"), `no unit in cluster "c", only in a, b`)
}

// Fault: A site is offline during a release. The next release waits for an approval, and is taken back.
// Expected: The tables say what serves where, and the messages give the next command.
func TestOutputSaysWhatServes(t *testing.T) { inBubble(t, testOutputSaysWhatServes) }

func testOutputSaysWhatServes(t *testing.T) {
	s := startShops(t)
	s.cutOff("c")
	s.release(cli.ExitOK, "2", "env_overrides: {b: {config: {PRINTER: old}}}")
	units := strings.Join(strings.Fields(s.run(cli.ExitOK, "get units")), " ")
	contains(t, units, "till:2 (revision 2)", "RUNNING (offline, behind)", "till:1 (revision 1)")

	said := s.release(cli.ExitApproval, "3", "env_overrides: {b: {config: {PRINTER: new}}}\n    rollout: {canary: [a]}")
	contains(t, said, "\ndeployment/till: till:3 (revision 3) has passed in a.", "To go on: oprc-pm rollout resume till --revision 3\n")
	if strings.Contains(said, "error") {
		t.Errorf("the wait for an approval is called an error: %s", said)
	}
	s.await("get deployments", "DEPLOYING (needs approval) 2 serving (1 updated), 1 offline")
	s.run(cli.ExitOK, "rollout resume till --revision 3 --wait=1m")
	contains(t, s.run(cli.ExitOK, "invoke till total --cluster b"), "till:3")

	contains(t, s.run(cli.ExitOK, "rollout undo till --to-revision 3 --dry-run"), "unchanged")
	const changes = "\n  till:3 → till:2\n  env_overrides.b.config.PRINTER: \"new\" → \"old\"\n"
	contains(t, s.run(cli.ExitOK, "rollout undo till --dry-run"), "would be rolled back to revision 2 (dry run)"+changes)
	contains(t, s.run(cli.ExitOK, "rollout undo till --wait=1m"), "is being rolled back to revision 2"+changes)
	s.await("rollout history till", "rolled back till:2 → till:3, env_overrides.b.config.PRINTER")
	const ends = "warning: deployment/till: was rolled back to revision 2, and apply would end that"
	unmended := strings.Replace(tillFile, "till:1", "till:3", 1)
	contains(t, oprc(t, s.server, unmended, "diff", "-f", "-").want(t, cli.ExitFailure).err, ends)
	exported := strings.TrimSpace(oprc(t, s.server, "", "export").want(t, cli.ExitOK).out)
	if said := oprc(t, s.server, exported, "diff", "-f", "-").want(t, cli.ExitOK).err; strings.Contains(said, ends) {
		t.Errorf("a file that keeps the rollback gets the warning: %s", said)
	}
}

func TestClustersThatShareObjectsGetOneBackup(t *testing.T) {
	t.Parallel()
	dev := inBackground(t, nil, "dev", "--as", "platform", "--example", "--data-dir", t.TempDir(), "--http-addr", "127.0.0.1:0")
	waitForText(t, &dev.out, "The node is up", "/metrics\n")
	s := &shops{T: t, server: regexp.MustCompile(`metrics +(\S+)/metrics`).FindStringSubmatch(dev.out.String())[1]}
	if said := s.run(cli.ExitOK, "objects backups Record --now --all-clusters"); strings.Count(said, "was read back") != 1 {
		t.Errorf("want one backup: %s", said)
	}
}

// Fault: The calls to one site hang, and take all of its places.
// Expected: Another site still answers.
func TestASiteThatHangsKeepsNoCallFromOthers(t *testing.T) {
	inBubble(t, testASiteThatHangsKeepsNoCallFromOthers)
}

func testASiteThatHangsKeepsNoCallFromOthers(t *testing.T) {
	s := startShops(t)
	s.sites["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsHang: true}}})
	var calls sync.WaitGroup
	defer calls.Wait()
	defer s.sites["a"].SetFaults(sim.Faults{})
	const allowed = 8
	ended := make(chan error, allowed+1)
	for range allowed + 1 {
		calls.Go(func() {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.server+"/api/v1/deployments/till/invoke/total?cluster=a", http.NoBody)
			if err == nil {
				request.Close = true
				var response *http.Response
				if response, err = httpClient(t).Do(request); err == nil {
					err = errors.Join(errors.New(response.Status), response.Body.Close())
				}
			}
			ended <- err
		})
	}
	contains(t, (<-ended).Error(), "429")
	s.run(cli.ExitOK, "invoke till total --cluster b")
	if len(ended) > 0 {
		t.Errorf("the other site answered only after a call had ended: %v", <-ended)
	}
}
