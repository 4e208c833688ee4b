package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/sim"
)

// agentSite is a simulated site with a real agent. Its pods run no program, so the test starts those.
type agentSite struct {
	*sim.Server
	t          *testing.T
	kubeconfig string
	cfg        agent.Config
	// stop ends the agent.
	stop func()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startAgentSites connects the sites s000 and so on, whose agents have the image pm:1. agents.image is pm:2.
func startAgentSites(t *testing.T, count int, changes ...func(*config.Config)) (*shops, []*agentSite) {
	t.Helper()
	backups := t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.Agents.Image, c.Backup.Directory = "pm:2", backups
		if networkOf(t.Context()) != nil { // the haste of a development node would only cost processor time
			c.CRM.HealthCheckInterval, c.CRM.Drift.Interval = 10*time.Second, config.DefaultConfig().CRM.Drift.Interval
		}
		for _, change := range changes {
			change(c)
		}
	})
	s, sites := &shops{T: t, server: "http://" + node.Addresses().HTTPAddr, node: node}, make([]*agentSite, count)
	for i := range sites {
		name, dir := fmt.Sprintf("s%03d", i), t.TempDir()
		a := &agentSite{Server: startSim(t, sim.Config{Name: name, Platform: sim.NewPlatform(sim.PlatformConfig{})}), t: t, kubeconfig: filepath.Join(dir, "kubeconfig")}
		check(t, a.WriteKubeconfig(a.kubeconfig))
		ticket := exchange(t, http.MethodPost, s.server+"/api/v1/clusters/"+name+"/agent", "application/json", `{"labels": {"tier": "edge"}, "namespace": "`+name+`"}`)
		a.cfg = agent.Config{
			Cluster: name, Version: "test", Servers: []string{s.server}, Token: agentToken.FindString(ticket), Dir: dir,
			CRMAddr: strings.TrimPrefix(a.GRPCURL(), "http://"), Dial: dialOf(t.Context()), Logger: slog.New(slog.DiscardHandler),
		}
		a.applyAgent("pm:1")
		a.start()
		sites[i] = a
	}
	s.awaitConnected(count)
	return s, sites
}

func (a *agentSite) applyAgent(image string) {
	a.applyDeployment("agent", `{"metadata": {"labels": {"app.kubernetes.io/name": "oprc-pm-agent"}, "annotations": {"oprc-pm/cluster": "`+a.cfg.Cluster+`"}},
			"spec": {"strategy": {"type": "Recreate"}, "selector": {"matchLabels": {"run": "agent"}},
			"template": {"metadata": {"labels": {"run": "agent"}}, "spec": {"containers": [{"name": "agent", "image": "`+image+`"}]}}}}`)
}

var agentToken = regexp.MustCompile(`oprc_\w{40,}`)

func (s *shops) awaitConnected(count int) {
	s.Helper()
	waitFor(s.T, "the agents", func() error {
		out := s.run(cli.ExitOK, "get clusters")
		if len(regexp.MustCompile(` Healthy.* connected for`).FindAllString(out, -1)) != count {
			return errors.New(out)
		}
		return nil
	})
}

// exchange returns the body of a successful answer.
func exchange(t *testing.T, method, url, contentType, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	request.Header.Set("Content-Type", contentType)
	response, err := httpClient(t).Do(request)
	check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode > http.StatusCreated {
		t.Fatalf("%s %s: %s, %v", method, url, text, err)
	}
	return string(text)
}

func (a *agentSite) deploymentsURL() string {
	return a.URL() + "/apis/apps/v1/namespaces/" + a.cfg.Cluster + "/deployments"
}

func (a *agentSite) applyDeployment(name, fields string) {
	exchange(a.t, http.MethodPatch, a.deploymentsURL()+"/"+name+"?fieldManager=kubectl&force=true", "application/apply-patch+yaml", fields)
}

func (a *agentSite) deployments() string {
	return exchange(a.t, http.MethodGet, a.deploymentsURL(), "", "")
}

// runAside runs a program with access to the site's Kubernetes, until the test ends or calls stop.
func (a *agentSite) runAside(program func(context.Context, *kube.Namespace)) (stop func()) {
	n, err := kube.Open(kube.Config{Kubeconfig: a.kubeconfig, Dial: a.cfg.Dial, NoProxy: true})
	check(a.t, err)
	ctx, cancel := context.WithCancel(a.t.Context())
	var running sync.WaitGroup
	running.Go(func() { program(ctx, n) })
	stop = func() { cancel(); running.Wait(); n.Close() }
	a.t.Cleanup(stop)
	return stop
}

func (a *agentSite) start() {
	listen := new(net.ListenConfig).Listen
	if network := networkOf(a.t.Context()); network != nil {
		listen = network.Listen
	}
	l, err := listen(a.t.Context(), "tcp", sim.Loopback)
	check(a.t, err)
	cfg := a.cfg
	a.stop = a.runAside(func(ctx context.Context, n *kube.Namespace) {
		cfg.ModuleListener, cfg.Kubernetes = l, n
		if err := agent.Run(ctx, cfg); err != nil {
			a.t.Error(err)
		}
	})
}

// keepsToTheRole fails if a request has needed more than the agent's Role. At a site that has consented to kubectl,
// nothing else would notice that.
func (a *agentSite) keepsToTheRole() {
	a.t.Helper()
	checked := 0
	for _, call := range a.Calls(0) {
		verb, isKubernetes := strings.CutPrefix(call.Name, "kube-")
		if !isKubernetes || call.Object == "" {
			continue
		}
		parts := strings.Split(call.Object, "/")
		resource := strings.Join(slices.Delete(parts, 1, min(2, len(parts))), "/")
		if verb == "forward" {
			verb, resource = "create", "pods/portforward"
		}
		if checked++; !slices.ContainsFunc(kube.Rules(), func(r kube.Rule) bool { return r.Resource == resource && slices.Contains(r.Verbs, verb) }) {
			a.t.Errorf("the Role does not allow %s %s", verb, call.Object)
		}
	}
	if checked == 0 {
		a.t.Error("the site has seen no request")
	}
}

// Fault: the Secret gets a token that the control plane does not know, and the agent restarts with it.
// Expected: the agent stays connected with its former token, and takes a right one without a restart.
func TestAnAgentOutlivesAWrongToken(t *testing.T) { inBubble(t, testAnAgentOutlivesAWrongToken) }

func testAnAgentOutlivesAWrongToken(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	a, first := sites[0], sites[0].cfg
	wrong := agentToken.FindString(s.run(cli.ExitOK, "clusters join s000 --token-only"))
	secret := s.run(cli.ExitOK, "clusters join s000 --token-only")
	equal(t, fmt.Sprint(regexp.MustCompile(`(?m)^kind: \w+`).FindAllString(secret, -1)), "[kind: Secret]")
	contains(t, s.run(cli.ExitUsage, "clusters join s000 --token-only --image pm:3"), "leaves the agent as it is")

	var given atomic.Value
	given.Store(wrong)
	a.stop()
	s.awaitConnected(0)
	a.cfg.Token, a.cfg.ReadToken = wrong, func() (string, error) { return given.Load().(string), nil }
	a.start()
	s.awaitConnected(1)

	first.Dir = t.TempDir()
	isAccepted := func() bool {
		result := make(chan bool)
		defer a.runAside(func(ctx context.Context, n *kube.Namespace) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			first.Kubernetes = n
			result <- agent.WaitUntilConnectable(ctx, first)
		})()
		return <-result
	}
	if !isAccepted() {
		t.Error("the first token has ended before an agent used another one")
	}
	given.Store(agentToken.FindString(secret))
	waitFor(t, "the end of the first token", func() error {
		if <-time.After(10 * time.Second); isAccepted() { // a quicker question would be throttled
			return errors.New("it is still accepted")
		}
		return nil
	})
	s.awaitConnected(1)
}

// Fault: a site's Kubernetes refuses its agent, as when its certificates have ended.
// Expected: the control plane says so, until the agent has connected again.
func TestAnAgentTellsOfItsKubernetes(t *testing.T) { inBubble(t, testAnAgentTellsOfItsKubernetes) }

func testAnAgentTellsOfItsKubernetes(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	sites[0].stop()
	sites[0].SetAuth(sim.Auth{Token: "another"})
	sites[0].start()
	s.await("get clusters", "can't read its Kubernetes")
	s.await("get events --type Warning", "Kubernetes does not accept the credentials")
	sites[0].SetAuth(sim.Auth{})
	s.awaitConnected(1)
	sites[0].stop()
	s.await("get clusters", "the site's agent is not connected")
}
