package testproc

import (
	"os"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a function at a site has the tag latest, and later gets a fixed one.
// Expected: apply warns, and describe names the container until the change has mended its pull policy.
func TestASiteSaysWhetherItStartsOffline(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, "")
	startAgent(t, s.edge, s.join(t, "edge"), "127.0.0.1:0", s.Nodes[0].URL(""))
	s.run(t, "function g can't start while site edge is offline", "apply", "-f", siteClass(t, "img:latest", 1000), "--wait=90s")
	s.awaitHealth(t, func(h model.ClusterHealth) bool { return h.OfflineStart.NeedsUplink() })
	s.run(t, "not all of its classes would start", "get", "clusters")
	if out := s.run(t, "replace the image img:latest by one with a fixed tag", "describe", "cluster", "edge"); strings.Count(out, "the registry of") != 1 {
		t.Errorf("describe names more than the function: %s", out)
	}
	if out := s.run(t, "", "apply", "-f", siteClass(t, "img:2", 1000), "--wait=90s"); strings.Contains(out, "offline") {
		t.Errorf("apply warns: %s", out)
	}
	s.awaitHealth(t, func(h model.ClusterHealth) bool { return h.OfflineStart != nil && !h.OfflineStart.NeedsUplink() })
	if events := s.events(t); !strings.Contains(events, "SiteNeedsUplink") || !strings.Contains(events, "SiteStartsOffline") {
		t.Errorf("got the events %s", events)
	}
}

// Fault: a site with a class is joined twice in a row, and then under two other names.
// Expected: the second join warns. Neither other name gets the site's namespace.
func TestSlipsInAJoin(t *testing.T) {
	t.Parallel()
	audit := dataDir(t)
	s := newSites(t, 1, "audit: {dir: "+audit+"}\n")
	url, ended := s.Nodes[0].URL(""), s.join(t, "edge")
	token := anyToken.FindString(s.run(t, "that token has ended now", "clusters", "join", "edge", "--public-url", url))
	if _, err := dialAs(t, s.Nodes[0], "edge", ended); model.CodeOf(err) != model.CodeUnauthenticated {
		t.Errorf("the first token: got %v", err)
	}
	startAgent(t, s.edge, token, "127.0.0.1:0", url)
	s.run(t, "", "apply", "-f", siteClass(t, "img:1", 1000), "--wait=90s")
	if p := s.begin(t, "clusters", "join", "Edge", "--namespace", "edge", "--public-url", url); p.Wait(t, sitePatience) == 0 || !strings.Contains(p.Log(), "the site edge exists") {
		t.Errorf("a join as Edge: %s", p.Log())
	}
	dir := dataDir(t)
	awaitLog(t, startWithEnv(t, "agent", dir, []string{"OPRC_TOKEN=" + s.join(t, "renamed")}, "agent", "--cluster", "renamed", "--server", url,
		"--crm-url", s.edge.BaseURL(), "--kubeconfig", s.edge.Kubeconfig, "--modules-dir", dir, "--modules-addr", "127.0.0.1:0"), "runs the units of cluster edge")
	if events := s.events(t); !strings.Contains(events, "AgentConnected") {
		t.Errorf("got the events %s", events)
	}
	s.Nodes[0].Stop(t, sitePatience)
	files, err := os.ReadDir(audit)
	noError(t, err)
	var lines []byte
	for _, file := range files {
		content, _ := os.ReadFile(audit + "/" + file.Name()) // it may be a folder
		lines = append(lines, content...)
	}
	if !strings.Contains(string(lines), `"route":"openTunnel","name":"edge","status":401`) {
		t.Errorf("the audit log does not name the refused site:\n%s", lines)
	}
}

// Fault: the nodes' authority was saved in UTF-16, the agent's file holds none, and the agent can't write its folder.
// Expected: the agent names its file, and the site shows the lack until an agent has stored the authority.
func TestASiteShowsThatItLacksTheAuthority(t *testing.T) {
	t.Parallel()
	dir, wide := dataDir(t), []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune("  " + testtls.NewCA(t).PEM())) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	mustWrite(t, dir+"/ca.crt", string(wide))
	mustWrite(t, dir+"/none.crt", "<html>")
	mustWrite(t, dir+"/settings.yaml", "agents: {image: 'oprc-pm:1', ca_file: "+dir+"/ca.crt}\n")
	s := &sites{Cluster: NewCluster(t, 1, "--config", dir+"/settings.yaml"), edge: newSite(t, "edge"), tokenFile: dir + "/admin"}
	s.token = anyToken.FindString(runTool(t, "access", "init", "--data-dir", s.Nodes[0].DataDir))
	mustWrite(t, s.tokenFile, s.token)
	noError(t, os.MkdirAll(dir+"/trust.json/full", 0o700))
	token := s.join(t, "edge")
	agent := startWithEnv(t, "agent", dir, []string{"OPRC_TOKEN=" + token}, "agent", "--cluster", "edge", "--server", s.Nodes[0].URL(""), "--ca-file", dir+"/none.crt",
		"--crm-url", s.edge.BaseURL(), "--kubeconfig", s.edge.Kubeconfig, "--modules-dir", dir, "--modules-addr", "127.0.0.1:0")
	awaitLog(t, agent, "none.crt")
	awaitLog(t, agent, "cannot store")
	s.awaitAgent(t, time.Time{})
	s.run(t, "has not stored the present certificate authorities", "describe", "cluster", "edge")
	s.run(t, "has not stored the present certificate authorities", "get", "clusters", "-o", "wide")
	agent.Stop(t, sitePatience)
	startAgent(t, s.edge, token, "127.0.0.1:0", s.Nodes[0].URL(""))
	s.awaitHealth(t, func(h model.ClusterHealth) bool { return h.Agent.Connected && !h.Agent.LacksAuthorities })
}
