package testproc

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
)

const sitePatience = 90 * time.Second

// sites is a control plane that requires tokens, with one simulated site named edge.
type sites struct {
	*Cluster
	edge      *Sim
	tokenFile string
}

func newSites(t *testing.T, nodes int, settings string) *sites {
	t.Helper()
	dir := dataDir(t)
	// Only an agent can bring a module to the site: nothing listens at this URL.
	mustWrite(t, dir+"/settings.yaml", settings+"auth: {mode: enforce}\nagents: {image: 'oprc-pm:1'}\nscripts: {artifact_base_url: 'http://"+NewAddrs(t).HTTP+"/api/v1/artifacts'}\n")
	s := &sites{Cluster: NewCluster(t, nodes, "--config", dir+"/settings.yaml"), edge: newSite(t, "edge"), tokenFile: dir + "/admin"}
	s.token = anyToken.FindString(runTool(t, "access", "init", "--data-dir", s.Nodes[0].DataDir))
	mustWrite(t, s.tokenFile, s.token)
	return s
}

var anyToken = regexp.MustCompile(`oprc_\w{40,}`)

func newSite(t *testing.T, name string) *Sim {
	t.Helper()
	kubeconfig := filepath.Join(dataDir(t), "kubeconfig")
	sim := NewSim(t, name, model.ProtocolGRPC, "--as", "platform", "--second", "5ms", "--state-dir=", "--kubeconfig", kubeconfig)
	sim.Kubeconfig = kubeconfig
	return sim
}

// begin starts a command as the admin.
func (s *sites) begin(t *testing.T, args ...string) *Process {
	t.Helper()
	return Start(t, args[0], dataDir(t), append(args, "--token-file", s.tokenFile, "--server", survivor(t, s.Cluster).URL(""))...)
}

// run runs a command as the admin, and returns its output, which must contain want.
func (s *sites) run(t *testing.T, want string, args ...string) string {
	t.Helper()
	p := s.begin(t, args...)
	if code := p.Wait(t, 10*time.Minute); code != 0 || !strings.Contains(p.Log(), want) {
		t.Fatalf("%q: exit code %d, want 0 and %q in: %s", args, code, want, p.Log())
	}
	return p.Log()
}

// join returns a new token for a cluster.
func (s *sites) join(t *testing.T, cluster string, flags ...string) string {
	t.Helper()
	out := s.run(t, "kind: Deployment", append([]string{"clusters", "join", cluster, "--namespace", cluster, "--public-url", survivor(t, s.Cluster).URL("")}, flags...)...)
	if strings.Count(out, "warning") > strings.Count(out, "that token has ended now") {
		t.Errorf("join warns: %s", out)
	}
	return anyToken.FindString(out)
}

// startAgent starts an agent for the cluster edge, beside a simulator.
func startAgent(t *testing.T, at *Sim, token, modulesAddr string, servers ...string) *Process {
	t.Helper()
	dir := dataDir(t)
	return startWithEnv(t, "agent", dir, []string{"OPRC_TOKEN=" + token}, "agent", "--cluster", "edge", "--server", strings.Join(servers, ","),
		"--crm-url", at.BaseURL(), "--kubeconfig", at.Kubeconfig, "--modules-dir", dir, "--modules-addr", modulesAddr)
}

func awaitLog(t *testing.T, p *Process, want string) {
	t.Helper()
	waitFor(t, sitePatience, want, func() error {
		if !strings.Contains(p.Log(), want) {
			return errors.New(p.Log())
		}
		return nil
	})
}

// awaitAgent waits until edge is healthy through an agent that has connected after a time.
func (s *sites) awaitAgent(t *testing.T, after time.Time) {
	t.Helper()
	s.awaitHealth(t, func(h model.ClusterHealth) bool {
		return h.Status == model.ClusterHealthy && h.Reason == "" && h.Agent.Connected && h.Agent.Since.After(after)
	})
}

func (s *sites) awaitHealth(t *testing.T, is func(model.ClusterHealth) bool) {
	t.Helper()
	waitFor(t, sitePatience, "the health of edge", func() error {
		var h model.ClusterHealth
		if err := s.GetJSON(survivor(t, s.Cluster), "/api/v1/clusters/edge/health", &h); err != nil || h.Agent == nil || !is(h) {
			return errors.Join(err, fmt.Errorf("%+v, agent %+v", h, h.Agent))
		}
		return nil
	})
}

// events returns the events of edge as JSON.
func (s *sites) events(t *testing.T) string {
	t.Helper()
	var events json.RawMessage
	noError(t, s.GetJSON(survivor(t, s.Cluster), "/api/v1/clusters/edge/events", &events))
	return string(events)
}

// invoke calls a method of the deployment D through a node.
func (s *sites) invoke(t *testing.T, n *Node) error {
	response, body, err := s.Do(t.Context(), n, http.MethodPost, "/api/v1/deployments/D/invoke/f?object=counted", nil, "")
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("through %s: %s: %s", n.Name, response.Status, body)
	}
	return err
}

// siteClass writes a class on a volume at edge, with a container and with a module of a size.
func siteClass(t *testing.T, image string, moduleBytes int) string {
	t.Helper()
	dir := dataDir(t)
	mustWrite(t, dir+"/m.wasm", "\x00asm\x0d\x00\x01\x00"+strings.Repeat("m", moduleBytes))
	mustWrite(t, dir+"/shop.yml", `{name: shop, deployments: [{key: D, class_key: C, target_envs: [edge]}],
  classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}, {name: g, function_key: g}]}],
  functions: [{key: f, function_type: WASM, provision_config: {wasm_module_url: ./m.wasm}}, {key: g, provision_config: {container_image: "`+image+`"}}]}`)
	return dir + "/shop.yml"
}

// unit returns the only unit of D.
func (s *sites) unit(t *testing.T) model.UnitStatus {
	t.Helper()
	var units []model.UnitStatus
	if err := s.GetJSON(survivor(t, s.Cluster), "/api/v1/deployments/D/units", &units); err != nil || len(units) != 1 {
		t.Fatalf("units: %+v, %v", units, err)
	}
	return units[0]
}

// TestASite follows a site from its join to its deletion. Its agent first connects to a follower, so the leader
// reaches it through another node.
//
// Fault: the token is used elsewhere, the site is cloned or stolen, its node dies, and its token is revoked.
// Expected: only the right agent is admitted, and the data grid never restarts.
func TestASite(t *testing.T) {
	t.Parallel()
	t.Run("raft", func(t *testing.T) {
		t.Parallel()
		newSites(t, 3, "").live(t)
	})
	t.Run("etcd", func(t *testing.T) {
		t.Parallel()
		newSites(t, 2, fmt.Sprintf("storage: {type: etcd, etcd: {endpoints: [%q]}}\n", testetcd.Start(t, 1).Endpoints()[0])).live(t)
	})
}

func (s *sites) live(t *testing.T) {
	token, modulesAddr := s.join(t, "edge"), NewAddrs(t).HTTP
	s.awaitHealth(t, func(h model.ClusterHealth) bool { return h.Status == model.ClusterUnknown && h.Reason == "NoAgent" })
	leader := s.Leader(t, sitePatience)
	holder := otherThan(s.Cluster, leader)
	agent := startAgent(t, s.edge, token, modulesAddr, holder.URL(""), leader.URL(""))
	s.run(t, "", "apply", "-f", siteClass(t, "img:1", 1000), "--wait=90s")
	first := s.unit(t)
	if first.Volume == nil || !first.Modules.Cached || first.Modules.State != model.ModulesLoaded {
		t.Fatalf("got %+v, want a volume and a loaded module from the cache", first)
	}
	s.run(t, "", "apply", "-f", siteClass(t, "img:2", 1000), "--wait=90s")
	s.run(t, "connected for", "get", "clusters")
	s.run(t, "but no token", "export")
	s.run(t, "", "logs", "D")
	for _, n := range s.Nodes {
		noError(t, s.invoke(t, n))
	}
	s.run(t, `"counted"`, "objects", "export", "D")

	s.checkTokenOpensNothingElse(t, token)
	twin := startAgent(t, s.edge, token, "127.0.0.1:0", leader.URL(""))
	awaitLog(t, twin, "another agent is connected")
	twin.Kill()
	stranger := startAgent(t, newSite(t, "elsewhere"), s.join(t, "edge"), "127.0.0.1:0", leader.URL(""))
	awaitLog(t, stranger, "--replace")
	stranger.Kill()
	s.checkBadAgents(t, holder, leader)

	killed := time.Now()
	holder.Kill()
	s.awaitAgent(t, killed)
	if events := s.events(t); strings.Contains(events, "ClusterUnhealthy") || !strings.Contains(events, "AgentRefused") {
		t.Errorf("got the events %s, want a refusal and no outage", events)
	}

	s.run(t, "", "clusters", "join", "edge", "--revoke")
	awaitLog(t, agent, "revoked")
	s.awaitHealth(t, func(h model.ClusterHealth) bool { return !h.Agent.Connected && h.Reason == "AgentRevoked" })
	s.run(t, "revoked (", "get", "clusters")
	agent.Stop(t, sitePatience)
	agent = startAgent(t, s.edge, s.join(t, "edge"), modulesAddr, leader.URL(""))
	waitFor(t, sitePatience, "a call through the new agent", func() error { return s.invoke(t, leader) })
	awaitLog(t, agent, "fetched a module") // its cache was empty, and a Deployment names the module
	if last := s.unit(t); last.ID != first.ID || last.GridPod != first.GridPod {
		t.Errorf("the unit is %+v, and was %+v", last, first)
	}
	s.edge.Kill()
	waitFor(t, sitePatience, "the CRM is missed", func() error {
		if _, body, err := s.Get(leader, "/api/v1/clusters/edge/health?refresh=true"); !strings.Contains(string(body), "reach the CRM") {
			return errors.Join(err, errors.New(string(body)))
		}
		return nil
	})
	s.run(t, "", "delete", "cluster", "edge", "--force")
	awaitLog(t, agent, "has ended")
}

func (s *sites) checkTokenOpensNothingElse(t *testing.T, token string) {
	for _, request := range []string{"GET /api/v1/clusters/edge", "GET /api/v1/packages", "POST /api/v1/clusters/edge/agent", "GET /api/v1/cluster/snapshot"} {
		method, path, _ := strings.Cut(request, " ")
		if response, body, err := s.as(token).Do(t.Context(), s.Nodes[0], method, path, nil, ""); err != nil || response.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s with a site's token: got %s, %v, want 401", request, body, err)
		}
	}
	s.join(t, "other")
	for cluster, token := range map[string]string{"other": token, "unknown": token, "edge": s.token} {
		if _, err := dialAs(t, s.Nodes[0], cluster, token); model.CodeOf(err) != model.CodeUnauthenticated {
			t.Errorf("the tunnel of %s with another token: got %v", cluster, err)
		}
	}
}

// Fault: a directly connected cluster gets an agent, first in a wrong Kubernetes.
// Expected: it stays as it is until the right agent connects, and then keeps its weight and its data grid.
func TestADirectClusterBecomesASite(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, "")
	s.run(t, "", "create", "cluster", "edge", "--url", s.edge.BaseURL(), "--protocol", "grpc")
	file := dataDir(t) + "/shop.yml"
	mustWrite(t, file, `{name: shop, classes: [{key: C, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "img:1"}}], deployments: [{key: D, class_key: C}]}`)
	s.run(t, "", "apply", "-f", file, "--wait=90s")
	first, token := s.unit(t), s.join(t, "edge", "--label", "tier=edge")
	awaitLog(t, startAgent(t, newSite(t, "elsewhere"), token, "127.0.0.1:0", s.Nodes[0].URL("")), "--replace")
	s.run(t, s.edge.BaseURL(), "describe", "cluster", "edge")
	startAgent(t, s.edge, token, "127.0.0.1:0", s.Nodes[0].URL(""))
	s.awaitAgent(t, time.Time{})
	noError(t, s.invoke(t, s.Nodes[0]))
	var c model.Cluster
	noError(t, s.GetJSON(s.Nodes[0], "/api/v1/clusters/edge", &c))
	if last := s.unit(t); last.ID != first.ID || *c.Weight != 100 || c.Labels["tier"] != "edge" {
		t.Errorf("got unit %+v in %+v", last, c)
	}
}

// Fault: join gets a flag that would leave the site with an agent that can't work.
// Expected: it says what is wrong, and registers nothing.
func TestJoinRefusesMistakes(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1)
	server := c.Nodes[0].URL("")
	for flags, want := range map[string]string{
		"edge":                      "--namespace",
		"edge --namespace O_o":      "name of a namespace",
		"ed.ge --namespace o":       "name",
		"edge --namespace o":        "--public-url",
		"edge --crm-url crm:8088":   "http://HOST:PORT",
		"edge --revoke":             "edge",
		"edge --revoke --replace":   "none of their flags",
		"edge --restore":            "needs --replace",
		"edge --replace --restore=": "invalid argument",
		"edge --namespace o --public-url http://pm.example": "https://",
		"edge --namespace o --public-url " + server:         "--image",
	} {
		if code, out := oprcPM(t, strings.Fields("clusters join --server "+server+" "+flags)...); code == 0 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want %q in: %s", flags, code, want, out)
		}
	}
	for _, image := range []string{"pm: 1", "pm:1\r"} {
		if code, out := oprcPM(t, "clusters", "join", "edge", "--namespace=o", "--server", server, "--public-url", server, "--image", image); code == 0 || !strings.Contains(out, "--image must not hold") {
			t.Errorf("the image %q: exit code %d: %s", image, code, out)
		}
	}
	var clusters []model.ClusterInfo
	if err := c.GetJSON(c.Nodes[0], "/api/v1/clusters", &clusters); err != nil || len(clusters) > 0 {
		t.Errorf("got %+v, %v", clusters, err)
	}
	// Without auth.mode, a tunnel needs its token all the same.
	token := anyToken.FindString(runTool(t, "clusters", "join", "edge", "--namespace=o", "--image=i", "--server", server, "--public-url", server))
	runTool(t, "clusters", "join", "edge", "--revoke", "--server", server)
	for _, token := range []string{"", token} {
		if _, err := dialAs(t, c.Nodes[0], "edge", token); model.CodeOf(err) != model.CodeUnauthenticated {
			t.Errorf("got %v, want unauthenticated", err)
		}
	}
}
