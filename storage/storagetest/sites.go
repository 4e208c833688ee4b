package storagetest

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// testSites checks that a restore brings the records of sites back, but never a token that was revoked.
func testSites(e *env) {
	site := func(name, before, document string) storage.PutSite {
		return storage.PutSite{Cluster: name, Before: []byte(before), Document: []byte(document)}
	}
	const old = `{"token":"old"}`
	names := []string{"deleted", "kept", "replaced"}
	empty, _ := e.save()
	e.reject(model.CodeNotFound, site("kept", "", old))
	for _, name := range names {
		e.accept(storage.PutCluster{Name: name, Document: []byte(`"name":"` + name + `","base_url":"` + model.SiteURL(name) + `"`)})
		e.accept(site(name, "", old))
	}
	e.reject(model.CodeFailedPrecondition, site("kept", "", `{"token":"late"}`))
	file, h := e.save()
	same(e, "format of the backup", storage.SitesFormat, h.Format)
	e.accept(storage.DeleteCluster{Name: "deleted"})
	e.accept(site("replaced", old, `{"token":"new"}`))

	restore := func(e *env, file []byte, tokens ...string) {
		e.restoreAccess(file, false)
		for i, name := range names {
			got := read(e, func(r storage.Reader) (storage.Site, error) { return storage.ReadSite(r, name) })
			same(e, "token of "+name, tokens[i], got.Token)
		}
		same(e, "format", storage.SitesFormat, read(e, storage.Format))
	}
	restore(e, empty, "", "old", "new")
	restore(e, file, "", "old", "new")
	restore(e.suite.env(e.T, e.open(e.T)), file, "old", "old", "old")
}
