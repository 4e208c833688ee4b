package fsm

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestAuditHashes: once access control is set up, the cluster keeps each node's newest hashes in
// arrival order. No hash overwrites another.
func TestAuditHashes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	record := func(node string, sequence uint64, hash string) storage.Result {
		t.Helper()
		results, events := w.run(storage.Proposal{Request: storage.Request{Command: storage.RecordAuditHash{Node: node, Sequence: sequence, Hash: hash}}})
		if len(events) > 0 {
			t.Errorf("watchers are told %+v", events)
		}
		return results[0]
	}
	if got := record("n1", 1, "a"); got.Code != model.CodeFailedPrecondition {
		t.Errorf("where nobody may anything: %+v", got)
	}
	results, _ := w.run(storage.Proposal{Request: storage.Request{Command: storage.PutAccess{
		Records: []storage.AccessRecord{{Key: "grants/g", Document: []byte(`{}`)}},
	}}})
	if results[0].Code != "" {
		t.Fatal(results[0])
	}
	record("n2", 7, "other")
	for i := range uint64(storage.MaxAuditHashes + 5) {
		if got := record("n1", i, fmt.Sprint("h", i)); got.Outcome != storage.Created {
			t.Fatalf("number %d: %+v", i, got)
		}
	}
	if got := record("n1", storage.MaxAuditHashes+4, fmt.Sprint("h", storage.MaxAuditHashes+4)); got.Outcome != storage.Unchanged {
		t.Errorf("the same again: %+v", got)
	}
	record("n1", 2, "anew")
	var hashes []storage.AuditHash
	w.view(func(r storage.Reader) (err error) {
		hashes, err = storage.ListAuditHashes(r)
		return err
	})
	if len(hashes) != storage.MaxAuditHashes+1 {
		t.Fatalf("%d hashes", len(hashes))
	}
	first, last, other := hashes[0], hashes[storage.MaxAuditHashes-1], hashes[storage.MaxAuditHashes]
	if first.Sequence != 6 || last.Hash != "anew" || last.Node != "n1" || other.Node != "n2" {
		t.Errorf("kept are %+v to %+v, and %+v", first, last, other)
	}
}
