package main

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// equalsAPI waits until the page's list of deployments matches the API's response. It uses the
// token, if one is given.
func (b *tab) equalsAPI(token ...string) {
	b.Helper()
	headers := "{}"
	if len(token) > 0 {
		headers = `{"Authorization": ` + quoted("Bearer "+token[0]) + `}`
	}
	b.wait("the page equals the API", `fetch("api/v1/deployments?view=summary", {headers: `+headers+`}).then(r => r.json()).then(all => {
		const words = {running: "Running", moving: "Moving", degraded: "Degraded", down: "Down", unconfirmed: "Site offline"};
		const told = all.map(d => [words[d.state], d.key, String(d.revision ?? "")].join());
		const shown = [...document.querySelectorAll("tbody tr")].map(r => [0, 1, 4].map(i => r.cells[i].querySelector("a")?.innerText ?? r.cells[i].innerText.trim()).join());
		return document.querySelector(".connected").innerText.includes("Live") && !document.querySelector(".bar") && told.sort().join("\n") === shown.sort().join("\n");
	})`)
}

// TestAnotherNodeTakesOver: the node that the page talks to is killed, and another one answers
// at the same address. The page says that it is not live, and then shows what there is.
func TestAnotherNodeTakesOver(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	p := newControlPlane(t, path, false)
	b.open(p.url + "/#/deployments")
	b.see("Record", "Live")
	b.equalsAPI()
	// What was said for a moment only is remembered.
	eval[bool](b, `(window.told = [], new MutationObserver(() => told.push(document.querySelector(".bar")?.innerText ?? "")).observe(document.body, {childList: true, subtree: true, characterData: true}), true)`)
	if err := p.nodes[0].cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	p.deploy("second", "oaas-1")
	b.wait("a word about it", `told.some(text => text.includes("Not live since") && text.includes("The connection was closed."))`)
	b.see("second")
	b.equalsAPI()
}

// TestRollingUpgrade: somebody works with the console while one node after the other gets
// this release, and the load balancer sends each request to another one.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	before, err := earlier()
	if err != nil {
		t.Fatal(err)
	}
	p := newControlPlane(t, before, true)
	p.page.Store(p.nodes[0])
	b.open(p.url + "/#/deployments")
	b.see("Deployments", "Record")

	p.upgrade(p.nodes[0], path)
	b.do(chromedp.Reload())
	b.see("Record", "Running", "Live")
	b.click("Record")
	b.see("oaas-1", "oaas-2", "Conditions")
	b.click("Pause rollout")
	b.see("Paused", "Resume")
	b.click("Resume rollout")
	b.wait("it goes on", `!document.querySelector(".note")`)

	// A dry run must not change anything, whichever node gets it.
	look := func(at string) {
		t.Helper()
		b.click(at)
		b.wait("an answer", `document.querySelector("dialog .preview").innerText.trim() !== ""`)
		b.click("Cancel")
		b.wait("the page alone", `!document.querySelector("dialog")`)
	}
	b.goTo("#/clusters/oaas-1")
	for range p.nodes {
		look("Drain…")
	}
	b.goTo("#/deployments/Record")
	b.see("Pause")
	b.wait("no way back from the first revision", `!document.body.innerText.includes("Roll back")`)
	p.send("POST", p.url+"/api/v1/deployments", "application/json",
		`{"key":"Record","package_name":"example","class_key":"Record","target_envs":["oaas-1"],"telemetry":{"traces":true}}`)
	look("Roll back…")
	if cluster := p.send("GET", p.url+"/api/v1/clusters/oaas-1", "", ""); strings.Contains(cluster, `"draining":true`) {
		t.Errorf("a look at a drain began it: %s", cluster)
	}

	for _, n := range p.nodes[1:] {
		p.upgrade(n, path)
		b.goTo("#/deployments")
		p.deploy("with-"+n.name, "oaas-1")
		b.see("with-" + n.name)
	}
	b.equalsAPI()
	b.goTo("#/clusters/oaas-1")
	b.see("Drain…", "Cordon")
	b.goTo("#/control-plane")
	b.see("node-3", "3 of 3 healthy, tolerates 1 failure")
}

// TestManyTabs: a browser has six connections to a server, and eight tabs are all live.
func TestManyTabs(t *testing.T) {
	t.Parallel()
	first := newTab(t)
	p := newProgram(t)
	tabs := []*tab{first}
	for len(tabs) < 8 {
		tabs = append(tabs, first.another())
	}
	for _, b := range tabs {
		b.open(p.url + "/#/deployments")
		b.see("Record", "Live")
	}
	p.deploy("second", "oaas-1")
	for i, b := range tabs {
		b.see("second")
		b.wait("it runs", `[...document.querySelectorAll("tbody tr")].every(r => r.innerText.includes("Running"))`)
		if i == 7 {
			b.equalsAPI()
		}
	}
}
