package main

import (
	"testing"
)

const missingImage = "image shop:1.9 not found"

// brokenCart is a platform in which one deployment cannot run in one of its clusters.
func brokenCart(t *testing.T) *program {
	t.Helper()
	p := newProgram(t)
	p.misbehave(`{"units":[{"deployment":"cart","condition":"Down","message":"` + missingImage + `"}]}`)
	p.deploy("cart", "oaas-2")
	return p
}

// asked checks how many clicks a job took.
func (b *tab) asked(job string, clicks int) {
	b.Helper()
	if b.clicks != clicks {
		b.Errorf("%s took %d clicks, want %d", job, b.clicks, clicks)
	}
	b.clicks = 0
}

// TestJobs does what operators come for, and counts the clicks from the overview.
func TestJobs(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	b.open(p.url)
	b.see("All is well", "1 running", "2 healthy", "1 of 1 healthy, no redundancy")
	b.asked("is all well?", 0)

	p.misbehave(`{"units":[{"deployment":"cart","condition":"Down","message":"` + missingImage + `"}]}`)
	p.deploy("cart", "oaas-2")
	b.see("1 item needs attention", "cart", missingImage)
	b.asked("what is wrong?", 0)

	b.click("cart")
	b.see("Down", missingImage, "Conditions", "oaas-2")
	b.wait("the reason at the top, and no repetition in open conditions", `document.querySelector(".reason").innerText.includes(`+quoted(missingImage)+`) && !document.querySelector(".conditions").open`)
	b.asked("why does this not run?", 1)

	b.goTo("#/")
	b.see("1 item needs attention")
	b.click("cart")
	b.click("Placement")
	b.see("oaas-1", "not a target", "named in target_envs")
	b.asked("why here and not there?", 2)

	// It is mended, and the open page says so by itself.
	b.click("Now")
	p.misbehave(`{}`)
	p.deploy("cart", "oaas-1")
	b.wait("cart runs", `document.querySelector(".title").innerText.includes("Running")`)
}

// TestTakingBack: a change that cannot run is found, taken back and explained.
func TestTakingBack(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	p.misbehave(`{"units":[{"image":"broken:1","condition":"Down","message":"image broken:1 not found"}]}`)
	p.deploy("cart", "oaas-2")
	b.open(p.url)
	b.see("2 running")
	p.send("POST", p.url+"/api/v1/deployments", "application/json", `{"key":"cart","package_name":"example","class_key":"Record","target_envs":["oaas-2"],
		"functions":[{"function_key":"Record.echo","provision_config":{"container_image":"broken:1"}}]}`)
	b.see("1 item needs attention", "image broken:1 not found")

	b.click("cart")
	b.click("Roll back…")
	b.see("Roll back cart to revision 1", "oaas-2", "− ", "container_image: broken:1", "oprc-pm rollout undo cart --to-revision=1")
	b.see("changes to the class and the functions in package example do not reach this deployment")
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.picture("return", "few", "light")
	b.click("Roll back to revision 1")
	b.wait("cart runs again", `document.querySelector(".title").innerText.includes("Running") && !document.querySelector("dialog")`)
	b.asked("take it back", 3)

	b.goTo("#/")
	b.click("cart")
	b.click("History")
	b.see("Revision 1", " passed ", "never ran everywhere", "Current")
	b.click("Diff")
	b.see("container_image: broken:1")
	b.clicks = 0

	b.goTo("#/")
	b.see("Nothing needs attention, but 1 release stays rolled back", "Rolled back", "back to revision 1")
	b.click("cart")
	b.click("Pause rollout")
	b.see("Paused", "Resume")
	b.asked("stop this rollout", 2)
	b.click("Resume rollout")
	b.wait("it goes on", `[...document.querySelectorAll(".note")].every(n => n.innerText.startsWith("Pinned"))`)

	// Fault: nothing showed that the deployment no longer follows its package.
	// Expected: its page and the list say so.
	b.see("Pinned to revision 1: it was rolled back, and ignores changes to the class and the functions")
	b.picture("pinned", "few", "light")
	b.goTo("#/deployments")
	b.see("Pinned to revision 1 by a rollback")
	b.picture("pinned-list", "few", "light")
}

// TestWhoChangedWhat is told with names, for the deployment and for its package.
func TestWhoChangedWhat(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url)
	b.see("cart", "revision 6 goes to south-01", "Ana")
	b.click("cart")
	b.click("History")
	b.see("Ana", "deployment changed", "ci", "package changed")
	b.asked("who changed this, and what?", 2)
}

// TestDraining moves everything off a cluster that can leave it.
func TestDraining(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	p.send("POST", p.url+"/api/v1/deployments", "application/json", `{"key":"cart","package_name":"example","class_key":"Record"}`)
	b.open(p.url)
	b.see("2 running")
	home := eval[string](b, `fetch("/api/v1/deployments/cart?view=summary").then(r => r.json()).then(d => d.clusters[0])`)
	other := map[string]string{"oaas-1": "oaas-2", "oaas-2": "oaas-1"}[home]

	// A refused deletion leads to the drain, if that would move something.
	b.goTo("#/clusters/" + home)
	b.click("Delete…")
	b.click("Drain first…")
	b.see("oprc-pm drain "+home, "can't leave", "remove "+home+" from its target_envs")
	b.wait("one dialog", `document.querySelectorAll("dialog").length === 1`)
	b.click("Edit Record")
	b.wait("Record in the editor", `document.querySelector("textarea").value.includes("key: Record")`)
	b.clicks = 0

	b.click("Clusters")
	b.click(home)
	b.see("cart", "Record", "Classes here")
	b.see("URL", "Protocol", "Nodes ready", "Last seen", "Timeline")
	b.click("Drain…")
	b.see("1 deployment moves: 1 to "+other+".", "1 deployment can't leave:", "Record", "oprc-pm drain "+home)
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.picture("drain", "few", "light")
	b.click("Drain " + home)
	b.see("being drained", "1 unit left", "Stop draining")
	b.asked("move everything off a cluster", 4)
	b.goTo("#/deployments/cart")
	b.see(other, "Running")
	b.goTo("#/")
	b.see("being drained, but 1 deployment can't leave")

	b.goTo("#/clusters/" + home)
	b.click("Delete…")
	b.see("The cluster is being drained.")
	b.click("See what is left…")
	b.see("1 deployment can't leave:")
	b.click("Cancel")
	b.click("Stop draining")
	b.click("Cordon")
	b.see("accepts no new units", "Uncordon")
	b.click("Units")
	b.wait("the unit that stayed", `document.querySelector("table[aria-label=Units]").innerText.includes("Record")`)
	b.click("YAML")
	b.see("name: "+home, "base_url: ", "cordoned: true")
}

// TestJobsByKeyboard does the same without a mouse, on a phone's screen.
func TestJobsByKeyboard(t *testing.T) {
	t.Parallel()
	b := newTab(t).size(360, 740)
	b.open(brokenCart(t).url)
	b.see("1 item needs attention", "cart", missingImage)
	b.tabTo("cart")
	b.press("\r")
	b.see("Conditions", missingImage)
	if wide := eval[int](b, "document.documentElement.scrollWidth"); wide > 360 {
		t.Errorf("the page is %d pixels wide, more than the screen", wide)
	}
	b.goTo("#/deployments")
	b.see("Running 1")
	b.shortcut("/", 0)
	if got := b.focused(); got != "Filter deployments" {
		t.Errorf("the slash leads to %q", got)
	}
	b.press("rec")
	b.wait("one row", `document.querySelectorAll("tbody tr").length === 1`)
	b.see("Record")
}

// TestFinding leads to anything by its name, without a click.
func TestFinding(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url)
	b.see("items need attention")
	const control = 2
	b.shortcut("k", control)
	b.wait("the field", `document.activeElement.getAttribute("role") === "combobox"`)
	b.press("n")
	b.see("newsletter", "north-01", "Running")
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.picture("finder", "few", "dark")
	b.press("ews")
	b.wait("one hit", `document.querySelectorAll("[role=option]").length === 1`)
	b.press("\r")
	b.see("newsletter", "Conditions", "All are true")
	b.wait("folded conditions", `!document.querySelector(".conditions").open`)
	b.asked("where is X?", 0)
}

// TestNodeDiesAndReturns: the page keeps its data, marks it as stale, and is up to date again
// afterwards.
func TestNodeDiesAndReturns(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	b.open(p.url + "/#/deployments")
	b.see("Record", "Live")
	p.kill()
	b.see("Not live since", "The server does not answer.", "Record")
	b.picture("lost", "few", "light")
	p.start()
	p.deploy("second", "oaas-1")
	b.see("Live", "second", "Record")
	b.wait("no word of old data", `!document.querySelector(".bar")`)
}
