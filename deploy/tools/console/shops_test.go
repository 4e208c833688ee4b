package main

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// control sends a request about a simulated shop, such as for its uplink or its disk.
func (p *program) control(method, path string) {
	p.Helper()
	log, err := os.ReadFile(p.log)
	if err != nil {
		p.Fatal(err)
	}
	p.send(method, regexp.MustCompile(`(http://\S+/)shop-\d+/uplink`).FindStringSubmatch(string(log))[1]+path, "", "")
}

// downloaded waits for a file whose name has a text, and returns its content.
func (b *tab) downloaded(dir, name string) (content string) {
	b.Helper()
	b.until("the download of "+name, func() (bool, error) {
		files, _ := filepath.Glob(filepath.Join(dir, "*"+name+".jsonl"))
		if len(files) == 0 {
			return false, nil
		}
		text, err := os.ReadFile(files[0])
		content = string(text)
		return content != "", err // Chromium reserves the name with an empty file
	})
	return content
}

// TestTheObjectsOfASite backs one site up, downloads its objects, and restores them to a time.
//
// Fault: the tabs Backups and Invoke fell back to the first site, and Backups missed all that happened while it was open.
func TestTheObjectsOfASite(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--sites", "2")
	const site, exact = "?cluster=shop-2", `"cents":12345678901234567890123,"rate":0.10`
	p.await("deployments/till/backups"+site, "changes_until")
	p.importObjects("till/import"+site, `{"id":"x-1","entries":{`+exact+`}}`)
	b.open(p.url + "/#/deployments/till/objects")
	b.enterInto("select", "shop-2")
	b.find("x-")
	b.see("with this prefix")
	dir := b.keepDownloads()
	b.click("Download\nthe objects")
	if file := b.downloaded(dir, "till-shop-2"); !strings.Contains(file, exact) || !strings.HasSuffix(file, `{"count":1}`+"\n") {
		t.Errorf("the objects were saved as\n%s", file)
	}
	b.sound("objects-download")

	b.click("Invoke")
	b.see("--cluster shop-2")
	b.click("Backups")
	b.click("Back up now")
	b.wait("the backup", `/Backup \S+ has/.test(document.body.innerText)`)
	made := backupID.FindString(b.text())
	b.click("Download\n" + made)
	if file := b.downloaded(dir, made); !strings.Contains(file, exact) {
		t.Errorf("the backup was saved as\n%s", file)
	}
	b.see(backupID.FindString(p.api(http.MethodPost, "deployments/till/backups"+site, "")))
	b.sound("object-backups")

	b.click("Restore to a time…")
	b.enterInto("dialog input", "2001-02-03T04:05:06")
	b.seeInDialog("There is no backup from before 3 Feb")
	b.enterInto("dialog input", eval[string](b, `new Date(Date.now() + 1000 - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 19).replace(/:00$/, "")`))
	b.seeInDialog("of till in shop-2", "All objects are replaced")
	b.sound("restore-time")
	b.confirm("Replace the objects")
	b.see("Done")
	p.await("deployments/till/object"+site+"&id=x-1", exact)
}

// Fault: a site was offline during a release. The history said that the release had reached all clusters, and the overview
// kept "1 of 2 sites" after the site had caught up. The dialog of a deletion did not say that it would wait.
func TestAReleaseWithoutASite(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--sites", "2")
	const release = `{name: news, classes: [{key: C, state_spec: {persistent: false}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "news:TAG"}}],
  deployments: [{key: news, class_key: C, placement: {everywhere: true, selector: {tier: edge}}, rollout: {max_offline: 1, strategy: parallel}}]}`
	p.api(http.MethodPost, "apply", strings.Replace(release, "TAG", "1", 1))
	p.awaitRevision("news", 1)
	p.control(http.MethodDelete, "shop-2/uplink")
	p.await("clusters/shop-2/health", `"status":"Unhealthy"`)
	p.api(http.MethodPost, "apply", strings.Replace(release, "TAG", "2", 1))
	b.open(p.url + "/#/deployments/news/history")
	b.seeRow("Revision 2", "passed", "but has not reached shop-2")
	b.click("Delete…")
	b.seeInDialog("The deletion ends only when these offline clusters have returned: shop-2")
	b.click("Cancel")
	b.goTo("#/clusters?q=OFFLINE")
	b.wait("the offline site alone", `[...document.querySelectorAll("td.name > a")].map(e => e.innerText).join() === "shop-2"`)
	b.goTo("#/")
	b.seeRow("Released", "news", "1 of 2 sites")
	p.control(http.MethodPut, "shop-2/uplink")
	b.seeRow("Released", "news", "revision 2 runs in 2 of 2 sites")

	files, err := filepath.Glob(filepath.Join(p.dir, "data", "backups", "publications", "till", "prices", "*"))
	for _, file := range files {
		err = errors.Join(err, os.RemoveAll(file))
	}
	if err != nil || len(files) == 0 {
		t.Fatalf("remove the published files %q: %v", files, err)
	}
	b.goTo("#/deployments/till")
	b.see("File lost")
}
