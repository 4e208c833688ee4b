package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// misfits lists the texts in the tree, the map and the figures that are cut off or leave the page.
const misfits = `[...document.querySelectorAll(":is(.tree, .map, .trends, .rollout, .legend, .readout) :is(div, p, a, li)")]
	.filter(e => e.innerText && (e.scrollWidth > e.clientWidth + 2 && e.clientWidth > 0 || e.getBoundingClientRect().right > document.documentElement.clientWidth)).map(e => e.innerText)`

// TestFleetPictures: with few clusters and many, all well and half of them lost, no text is cut off on
// a wide or a narrow screen. With -pictures it saves what it sees; make ui-picture takes the picture
// of a tree from here.
func TestFleetPictures(t *testing.T) {
	t.Parallel()
	half := func(i int) bool { return i%3 == 1 || i%6 == 2 }
	for name, build := range map[string]func(testing.TB) *platform{
		"few-well":  func(t testing.TB) *platform { return newFleet(t, 12, 6, noCluster) },
		"few-lost":  func(t testing.TB) *platform { return withRollout(newFleet(t, 12, 12, half), 6, 1) },
		"many-well": func(t testing.TB) *platform { return newFleet(t, 1_000, 1_000, noCluster) },
		"many-lost": func(t testing.TB) *platform { return withRollout(newFleet(t, 1_000, 1_000, half), 300, 180) },
		"readme":    newShowcase,
	} {
		t.Run(name, func(t *testing.T) {
			b := newTab(t)
			b.open(build(t).url)
			if name == "few-lost" {
				b.goTo("#/packages")
				b.wait("the worst state of shop", `[...document.querySelectorAll("tr")].some(row => /^\s*Degraded\s+shop/.test(row.innerText))`)
			}
			for page, route := range map[string]struct{ address, ready string }{
				"overview": {"#/?map=zone", `document.querySelector(".figures") && document.querySelector(".map section:last-child a")`},
				"plane":    {"#/control-plane", `document.querySelector(".plot .whole")?.getAttribute("d")`},
				"package":  {"#/packages/shop", `document.querySelector(".tree")?.ariaLabel.endsWith("shop")`},
				"cart":     {"#/deployments/cart", `document.querySelector(".tree")?.ariaLabel.endsWith("cart") || document.body.innerText.includes("does not exist")`},
			} {
				for _, width := range []int64{1280, 360} {
					b.size(width, 810)
					b.goTo("#/events") // a new page scrolls the navigation to its name
					b.wait("another page", `!document.querySelector(".tree, .map, .trends")`)
					b.goTo(route.address)
					b.wait(page, route.ready)
					if cut := eval[[]string](b, misfits); len(cut) > 0 {
						t.Errorf("%s, %d pixels wide: cut off: %.200q", page, width, cut)
					}
					// Fault: the zones went by name, so one that was lost as a whole was out of sight.
					// Expected: the worst zone comes first.
					if page == "overview" && strings.HasSuffix(name, "-lost") {
						b.wait("the worst zone first", `[...document.querySelectorAll(".map strong")].map(z => z.innerText).join() === "south,core,north"`)
						b.wait("a red sign for the clusters", `document.querySelector(".figures .card:nth-child(2) .sign.bad")`)
					}
					if page == "package" && name == "many-lost" {
						b.see("cart is degraded: the rollout of revision 7 is done in")
					}
					if page == "overview" && name == "few-lost" {
						b.see("6 of 12 clusters are unhealthy, including all with zone=south. It is not known whether 6 deployments still run there.")
					}
					if page == "overview" && name == "many-lost" {
						b.see("500 of 1,000 clusters are unhealthy, including all with zone=south. It is not known whether 500 deployments still run there.")
					}
					b.bothSchemes(fmt.Sprintf("fleet-%s-%s-%d", name, page, width))
				}
			}
		})
	}
}

// TestFrontPicture: after the README's story, the first page shows the promoted release, the one that was rolled back,
// and the healthy nodes. make ui-picture takes the README's picture from here.
func TestFrontPicture(t *testing.T) {
	t.Parallel()
	const failure = "revision 3 failed its check in dev-1: method greet answered APP_ERROR"
	p := newSitesNamed(t, "dev-1", "staging-1", "prod-asia", "prod-eu-1", "prod-eu-2", "prod-us-1", "prod-us-2", "edge-1", "edge-2", "edge-3")
	back := model.AutomaticRollback{Revision: 3, At: ago(time.Hour), Cause: failure, Cluster: "dev-1"}
	p.release("hello-dev", model.Rollout{ReturnTo: 2}, model.RolloutStatus{RolledBack: back}, nil, "1.0.0", "1.1.0", "1.2.0", "1.1.0")
	p.tellOf(1, model.Event{Type: model.EventWarning, Reason: "RolledBack", Message: failure}, "hello-dev")
	all := p.clusters
	for i, stage := range []struct {
		key      string
		clusters []model.ClusterInfo
	}{{"hello-prod", all[2:]}, {"hello-staging", all[1:2]}} {
		p.clusters = stage.clusters
		p.release(stage.key, model.Rollout{}, model.RolloutStatus{}, nil, "1.0.0", "1.1.0")
		message := fmt.Sprintf("revision 2 runs in %[1]d of %[1]d clusters", len(stage.clusters))
		p.tellOf(3+2*i, model.Event{Type: model.EventNormal, Reason: "RolloutComplete", Message: message}, stage.key)
	}
	p.clusters = all
	b := newTab(t)
	b.open(p.url)
	b.seeRow("Rolled back", "hello-dev", failure)
	b.seeRow("Released", "hello-prod", "8 of 8 sites")
	b.see("3 of 3 healthy")
	b.fits("front")
}

func (b *tab) bothSchemes(name string) {
	b.Helper()
	if *pictures == "" {
		return
	}
	for _, scheme := range []string{"light", "dark"} {
		b.scheme(scheme)
		b.shoot(filepath.Join(*pictures, name+"-"+scheme+".png"))
	}
}

func withRollout(p *platform, clusters, done int) *platform {
	p.rollOut("cart", p.healthy(clusters), done)
	return p
}

// newShowcase is the platform in the picture of a tree: a few clusters in trouble, and a rollout that is stuck.
func newShowcase(t testing.TB) *platform {
	t.Helper()
	p := newPlatform(t, nil)
	p.addClusters(240)
	p.addPackages()
	for i := range p.clusters {
		p.clusters[i].Units = unitsIn(i)
		if i > 40 {
			p.clusters[i].Health = p.clusters[0].Health
		}
	}
	p.clusters[11].Cordoned = true
	for i := range 1_200 {
		p.deploy(i, companyKey(i), model.StateRunning)
	}
	p.passHour(7_640, false)
	p.tell()
	return withRollout(p, 8, 3)
}
