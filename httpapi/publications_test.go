package httpapi

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const secretPrices = `{"id":"hidden-product","entries":{"price":1}}`

// withClaim records that the deployment has a volume.
func (w *objectOwners) withClaim() {
	w.Helper()
	command := storage.RecordUnitStatus{Deployment: ownWord + "-d", Generation: 1, Observed: &model.DeploymentObserved{VolumeClaim: "c"}}
	if _, err := w.store.Apply(w.Context(), storage.Request{Command: command}); err != nil {
		w.Fatal(err)
	}
}

// Fault: A viewer and a developer of another project want to learn what a publication holds.
// Expected: Only a dry run names its ids, and both are refused that.
func TestAPublishedFileIsPrivate(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	own, viewer := w.developer[ownWord], w.viewer[ownWord]
	w.send(own, "PUT", "publications/prices", secretPrices, 409, "needs a class on a volume")
	w.withClaim()
	w.send(own, "PUT", "publications/prices?cluster=east", secretPrices, 400)
	w.send(own, "PUT", "publications/prices", secretPrices, 200, `"version":1`)
	w.send(own, "PUT", "publications/prices?dry_run=true", `{"id":1}`, 400, `"reason":"Mistake"`, `"subjects":["dropped:prices"]`)
	w.send(own, "PUT", "publications/prices?dry_run=true&allow=dropped:prices", `{"id":1}`, 200, `"dropped_ids":["hidden-product"]`)
	for who, status := range map[string]int{viewer: 403, w.developer[foreignWord]: 404} {
		w.send(who, "PUT", "publications/prices?dry_run=true", `{"id":1}`, status)
		w.send(who, "DELETE", "publications/prices", "", status)
	}
	w.send(w.developer[foreignWord], "GET", "publications", "", 404)
	w.send(own, "GET", "backups", "", 200, "[]")
	seen := w.send(viewer, "GET", "publications", "", 200, `"version":1`) + w.send(viewer, "GET", "events", "", 200, model.ReasonObjectsPublished)
	if strings.Contains(seen, "hidden") || strings.Contains(seen, `"sum"`) {
		t.Errorf("a viewer sees too much: %s", seen)
	}
	w.send(own, "DELETE", "publications/prices", "", 200)
	hasAll(t, w.audited(), `publishObjects","name":"`+ownWord+`-d/prices"`, `removePublication","name":"`+ownWord+`-d/prices"`)
}

func TestAPublicationNeedsADestination(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	w.withClaim()
	w.send(w.admin, "PUT", "publications/prices", secretPrices, 412, "must set backup.s3 or backup.directory")
	w.send(w.admin, "GET", "publications", "", 200, "[]")
}

// Fault: A publisher looks for the objects of a site, also by naming one in a preview.
// Expected: It can only publish, and the preview compares published files alone.
func TestAPublisherOnlyPublishes(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	w.withClaim()
	publisher := w.member(ownWord, model.RolePublisher)
	w.send(w.admin, "POST", "import", `{"id":"sale","entries":{"cents":698}}`, 200, `"written":1`)
	w.send(publisher, "PUT", "publications/prices", secretPrices, 200)
	w.send(publisher, "PUT", "publications/prices?dry_run=true&allow=dropped:prices", `{"id":"sale","entries":{"cents":698}}`, 200, `"new":1`, "sale from nothing to 698")
	for _, path := range []string{"object?id=sale", "objects"} {
		w.send(publisher, "GET", path, "", 403)
	}
	w.send(publisher, "PUT", "publications/prices?allow=dropped:prices", `{"id":"other"}`, 200)
	w.send(w.viewer[ownWord], "POST", "publications/prices/undo?dry_run=true", "", 403)
	w.send(publisher, "POST", "publications/prices/undo?version=1", "", 400, "nothing was changed")
	w.send(publisher, "POST", "publications/prices/undo", "", 200, `"returns_to":1`, `"published_by":"`)
	w.send(publisher, "POST", "export", "", 403)
	w.send(publisher, "DELETE", "publications/prices", "", 403)
	w.send(w.member(foreignWord, model.RolePublisher), "PUT", "publications/prices", secretPrices, 404)
}
