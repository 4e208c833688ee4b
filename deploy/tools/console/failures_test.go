package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// green lists what is in sight and has a green text, ground, outline or drawing.
const green = `[...document.querySelectorAll("body *")].filter(e => e.checkVisibility() && (s =>
	[...[s.color, s.backgroundColor, s.backgroundImage, s.stroke, s.borderLeftColor].join().matchAll(/rgb\((\d+), (\d+), (\d+)/g)]
		.some(([, r, g, b]) => g - r > 15 && g - b > 10))(getComputedStyle(e))).map(e => e.outerHTML.slice(0, 100))`

// atRest holds once a page has loaded all that it needs: no request has ended for some frames, and nothing says "Loading".
const atRest = `(async () => {
	const ended = () => performance.getEntriesByType("resource").length, before = ended();
	for (let i = 0; i < 5; i++) await new Promise(requestAnimationFrame);
	return ended() === before && !document.querySelector(".loading");
})()`

// saboteur is a proxy that notes which requests a page makes, and lets one of them fail.
type saboteur struct {
	*httptest.Server
	mu      sync.Mutex
	seen    map[string]bool
	failing string
}

func newSaboteur(t *testing.T, node string) *saboteur {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	s, proxy := &saboteur{}, proxyWith(func(r *httputil.ProxyRequest) { r.SetURL(target) })
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := r.URL.RequestURI()
		if r.URL.Path == "/api/v1/watch" { // its query has an index
			request = r.URL.Path
		}
		s.mu.Lock()
		fails := request == s.failing
		s.seen[request] = strings.HasPrefix(request, "/api/")
		s.mu.Unlock()
		if fails {
			http.Error(w, `{"error":"sabotage"}`, http.StatusInternalServerError)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	closeWith(t, s.Server)
	return s
}

// fail lets a request fail from now on, and returns those that were made since the last call.
func (s *saboteur) fail(request string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.seen, func(_ string, isAPI bool) bool { return !isAPI })
	made := slices.Sorted(maps.Keys(s.seen))
	s.seen, s.failing = map[string]bool{}, request
	return made
}

// failEach loads a page once for each of its requests, and lets that request fail.
func (s *saboteur) failEach(b *tab, route, text string) {
	b.Helper()
	load := func(failing string) {
		b.open("about:blank")
		s.fail(failing)
		b.open(s.URL + "/" + route)
	}
	load("")
	b.wait(route, mainHas(text)+` && document.querySelector("header").innerText.includes("Live") && `+atRest)
	if len(eval[[]string](b, green)) == 0 {
		b.Fatalf("%s: the test finds nothing green on a page that works", route)
	}
	for _, request := range s.fail("") {
		load(request)
		b.wait(route+" without "+request+" says so", `document.body.innerText.includes("sabotage") && document.querySelector("header").innerText.includes("Stale")`)
		if found := eval[[]string](b, green); len(found) > 0 || strings.Contains(b.text(), "All is well") {
			b.Errorf("%s without %s claims that something is well: %q\n%s", route, request, found, b.text())
		}
	}
}

// Fault: a page showed "Delivered" or "All is well", or dropped a section, although a request had failed.
// Expected: each failure is named, and nothing on the page is green.
func TestNoFailureIsGreen(t *testing.T) {
	t.Parallel()
	b, s := newTab(t), newSaboteur(t, newTeam(t).url)
	for _, r := range routes {
		if !strings.HasSuffix(r.route, "/none") { // that page shows nothing of its other requests
			s.failEach(b, r.route, r.text)
		}
	}
}

// TestNoFailureOfASiteIsGreen is TestNoFailureIsGreen for the pages that need sites, volumes and publications.
func TestNoFailureOfASiteIsGreen(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--sites", "1")
	p.await("deployments/till/backups", "changes_until")
	s := newSaboteur(t, p.url)
	for route, text := range map[string]string{
		"#/": "All is well", "#/deployments/till": "Delivered", "#/deployments/till/backups": "Restore the latest", "#/deployments/till/objects?cluster=shop-1": "It saves all objects",
		"#/clusters": "Serving", "#/clusters/shop-1": "changes until", "#/packages/example/versions": "no stored versions",
	} {
		s.failEach(b, route, text)
	}

	// What a page has loaded stays, with its age, and is fresh again by itself.
	s.fail("")
	b.open(s.URL + "/#/deployments/till")
	b.see("Delivered", "Live")
	s.fail("/api/v1/deployments/till/publications")
	b.see("and may be out of date", "Delivered")
	b.sound("stale")
	s.fail("")
	b.see("Live")
}

// Fault: with two of three nodes dead, the overview of the third showed "All is well" and "Live".
// Expected: it says within 15 s that there is no quorum, and names the nodes. So does a page that is opened later.
func TestNoQuorum(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	p := newControlPlane(t, path, false)
	b.open("http://" + p.nodes[2].addrs.HTTP)
	b.see("All is well", "3 of 3 healthy")
	wantAlarm := func(when string, change func()) {
		begun := time.Now()
		change()
		b.wait("a red bar "+when, `/reaches no leader.*no answer from node-1, node-2/.test(document.querySelector(".bar.bad")?.innerText)`)
		if took := time.Since(begun); took > 15*time.Second {
			t.Errorf("%s, the alarm took %v", when, took)
		}
		b.seeRow("Unhealthy", "node-1")
		if found := eval[[]string](b, green); len(found) > 0 {
			t.Errorf("%s, this is green: %q", when, found)
		}
	}
	wantAlarm("on the open page", func() {
		for _, n := range p.nodes[:2] {
			if err := n.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	})
	wantAlarm("after a reload", b.reload)
	b.sound("no-quorum")
	b.click("Control plane")
	b.seeRow("Unhealthy", "node-2")
	b.seeRow("node-3", "it answers, but no leader does")
	b.sound("no-quorum-servers")
}
