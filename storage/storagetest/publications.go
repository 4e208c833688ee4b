package storagetest

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// testPublications checks that the record needs its deployment and its former value, and shuts out older releases.
func testPublications(e *env) {
	first := storage.PutPublications{Deployment: "d", Document: []byte(`{"stamp":1}`)}
	e.reject(model.CodeNotFound, first)
	testGroupRaisesFormat(e)
	e.accept(first)
	e.reject(model.CodeConflict, first)
	e.accept(storage.PutPublications{Deployment: "d", Before: first.Document, Document: []byte(`{"stamp":2}`)})
	_, header := e.save()
	same(e, "format of the backup", storage.PublicationsFormat, header.Format)
}
