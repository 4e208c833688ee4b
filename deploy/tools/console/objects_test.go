package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// emptyShard holds no objects.
type emptyShard struct{ objects.Shard }

func (emptyShard) List(context.Context, string, []byte, int) ([]model.ObjectSummary, []byte, error) {
	return nil, nil, nil
}

func (emptyShard) Close() {}

func (talkingPods) OpenShard(context.Context, model.RunningGrid, string, uint32) (objects.Shard, error) {
	return emptyShard{}, nil
}

// TestViewerSeesNoObjects: a viewer reads why the tab is empty, also one who is the developer of another project.
func TestViewerSeesNoObjects(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	p.addProject("payroll")
	b.open(p.url + "/#/deployments/cart/objects")
	b.signIn(p.tokenWith(model.Grant{Role: model.RoleDeveloper, Project: "payroll"}, model.Grant{Role: model.RoleViewer, Project: model.DefaultProject}))
	b.see("You need the developer role to see objects")
	b.sound("objects-other-team")
	b.click("Sign out")
	b.signIn(p.token(model.RoleViewer))
	b.see("You need the developer role to see objects")
	b.sound("objects-viewer")
}

// counters is a package with two deployments in both clusters. Each cluster holds one partition of
// spread, and has objects of its own in apart.
const counters = `{"name":"count","classes":[{"key":"Counter","function_bindings":[{"name":"add","function_key":"add"}]}],
	"functions":[{"key":"add","provision_config":{"container_image":"registry.example.com/add:1"}}],
	"deployments":[
	{"key":"spread","package_name":"count","class_key":"Counter","target_envs":["oaas-1","oaas-2"],"odgm":{"collections":["counters","archive"],"partition_count":2,"replica_count":1}},
	{"key":"apart","package_name":"count","class_key":"Counter","target_envs":["oaas-1","oaas-2"],"odgm":{"collections":["apart"],"shard_type":"none","replica_count":2}}]}`

// importObjects stores lines of an export. The target is the path below the deployments.
func (p *program) importObjects(target string, lines ...string) {
	p.Helper()
	if answer := p.send(http.MethodPost, p.url+"/api/v1/deployments/"+target, "application/x-ndjson", strings.Join(lines, "\n")); strings.Contains(answer, `"reason"`) {
		p.Fatalf("import: %.500s", answer)
	}
}

// sound checks the page against WCAG and a narrow screen, and keeps pictures of it.
func (b *tab) sound(name string) {
	b.Helper()
	b.loadAxe()
	for _, violation := range b.violations() {
		b.Errorf("%s: %s", name, violation)
	}
	for _, width := range []int64{360, 1280} {
		b.size(width, 900)
		if wide := eval[int64](b, "document.documentElement.scrollWidth"); wide > width {
			b.Errorf("%s: the page is %d pixels wide on a screen of %d", name, wide, width)
		}
		b.bothSchemes(fmt.Sprintf("%s-%d", name, width))
	}
}

// find searches for a prefix with the keyboard.
func (b *tab) find(prefix string) {
	b.Helper()
	b.click("Prefix of the id")
	eval[string](b, `document.activeElement.select() ?? ""`)
	b.press(prefix + "\r")
}

// cells returns the texts in the body of a table, row by row.
func (b *tab) cells(table string) []string {
	b.Helper()
	return eval[[]string](b, `[...document.querySelectorAll("table[aria-label=`+table+`] tbody tr")].map(r => [...r.cells].slice(0, 2).map(c => c.innerText).join(" = "))`)
}

func TestObjects(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t, "--as", "platform")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/json", counters)
	for _, key := range []string{"spread", "apart", "Record"} {
		p.until(key+" runs", func() error {
			if answer := p.send(http.MethodGet, p.url+"/api/v1/deployments/"+key, "", ""); !strings.Contains(answer, `"condition":"RUNNING"`) {
				return errors.New(answer)
			}
			return nil
		})
	}
	// Fault: the page advised a call, although the only method is stateless.
	// Expected: it advises a call only if it can name a method that works on an object.
	b.open(p.url + "/#/deployments/Record/objects")
	b.see("no method that works on an object", "oprc-pm objects import Record -f FILE")
	b.goTo("#/deployments/spread/objects")
	b.see("There are no objects yet", "oprc-pm invoke spread add --object ID", "oprc-pm objects import spread -f FILE")
	b.sound("objects-none")

	// The steps share the browser and the program, which take longer to start than the steps to run.
	pageThroughObjects(b, p)
	dropOutdatedListing(b)
	callObjects(b, p)
	showValuesAsText(b, p)
	showLargeObject(b, p)
	chooseCluster(b, p)
	showWaysOut(b, p)
}

func pageThroughObjects(b *tab, p *program) {
	lines := []string{`{"id":"old","collection":"archive","entries":{"total":7}}`}
	for i := range 120 {
		lines = append(lines, fmt.Sprintf(`{"id":"c%03d","partition":%d,"entries":{"name":"Ann"}}`, i, i/60))
	}
	p.importObjects("spread/import", lines...)
	b.click("Refresh")
	b.see("50 objects on this page", "c049", "oprc-pm objects export spread -f FILE")
	b.sound("objects-list")
	b.click("Next page")
	b.see("c050", "c099")
	b.wait("the focus above the new page", `document.activeElement.role === "status"`)
	b.click("Next page")
	b.see("21 objects on this page", "archive")
	b.click("Previous page")
	b.see("c050")

	// With the keyboard into an object and back, without another listing.
	const listings = `performance.getEntriesByType("resource").filter(r => r.name.includes("/objects?")).length`
	b.tabTo("c051")
	b.press("\r")
	b.see("1 entry", `"Ann"`)
	b.wait("the focus on the heading", `document.activeElement.matches("h2")`)
	before := eval[int](b, listings)
	eval[string](b, `history.back() ?? ""`)
	b.see("50 objects on this page")
	b.wait("the focus on the object's link", `document.activeElement.matches("td a") && document.activeElement.innerText === "c051"`)
	if after := eval[int](b, listings); after != before {
		b.Errorf("the way back took %d listings, want none", after-before)
	}

	b.find("C11")
	b.see("10 objects,", "c119")
	b.click("c110")
	b.see("1 entry")
	eval[string](b, `(document.body.innerText = "", location.reload()) ?? ""`)
	b.see("1 entry", "c110")
	b.click("Back to the list")
	b.see("10 objects,")
	b.find("x")
	b.see("No id starts with x")
	b.sound("objects-no-match")
	b.find("<b>")
	b.see("a prefix has up to 160")
	b.sound("objects-refused")
}

func dropOutdatedListing(b *tab) {
	// The answer for c00 is complete, but the page gets it only after the answer for c01.
	eval[bool](b, `(real => !!(window.fetch = async (url, init) => {
		const response = await real(url, init);
		if (!url.includes("prefix=c00&")) return response;
		const body = await response.json();
		response.json = () => new Promise(resolve => window.release = () => resolve(body));
		return response;
	}))(window.fetch)`)
	b.find("c00")
	b.wait("the first answer", `window.release`)
	b.see("Listing…")
	b.sound("objects-listing")
	b.find("c01")
	b.see("c019")
	eval[bool](b, `(release(), new Promise(drawn => requestAnimationFrame(() => setTimeout(drawn, 0, true))))`)
	if text := b.text(); !strings.Contains(text, "c019") || strings.Contains(text, "c009") {
		b.Errorf("an outdated answer changed the page:\n%s", text)
	}
}

func callObjects(b *tab, p *program) {
	// Whichever cluster is chosen, it holds only one of these two.
	holders := map[string]bool{}
	for partition, id := range []string{"c001", "c061"} {
		b.goTo("#/deployments/spread/objects?cluster=oaas-1&prefix=" + id)
		b.click(id)
		b.click("Call")
		b.see("OKAY", "2 entries")
		if got, want := b.cells("Entries"), []string{"calls = 1", `name = "Ann"`}; !slices.Equal(got, want) {
			b.Errorf("%s shows %q after a call, want %q", id, got, want)
		}
		cluster := eval[string](b, `JSON.parse(document.querySelector("[aria-label=Answer]").innerText).cluster`)
		b.see(fmt.Sprintf("counters · partition %d · %s", partition, cluster))
		holders[cluster] = true
	}
	if len(holders) != 2 {
		b.Errorf("the calls went to %v, want both clusters", holders)
	}
	b.sound("object-called")

	b.goTo("#/deployments/spread/objects?prefix=old")
	b.click("old")
	b.see("only objects of the first collection", "oprc-pm objects get spread --collection archive old")
	if eval[bool](b, `document.querySelector(".invoke") !== null`) {
		b.Error("the page offers a call, which would reach another object")
	}
	b.sound("object-other-collection")

	p.importObjects("spread/import", `{"id":"..","entries":{}}`)
	b.goTo("#/deployments/spread/objects?prefix=.")
	b.click("..")
	b.see("The object has no entries.", "Command line")
	b.sound("object-empty")
	b.goTo("#/deployments/spread/objects?id=none")
	b.see(`object "none" does not exist`)
	b.sound("object-missing")
}

func showValuesAsText(b *tab, p *program) {
	p.importObjects("spread/import", `{"id":"odd","entries":{"__proto__":{"a":1.10},"Big":12345678901234567890},`+
		`"text":{"<i>":"<img src=x onerror=pwned=1>","bidi\u202e":"a\u202eb\nc","none":""},"base64":{"png":"iVBORw0KGgo="},"crdt_maps":{"map":"AAE="},`+
		`"triggers":{"func_trigger":{"add":{"on_error":[{"cls_id":"log","fn_id":"<b>"}]}},`+
		`"data_trigger":{"__proto__":{"on_update":[{"cls_id":"archive","partition_id":1,"object_id":"old","fn_id":"add","req_options":{"a":"b"}}]}}}}`)
	b.goTo("#/deployments/spread/objects?id=odd")
	b.see("7 entries", "Command line")
	for table, want := range map[string][]string{
		"Entries": {
			`__proto__ = {"a":1.10}`, "<i> = <img src=x onerror=pwned=1>", "bidiU+202E = aU+202Eb\nc", "Big = 12345678901234567890",
			"map = 00 01\n2 bytes, CRDT map", "none = empty", "png = 89 50 4e 47 0d 0a 1a 0a\n8 bytes, binary",
		},
		"Triggers": {"on_error of method add = <b> of log/0", `on_update of entry __proto__ = add of archive/1/old with {"a":"b"}`},
	} {
		if got := b.cells(table); !slices.Equal(got, want) {
			b.Errorf("%s:\n got %q\nwant %q", table, got, want)
		}
	}
	b.sound("object-values")
}

func showLargeObject(b *tab, p *program) {
	var line strings.Builder
	fmt.Fprintf(&line, `{"id":"large","base64":{"blob":%q},"text":{"a":%q,"b":%[2]q`,
		base64.StdEncoding.EncodeToString(slices.Repeat([]byte{0xff}, 3_000_000)), strings.Repeat("long", 875_000))
	for i := range 3_000 {
		fmt.Fprintf(&line, `,"k%04d":"v%[1]d"`, i)
	}
	p.importObjects("spread/import", line.String()+"}}")
	b.goTo("#/deployments/spread/objects?id=large")
	b.see("3,003 entries", "The start of 3.5 MB", "3.0 MB, binary", "2,903 are not shown")
	b.sound("object-large")
	b.click("Show more")
	b.click("Show more entries")
	b.see("Show less", "2,803 are not shown")
	if drawn := len(b.text()); drawn < 20_000 || drawn > 30_000 {
		b.Errorf("the page draws %d characters, want one value of 20,000 and 200 short rows", drawn)
	}
	b.click("Filter keys")
	b.press("K2999")
	b.see("v2999")
}

func chooseCluster(b *tab, p *program) {
	p.importObjects("apart/import?cluster=oaas-2", `{"id":"second","entries":{}}`)
	b.goTo("#/deployments/apart/objects")
	b.see("Each cluster has its own objects")
	b.sound("objects-choose-cluster")
	eval[bool](b, `(e => (e.value = "oaas-2", e.dispatchEvent(new Event("change"))))(document.querySelector("select[aria-label=Cluster]"))`)
	b.see("oprc-pm objects export apart --cluster oaas-2 -f FILE")
	b.click("second")
	b.click("Call")
	b.see("OKAY", "1 entry", "oprc-pm invoke apart add --object second --cluster oaas-2")
}

func showWaysOut(b *tab, p *program) {
	p.send(http.MethodPut, p.url+"/api/v1/deployments/apart", "application/json", `{"key":"apart","package_name":"count","class_key":"Counter",
		"target_envs":["oaas-1","oaas-2"],"odgm":{"collections":["apart"],"shard_type":"none","replica_count":2,"partition_count":2}}`)
	b.goTo("#/deployments/apart/objects?cluster=oaas-2")
	b.see("oprc-pm objects export apart", "--lose-objects", "1 object,")
	b.sound("objects-at-stake")
}
