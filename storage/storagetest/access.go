package storagetest

import (
	"bytes"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// accessRecords returns the records of a token and its grant.
func (e *env) accessRecords(id string) []storage.AccessRecord {
	e.Helper()
	token, err := storage.NewTokenRecord(model.AccessToken{ID: id, Secrets: []model.TokenSecret{{SHA256: "canary"}}})
	if err != nil {
		e.Fatal(err)
	}
	grant, err := storage.NewGrantRecord(model.Grant{Principal: model.TokenPrincipal(id), Role: model.RoleAdmin, Project: model.AllProjects})
	if err != nil {
		e.Fatal(err)
	}
	return []storage.AccessRecord{token, grant}
}

func (e *env) accessIndex() uint64 {
	e.Helper()
	return read(e, storage.AccessIndex)
}

func (e *env) tokens() (ids []string) {
	e.Helper()
	for _, t := range read(e, storage.ListTokens) {
		ids = append(ids, t.ID)
	}
	return ids
}

// testAccess checks that a change to access records requires the index of the last change, is not
// sent to watchers, and is not part of the content. A restore leaves these records alone.
func testAccess(e *env) {
	before := e.accept(e.put(pkg{name: e.name("first")}))
	content := e.content()
	w := e.watch(storage.WatchOptions{Since: before.Index})
	rights := e.watch(storage.WatchOptions{Since: before.Index, Kinds: []storage.Kind{storage.KindAccess}})
	records := e.accessRecords("one")
	first := e.outcome(storage.Created, storage.PutAccess{Records: records})
	same(e, "access index", first.Index, e.accessIndex())
	e.reject(model.CodeConflict, storage.PutAccess{Records: e.accessRecords("late")})
	e.reject(model.CodeConflict, storage.DeleteAccess{Keys: []string{storage.TokenRecord("one")}})
	e.outcome(storage.Unchanged, storage.PutAccess{Seen: first.Index, Records: records})
	// Creating a token changes no rights, but revoking one does.
	e.outcome(storage.Created, storage.PutAccess{Seen: first.Index, Records: e.accessRecords("two")[:1]})
	same(e, "access index after a new token", first.Index, e.accessIndex())
	ended := e.outcome(storage.Deleted, storage.DeleteAccess{Seen: first.Index, Keys: []string{storage.TokenRecord("two")}})
	same(e, "access index after a revocation", ended.Index, e.accessIndex())
	// Hashes of audit records are stored alongside, and change no rights.
	e.outcome(storage.Created, storage.RecordAuditHash{Node: "n1", Sequence: 9, Hash: "canary"})
	same(e, "access index after an audit hash", ended.Index, e.accessIndex())
	same(e, "content", content, e.content())
	same(e, "format", storage.AccessFormat, read(e, storage.Format))
	last := e.accept(e.put(pkg{name: e.name("last")}))
	for _, event := range e.until(w, last.Index) {
		if event.Kind != storage.KindPackage && event.Kind != storage.KindEvent {
			e.Errorf("a watcher was told of %s %s", event.Kind, event.Key)
		}
	}
	// A watcher that asks for it learns that rights changed, and nothing else.
	same(e, "changes of rights", []storage.Event{storage.RightsChanged(first.Index), storage.RightsChanged(ended.Index)}, e.until(rights, ended.Index))

	file, h := e.save()
	same(e, "format of the backup", storage.AccessFormat, h.Format)
	same(e, "access records in the list of documents", uint64(0), h.Documents["access"])
	// A restore neither brings back the revoked token nor changes the index.
	e.accept(storage.DeleteAccess{Seen: ended.Index, Keys: []string{storage.TokenRecord("one")}})
	revoked := e.accessIndex()
	for _, access := range []bool{false, true} {
		e.restoreAccess(file, access)
		same(e, "tokens after a restore", []string(nil), e.tokens())
		same(e, "access index after a restore", revoked, e.accessIndex())
		same(e, "audit hashes after a restore", 1, len(read(e, storage.ListAuditHashes)))
	}

	open := e.suite.env(e.T, e.open(e.T))
	open.restoreAccess(file, false)
	same(e, "tokens that anybody restored", []string(nil), open.tokens())
	same(e, "access index that anybody restored", uint64(0), open.accessIndex())
	result := open.restoreAccess(file, true)
	same(e, "tokens that an admin restored", []string{"one"}, open.tokens())
	same(e, "access index that an admin restored", result.Index, open.accessIndex())
}

func (e *env) restoreAccess(file []byte, access bool) storage.Result {
	e.Helper()
	ctx, cancel := e.step()
	defer cancel()
	_, result, err := backup.Restore(ctx, e.store, bytes.NewReader(file), backup.RestoreOptions{Force: true, Access: access})
	if err != nil {
		e.Fatalf("restore: %v", err)
	}
	return result
}
