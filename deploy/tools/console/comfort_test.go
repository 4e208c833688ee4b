package main

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestFilters: all terms count, in any case, and the words that a page shows can be found.
func TestFilters(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newTeam(t)
	told := func(name, cluster string) model.Event {
		return model.Event{At: ago(time.Second), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: name, Cluster: cluster, Reason: "Told", Message: "it has " + name + " at " + cluster}
	}
	p.apply(storage.RecordEvents{Events: []model.Event{told("till", "shop-1"), told("till", "shop-12"), told("scale", "shop-1")}}, nil)
	b.open(p.url)
	for _, c := range []struct{ page, filter, column, want string }{
		{"events", "cluster:shop-1 deployment:till", "td.why", "it has till at shop-1"},
		{"events", "Cluster:SHOP-1 Deployment:Scale", "td.why", "it has scale at shop-1"},
		{"events", "shop-12 TILL", "td.why", "it has till at shop-12"},
		{"events", "warning refused dial", "td.why", "dial tcp 10.1.4.2:8088: connect: connection refused"},
		{"deployments", "offline", "td.name > a", "sessions"},
		{"deployments", "Package:SHOP is:down", "td.name > a", "cart"},
		{"deployments", "cluster:north-01 deployment:Audit", "td.name > a", "audit-trail"},
		{"deployments", "is:down is:running", "td.name > a", ""},
		{"clusters", "Unhealthy", "td.name > a", "north-02"},
		{"clusters", "healthy zone=north", "td.name > a", "north-01,north-03"},
		{"packages", "ING bil", "td.name > a", "billing"},
	} {
		b.goTo("#/" + c.page + "?q=" + url.QueryEscape(c.filter))
		b.wait(fmt.Sprint(c), `[...document.querySelectorAll(`+quoted(c.column)+`)].map(e => e.innerText).join() === `+quoted(c.want)+` && document.querySelector("table, .empty")`)
	}
}

// TestOnAPhone: Search can be closed, and each event can be read in full, with its cluster.
func TestOnAPhone(t *testing.T) {
	t.Parallel()
	b, p := newTab(t).size(360, 800), newTeam(t)
	events := make([]model.Event, 150)
	for i := range events {
		events[i] = model.Event{
			At: ago(time.Second), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: "cart", Cluster: "north-01", Reason: "Told",
			Message: fmt.Sprint(strings.Repeat("a long story, ", 12), "number ", i),
		}
	}
	p.apply(storage.RecordEvents{Events: events}, nil)
	b.open(p.url + "/#/events")
	b.see("north-01: a long story")
	b.click("Older")
	b.see("number 0")
	b.wait("whole messages", `[...document.querySelectorAll("td .below")].every(e => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight)`)
	b.click("Search")
	b.sound("search")
	b.confirm("Close")
}

// TestFocusFollowsALink: after a link the keyboard is on the new page, but it stays among the tabs of one page.
func TestFocusFollowsALink(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url)
	b.see("need attention")
	for _, link := range []string{"Deployments", "cart"} {
		b.click(link)
		b.wait("the focus on the page after "+link, `document.activeElement.id === "main"`)
	}
	b.click("History")
	b.see("Revision 6")
	if focused := b.focused(); focused != "History" {
		t.Errorf("after a tab, the focus is at %.40q", focused)
	}
}

// TestLineNumbers: the numbers stay beside their lines, wherever the editor is scrolled to.
func TestLineNumbers(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url + "/#/apply")
	b.paste("name: shop\n" + strings.Repeat("# "+strings.Repeat("a wide comment ", 20)+"\n", 300) + "disabled: maybe")
	b.see("Line 302")
	for _, top := range []string{"0", "2000", "1e6"} {
		eval[int](b, `document.querySelector("textarea").scrollTop = `+top+`; 0`)
		b.wait("the last number beside its line at "+top, `(field => {
			const line = field.getBoundingClientRect().top + 12 + 20 * 301.5 - field.scrollTop, number = document.querySelector(".lines mark").getClientRects()[0];
			return Math.abs((number.top + number.bottom) / 2 - line) < 3;
		})(document.querySelector("textarea"))`)
	}
}

// Fault: two short outages of a site looked like one long one.
// Expected: the outages are counted.
func TestOutagesAreCounted(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newTeam(t)
	lost := func(before time.Duration) model.Event {
		return model.Event{At: ago(before), Type: model.EventWarning, Kind: model.EventAboutCluster, Name: "north-01", Reason: "ClusterUnhealthy"}
	}
	p.apply(storage.RecordEvents{Events: []model.Event{lost(5 * time.Hour), lost(time.Hour)}}, nil)
	b.open(p.url)
	b.seeRow("Was offline", "north-01", "2 outages; the first began at", "the last at")
}
