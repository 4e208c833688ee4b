package main

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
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

// Fault: A shop's disk dies, and the shop uses the id of a receipt again.
// Expected: The pages of the deployment and of the site have the same command. The mend names the conflict, and a dismissal
// ends the Warning.
func TestALossIsMendedAndDismissed(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--sites", "1")
	const site, command = "?cluster=shop-1", "oprc-pm objects restore till --cluster shop-1 --from-backup lost"
	b.open(p.url + "/#/deployments/till/backups" + site)
	p.until("a sale is collected", func() error {
		if !strings.Contains(p.send(http.MethodGet, p.url+"/api/v1/deployments/till/backups"+site, "", ""), "changes_until") {
			return errors.New("the changes have not begun")
		}
		return nil
	})
	p.importObjects("till/import"+site, `{"id":"r-9","entries":{"cents":349}}`)
	p.send(http.MethodPost, p.url+"/api/v1/deployments/till/backups"+site, "", "")
	p.control(http.MethodDelete, "shop-1/disk")
	b.goTo("#/clusters/shop-1")
	b.see("former volume had objects that the site lacks", command)
	b.sound("loss-site")
	p.importObjects("till/import"+site, `{"id":"r-9","entries":{"cents":120}}`)
	b.goTo("#/deployments/till")
	b.see("In shop-1, a former volume had objects that the site lacks", command, "Unit warning")
	b.sound("loss-deployment")

	b.click("Bring the objects back…\nof till in shop-1")
	b.see("The site keeps all entries", command)
	b.sound("loss-dialog")
	p.api(http.MethodPost, "deployments/till/restores"+site+"&backup=lost", "")
	p.await("deployments/till/restores", `"step":"Done"`)
	b.refusedAt("Bring them back", "The site keeps all entries")
	b.confirm("Bring them back")
	b.see("Conflicts", "has left 1 conflict", "lost 349, and the site has 120", "that loss stays open")
	b.sound("loss-conflict")
	b.click("Dismiss…\n" + regexp.MustCompile(`Backup (\S+) has`).FindStringSubmatch(b.text())[1])
	b.seeInDialog("has 1 object that the site's newest backup lacks, or has with other values: r-9")
	p.api(http.MethodPost, "deployments/till/backups"+site, "")
	b.refusedAt("Dismiss the loss", "other values: r-9")
	b.sound("loss-dismissal")
	b.confirm("Dismiss the loss")
	b.wait("no word of the closed loss", `!/stays open|Conflicts/.test(document.body.innerText)`)
	b.click("Restore the latest…")
	b.confirm("Replace the objects")
	b.see("Done", "The replaced objects are in backup")
	b.goTo("#/clusters/shop-1")
	b.seeRow("Running", "till")
}
