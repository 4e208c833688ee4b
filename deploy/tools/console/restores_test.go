package main

import (
	"net/http"
	"regexp"
	"testing"
)

func TestRestore(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", `{name: shop, classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}], deployments: [{key: till, class_key: C, placement: {everywhere: true}}]}`)
	b.open(p.url + "/#/deployments/till")
	b.see("2 running")
	b.goTo("#/deployments/till/backups?cluster=oaas-2")
	b.see("There is no backup of the objects yet")
	p.importObjects("till/import?cluster=oaas-2", `{"id":"good"}`)
	made := p.send(http.MethodPost, p.url+"/api/v1/deployments/till/backups?cluster=oaas-2", "", "")
	restore := "Restore…\n" + regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(made)
	p.importObjects("till/import?cluster=oaas-2", `{"id":"spoilt"}`)

	p.misbehave(`{"volumes":"never-binds"}`)
	b.goTo("#/deployments/till")
	b.goTo("#/deployments/till/backups?cluster=oaas-2")
	b.click(restore)
	b.see("All objects are replaced by the 1 object of a backup", "The present objects go into a backup")
	b.sound("restore-dialog")
	b.click("Replace the objects")
	b.see("Filling")
	b.goTo("#/deployments/till")
	b.see("room for a second claim")
	b.sound("restore-waits")
	b.click("Cancel restore\nin oaas-2")
	b.goTo("#/deployments/till/backups?cluster=oaas-2")
	b.see("Canceled", "A user asked for that")

	p.misbehave(`{}`)
	b.click(restore)
	b.click("Replace the objects")
	b.see("Done", "The replaced objects are in backup", "replaced")
	b.sound("restore-done")
}
