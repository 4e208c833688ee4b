package main

import (
	"net/http"
	"testing"
)

// TestUndoDuringATrial: the dialog shows the refusal, and offers all sites and the override.
func TestUndoDuringATrial(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml",
		`{name: shop, classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}], deployments: [{key: till, class_key: C, placement: {everywhere: true}}]}`)
	b.open(p.url + "/#/deployments/till")
	b.see("2 running")
	b.goTo("#/deployments")
	prices := p.url + "/api/v1/deployments/till/publications/prices"
	p.send(http.MethodPut, prices, "application/x-ndjson", `{"id":"p1","entries":{"price":1}}`)
	p.send(http.MethodPut, prices+"?selector=pilot", "application/x-ndjson", `{"id":"p1","entries":{"price":2}}`)
	b.goTo("#/deployments/till")
	b.click("History of prices")
	b.click("Go back…\nto version 1 of prices")
	b.see("This looks like a mistake", "leaves out former sites")
	b.sound("publication-trial")
	b.click("Allow it")
	b.see("Version 3 goes to 0 sites", "--allow trial:prices")
	b.click("Cancel")
	b.click("Go back…\nto version 1 of prices")
	b.click("Go back at all sites")
	b.see("Version 3 goes to 2 sites", "--all-clusters")
	b.click("Publish version 1 again")
	b.see("Version 3 of prices is at 0 of 2 sites")
}

// TestRollbackAfterAnAutomaticOne: the dialog does not offer the revision before the good one, unless the user allows that.
func TestRollbackAfterAnAutomaticOne(t *testing.T) {
	t.Parallel()
	const policy = "{check: {method: ping}, on_failure: rollback}"
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.release("1", policy)
	b.open(p.url + "/#/deployments/cart/history")
	b.see(" passed ")
	p.release("2", policy)
	b.wait("two good revisions", `document.body.innerText.split(" passed ").length === 3`)
	p.release("throws", policy)
	b.wait("the rollback", `document.body.innerText.split(" passed ").length === 4`)
	b.goTo("#/deployments/cart")
	b.click("Roll back…")
	b.see("This looks like a mistake", "rolled back to revision 2 automatically")
	b.click("Allow it")
	b.click("Roll back to revision 1")
	b.goTo("#/deployments/cart/history")
	b.see("Revision 5")
}
