package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

const editor = "What to apply, as YAML"

// paste puts a text where the keyboard is, in place of what is there.
func (b *tab) paste(text string) {
	b.Helper()
	b.wait("the editor has the keyboard", `document.activeElement.tagName === "TEXTAREA"`)
	eval[bool](b, `document.activeElement.select() ?? document.execCommand("insertText", false, `+quoted(text)+`)`)
}

const twoChanges = `key: Record
package_name: example
class_key: Record
target_envs: [oaas-1]
---
key: second
package_name: example
class_key: Record
target_envs: [oaas-1]
`

// TestApplying: what would this change do? And then it does that.
func TestApplying(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	b.open(p.url)
	b.see("All is well")
	b.click("Apply")
	b.paste(twoChanges)
	b.see("2 changes to make; 1 unit will be removed", "Record", "−   - oaas-2", "second", "oaas-1 gets a unit", "oprc-pm apply -f FILE", "Apply 2 changes")
	b.asked("what would this change do?", 1)
	b.wait("the removal stands out", `document.querySelector(".changes .reason.bad strong").innerText === "This stops and removes 1 unit in oaas-2."`)
	b.see("its data grid is deleted, with the objects that only it holds.")
	b.wait("a red line with its sign", `document.querySelector(".diff .bad").innerText.startsWith("−")`)
	b.loadAxe()
	for scheme, rules := range map[string][]string{"light": nil, "dark": {"color-contrast"}} {
		b.scheme(scheme)
		for _, violation := range b.violations(rules...) {
			t.Errorf("%s: %s", scheme, violation)
		}
		b.picture("applying", "few", scheme)
	}

	b.click("Rehearse")
	b.see("Safe", "Apply: this takes", "oaas-2 ends")
	b.choose("oaas-1")
	b.see("oprc-pm rehearse -f FILE --lose oaas-1")
	b.click("Rehearse")
	b.see("Unsafe", "Lose oaas-1: this takes", "Running in too few clusters")
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.scheme("light")
	b.picture("rehearsed", "few", "light")

	// Somebody is faster.
	p.deploy("second", "oaas-2")
	b.click("Apply 2 changes")
	b.see("something changed since the preview")
	b.wait("a second removal", `document.querySelectorAll(".changes .reason.bad").length === 2`)
	b.click("Apply 2 changes")
	b.see("Applied 2 changes")
	b.wait("both run", `[...document.querySelectorAll(".changes li")].filter(e => e.innerText.includes("Running")).length === 2`)
	b.picture("applied", "few", "light")
	b.click("second")
	b.see("Conditions", "oaas-1")

	// What if only a cluster is lost?
	b.goTo("#/apply")
	b.click(editor)
	eval[bool](b, `document.activeElement.select() ?? document.execCommand("delete")`)
	b.see("the loss of")
	b.choose("oaas-1")
	b.see("oprc-pm rehearse --lose oaas-1")
	b.click("Rehearse")
	b.see("Lose oaas-1: this takes", "Unsafe")
}

// choose chooses something from the only list on the page.
func (b *tab) choose(value string) {
	b.Helper()
	eval[bool](b, `(e => { e.value = `+quoted(value)+`; return e.dispatchEvent(new Event("change", {bubbles: true})); })(document.querySelector("select"))`)
}

// TestMistakesInTheText: each problem leads to its line, and what is written stays text.
func TestMistakesInTheText(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url + "/#/apply")
	const markup = `<img src=x onerror='pwned=1'>`
	b.paste("name: shop\nmetadata: {description: \"" + markup + "\"}\nclasses:\n- key: Cart\n  colour: \"" + markup + "\"\n")
	b.see(markup, "is not a known field", "Line 5", "1 change to make", "1 probable mistake")
	b.click(editor)
	b.paste("name: shop\n" + strings.Repeat("# a comment\n", 60) + "disabled: \"" + markup + "\"\n")
	b.see("This YAML is not valid", "must be true or false", markup, "Line 62")
	b.wait("a mark at the wrong line", `document.querySelector(".lines mark").textContent.trim() === "! 62"`)
	b.click("Line 62")
	chosen := eval[string](b, `(e => e.value.slice(e.selectionStart, e.selectionEnd))(document.activeElement)`)
	if !strings.HasPrefix(chosen, "disabled: ") {
		t.Errorf("the line leads to %q", chosen)
	}
	b.picture("mistake", "few", "dark")
	if eval[bool](b, `"pwned" in window || document.querySelector("main img") !== null`) {
		t.Error("a text became a part of the page")
	}
}

// TestEditing: Edit opens a deployment's YAML on the Apply page, and the draft that it replaces
// is not lost. The examples are valid.
func TestEditing(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).url + "/#/apply")
	b.click("Use this example")
	b.see("2 changes to make")
	b.goTo("#/clusters")
	b.click("Connect a cluster")
	b.see("oprc-pm clusters join edge-1")
	b.click("Connect directly")
	b.see("Line 2", "base_url is required") // only the user knows it
	b.click(editor)
	b.paste("name: mine\n")

	b.goTo("#/deployments/cart")
	b.see("Replicas wanted", "not set (1 without Knative)", "/api/class/shop.Cart/0/objects/ID/invokes/open")
	b.click("YAML")
	b.wait("coloured keys", `[...document.querySelectorAll("pre .field")].some(e => e.innerText === "package_name:")`)
	b.click("Edit")
	b.wait("the deployment in the editor", `document.querySelector("textarea").value.includes("key: cart\n")`)
	b.see("Nothing changes")

	// Fault: a second Edit overwrote the draft that the first one had rescued.
	// Expected: both drafts can be restored.
	b.click(editor)
	b.paste("name: other\n")
	b.goTo("#/packages/shop")
	b.click("Edit")
	b.see("starts with name: other", "starts with name: mine")
	b.click("Discard it")
	b.wait("one draft is left", `!document.body.innerText.includes("name: other")`)
	b.click("Restore the draft")
	b.wait("the draft in the editor", `document.querySelector("textarea").value === "name: mine\n"`)

	eval[bool](b, `(d => d.items.add(new File(["name: file"], "a.yaml")) && document.querySelector("textarea").dispatchEvent(new DragEvent("drop", {dataTransfer: d})))(new DataTransfer())`)
	b.see("starts with name: mine")
}

// TestEditingAtTheSameTime has somebody else change a deployment between Edit and the preview.
//
// Fault: the text overwrote that change, and only the diff showed it.
// Expected: the page shows the change, and applies nothing until the user goes on.
func TestEditingAtTheSameTime(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	p.deploy("cart", "oaas-1")
	b.open(p.url + "/#/deployments/cart")
	b.click("Edit")
	b.see("Nothing changes")
	p.deploy("cart", "oaas-2")
	const mine = "key: cart\npackage_name: example\nclass_key: Record\ntarget_envs: "
	b.click(editor)
	b.paste(mine + "[oaas-1, oaas-2]\n")
	b.see("Somebody changed cart after you began to edit it", "Apply 1 change")
	b.wait("their change", `document.querySelector("[aria-label='Their change'] .good").innerText.includes("oaas-2")`)
	b.wait("the preview is current", `document.querySelector("section[aria-busy=false]")`)
	if eval[bool](b, "!!"+named+`("Apply 1 change")`) {
		t.Error("the text can be applied over the other change")
	}
	b.picture("conflict", "few", "light")
	b.click("Continue with my text")
	b.click("Apply 1 change")
	b.see("Applied 1 change")

	// The user's own change is no conflict.
	b.click(editor)
	b.paste(mine + "[oaas-1]\n")
	b.see("1 change to make")
	b.click("Apply 1 change")
	b.see("Applied 1 change")
}

// TestReadersDoNotApply: a read-only user sees which right is missing.
func TestReadersDoNotApply(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	b.open(p.url + "/#/apply")
	b.signIn(p.token(model.RoleViewer))
	b.see("You need the developer role to change this.")
	b.wait("a field that takes nothing", `document.querySelector("textarea").disabled`)
}
