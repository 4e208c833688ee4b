package main

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// Each test of this file opens a dialog, changes the state behind it, and confirms.
//
// Fault: the dialog did what it had not shown, and so destroyed a colleague's work.
// Expected: the server refuses, and the dialog shows a new preview.

// refusedAt clicks the button of a dialog, and waits for the refusal and for the texts of the new preview.
func (b *tab) refusedAt(button string, texts ...string) {
	b.Helper()
	b.click(button)
	b.seeInDialog(append([]string{"Something has changed since the preview, so nothing was done"}, texts...)...)
}

func (b *tab) seeInDialog(texts ...string) {
	b.Helper()
	for _, text := range texts {
		b.wait(fmt.Sprintf("a dialog with %q", text), `document.querySelector("dialog")?.innerText.includes(`+quoted(text)+`)`)
	}
}

// confirm clicks the button of a dialog, and waits until that has closed.
func (b *tab) confirm(button string) {
	b.Helper()
	b.click(button)
	b.wait("the end of the dialog", `!document.querySelector("dialog")`)
}

// enterInto gives a value to the first field that a selector finds.
func (b *tab) enterInto(selector, value string) {
	b.Helper()
	b.wait(selector+" takes "+value, `(e => {
		if (!e) return false;
		e.value = `+quoted(value)+`;
		const isTaken = e.value === `+quoted(value)+`;
		if (isTaken) for (const kind of ["input", "change"]) e.dispatchEvent(new Event(kind, {bubbles: true}));
		return isTaken;
	})(document.querySelector(`+quoted(selector)+`))`)
}

// api sends a request below /api/v1, with YAML as its body.
func (p *program) api(method, path, body string) string {
	p.Helper()
	return p.send(method, p.url+"/api/v1/"+path, "application/yaml", body)
}

// await waits until the answer at a path has a text, and returns that answer.
func (p *program) await(path, text string) (answer string) {
	p.Helper()
	p.until(path+" has "+text, func() error {
		if answer = p.api(http.MethodGet, path, ""); !strings.Contains(answer, text) {
			return errors.New(answer)
		}
		return nil
	})
	return answer
}

func (p *program) awaitRevision(key string, revision int) {
	p.Helper()
	p.await("deployments/"+key, fmt.Sprintf(`"reason":"Complete","message":"revision %d `, revision))
}

func TestDeletionsAreConfirmedAsShown(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t)
	p.api(http.MethodPost, "apply", "{name: notes, classes: [{key: Note}]}")
	b.open(p.url + "/#/packages/notes")
	b.click("Delete…")
	b.seeInDialog("No running units are affected")
	const note = "{key: note, package_name: notes, class_key: Note, target_envs: [%s]}"
	p.api(http.MethodPost, "apply", fmt.Sprintf(note, "oaas-1"))
	p.awaitRevision("note", 1)
	b.refusedAt("Delete notes", "1 deployment goes with it: note", "This stops 1 unit in oaas-1")
	b.sound("confirm-refused")
	b.click("Cancel")

	b.goTo("#/deployments/note")
	b.click("Delete…")
	b.enterInto("dialog input", "note")
	p.api(http.MethodPost, "apply", fmt.Sprintf(note, "oaas-1, oaas-2"))
	p.await("deployments/note", "accepted by oaas-1, oaas-2")
	b.refusedAt("Delete note", "This stops 2 units in oaas-1, oaas-2")
	b.wait("the name must be typed again", `document.querySelector("dialog input").value === ""`)
	b.enterInto("dialog input", "note")
	b.confirm("Delete note")
	b.see(`"note" was deleted`)
	if text := b.text(); strings.Contains(text, "is being deleted") || strings.Contains(text, "Pause") {
		t.Errorf("the page of a deleted deployment shows its past:\n%s", text)
	}

	const spare = "{name: spare, base_url: 'http://127.0.0.1:1', labels: {owner: %s}}"
	p.api(http.MethodPut, "clusters/spare", fmt.Sprintf(spare, "ana"))
	b.goTo("#/clusters/spare")
	b.click("Delete…")
	b.seeInDialog("No running units are affected")
	p.api(http.MethodPut, "clusters/spare", fmt.Sprintf(spare, "ben"))
	b.refusedAt("Delete spare", "No running units are affected")
	b.confirm("Delete spare")
}

func TestChangesOfClustersAreConfirmedAsShown(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t)
	crm := regexp.MustCompile(`"base_url":"[^"]+"`).FindString(p.api(http.MethodGet, "clusters/oaas-2", ""))
	label := func(labels string) {
		p.api(http.MethodPut, "clusters/shop", `{"name":"shop",`+crm+`,"labels":`+labels+`}`)
	}
	label("{tier: edge}")
	b.open(p.url + "/#/clusters/shop")
	b.click("Drain…")
	b.seeInDialog("Nothing runs there")
	p.api(http.MethodPost, "apply", "{name: shop, classes: [{key: C}], deployments: [{key: till, class_key: C, placement: {everywhere: true, selector: {tier: edge}}}]}")
	p.awaitRevision("till", 1)
	b.refusedAt("Drain shop", "This stops till in shop, and no other cluster takes over")
	b.sound("drain-stops")
	b.confirm("Drain shop")
	b.see("Nothing is placed here. To change that, choose Stop draining")
	b.click("Stop draining")
	b.seeRow("Running", "till")
	if focused := b.focused(); focused != "Cordon" {
		t.Errorf("after an action, the focus is at %.40q", focused)
	}

	b.click("Labels…")
	b.enterInto("dialog textarea", "tier=edge\nzone=a!")
	b.wait("a refusal of the label", `document.querySelector("dialog [role=alert]")?.innerText.includes("a!")`)
	if text := b.text(); strings.Contains(text, "column") {
		t.Errorf("a bad label is refused with a position in a text that the user never saw:\n%s", text)
	}
	b.enterInto("dialog textarea", "tier=edge\nzone=a")
	b.seeInDialog("then has tier=edge, zone=a.")
	label("{tier: edge, owner: ben}")
	b.refusedAt("Save the labels", "then has owner=ben, tier=edge, zone=a.")
	b.confirm("Save the labels")
	p.await("clusters/shop", `"labels":{"owner":"ben","tier":"edge","zone":"a"}`)
}

func TestRolloutsAreConfirmedAsShown(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	for i, tag := range []string{"1", "2"} {
		p.release(tag, "{}")
		p.awaitRevision("cart", i+1)
	}
	b.open(p.url + "/#/deployments/cart")
	b.click("Roll back…")
	b.seeInDialog("Roll back cart to revision 1", "cart:2")
	p.release("3", "{}")
	p.awaitRevision("cart", 3)
	b.refusedAt("Roll back to revision 1", "Roll back cart to revision 2", "cart:3")
	b.click("Cancel")

	const canary = "{canary: [oaas-2]}"
	p.release("4", canary)
	b.click("Approve revision 4…")
	b.seeInDialog("cart:4")
	p.release("5", canary)
	b.see("Approve revision 5…")
	b.refusedAt("Approve", "Approve revision 5 of cart", "cart:5")
	b.confirm("Approve")
	p.awaitRevision("cart", 5)
}

// tills is a class on a volume in both clusters.
const tills = `{name: shop, classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}], deployments: [{key: till, class_key: C, placement: {everywhere: true}}]}`

var backupID = regexp.MustCompile(`\d{8}T\d{6}Z-\w+`)

func TestObjectsAreConfirmedAsShown(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.api(http.MethodPost, "apply", tills)
	p.awaitRevision("till", 1)
	publish := func(price int) {
		p.send(http.MethodPut, p.url+"/api/v1/deployments/till/publications/prices", "application/x-ndjson", fmt.Sprintf(`{"id":"p1","entries":{"price":%d}}`, price))
	}
	publish(100)
	publish(101)
	b.open(p.url + "/#/deployments/till")
	b.click("History of prices")
	b.click("Go back…\nto version 1 of prices")
	b.seeInDialog("Version 3 goes to", "from 101 to 100")
	publish(102)
	b.refusedAt("Publish version 1 again", "Version 4 goes to", "from 102 to 100")
	b.click("Cancel")
	b.click("Delete…")
	b.seeInDialog("These publications are deleted, with their histories: till/prices")
	b.click("Cancel")
	p.api(http.MethodDelete, "deployments/till/publications/prices", "")

	const site = "?cluster=oaas-2"
	p.importObjects("till/import"+site, `{"id":"r-1","entries":{"cents":1,"till":7}}`)
	b.goTo("#/deployments/till/objects" + site + "&id=r-1")
	b.click("Change…\ncents")
	const exact = `{"sum": 12345678901234567890123, "rate": 0.10}`
	b.enterInto("dialog textarea", exact)
	b.seeInDialog("− 1", "+ "+exact)
	p.importObjects("till/import"+site+"&overwrite=true", `{"id":"r-1","entries":{"cents":2,"till":8}}`)
	b.refusedAt("Write the entry", "The entry has changed since the page read it", "− 2")
	b.sound("entry-dialog")
	b.confirm("Write the entry")
	b.seeRow("cents", exact)
	b.see("the platform can't use a deleted id again")
	p.await("deployments/till/object"+site+"&id=r-1&as_text=true", `"text":{"cents":`+quoted(exact)+`,"till":"8"}`)

	made := backupID.FindString(p.api(http.MethodPost, "deployments/till/backups"+site, ""))
	b.click("Backups")
	b.click("Restore…\n" + made)
	b.seeInDialog("of till in oaas-2", "All objects are replaced by the 1 object")
	p.api(http.MethodPost, "deployments/till/restores"+site+"&backup="+made, "")
	p.await("deployments/till/restores", `"step":"Done"`)
	b.refusedAt("Replace the objects", "got this backup already")
}

func TestATransferIsConfirmedAsShown(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	urls, _ := newServers(t, 3)
	p := &program{TB: t, url: urls[0]}
	transfer := func(to string) {
		p.await("cluster/health", `"failure_tolerance":1`)
		p.send(http.MethodPost, p.url+"/api/v1/cluster/transfer-leader", "application/json", `{"to":"`+to+`"}`)
	}
	transfer("node-1")
	b.open(p.url + "/#/control-plane")
	b.click("Make leader…\nnode-2")
	b.seeInDialog("node-2 takes over from node-1")
	transfer("node-3")
	b.seeRow("node-3", "leader", "Its data is in sync")
	b.refusedAt("Make node-2 the leader", "node-2 takes over from node-3")
	b.confirm("Make node-2 the leader")
}
