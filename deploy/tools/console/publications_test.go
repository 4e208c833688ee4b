package main

import (
	"net/http"
	"testing"
)

func TestPublications(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml",
		`{name: shop, classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}], deployments: [{key: till, class_key: C, placement: {everywhere: true}}]}`)
	b.open(p.url + "/#/deployments/till")
	b.see("2 running")
	b.goTo("#/deployments")
	p.send(http.MethodPut, p.url+"/api/v1/deployments/till/publications/prices", "application/x-ndjson", `{"id":"p1"}`)
	b.goTo("#/deployments/till")
	b.see("Version 1 of prices is at 0 of 2 sites", "oaas-1 lacks it. The data grid has no guard that takes deliveries")
	b.sound("publications")

	p.send(http.MethodPut, p.url+"/api/v1/deployments/till/publications/prices", "application/x-ndjson", `{"id":"p1","entries":{"offer":"<b>"}}`+"\n"+`{"id":"p2"}`)
	b.see("History of prices")
	b.click("History of prices")
	b.see("2 objects, 1 new, 1 changed")
	b.click("Go back…\nto version 1 of prices")
	b.see(`offer changes in 1 object, such as p1 from "<b>" to null`, "stay as they are: p2")
	b.sound("publication-undo")
	b.click("Publish version 1 again")
	b.see("Version 3 of prices is at", "returns to version 1")
	b.sound("publication-history")
}
