package objects_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// imports imports a batch, of which no object may fail.
func (g *dataGrid) imports(batch []model.Object, overwrite bool) model.ImportResult {
	g.t.Helper()
	result, err := objects.Import(g.t.Context(), g, batch, overwrite)
	if err != nil || len(result.Failed) > 0 {
		g.t.Fatalf("got %+v, %v", result, err)
	}
	return result
}

// wantImport checks the counts, and the beginning of each failure as "ID REASON: MESSAGE".
func wantImport(t *testing.T, shard objects.Shard, batch []model.Object, overwrite bool, written, unchanged int, failed ...string) {
	t.Helper()
	got, err := objects.Import(t.Context(), shard, batch, overwrite)
	if err != nil || got.Written != written || got.Unchanged != unchanged || len(got.Failed) != len(failed) {
		t.Fatalf("got %+v, %v, want %d written, %d unchanged and the failures %q", got, err, written, unchanged, failed)
	}
	for i, f := range got.Failed {
		if text := fmt.Sprintf("%s %s: %s", f.ID, f.Reason, f.Message); !strings.HasPrefix(text, failed[i]) || f.Collection != cart {
			t.Errorf("got %q in %q, want %q", text, f.Collection, failed[i])
		}
	}
}

func TestImportAndExportKeepEverything(t *testing.T) {
	t.Parallel()
	target := func(method string) []model.TriggerTarget {
		return []model.TriggerTarget{
			{Collection: "other", Partition: 3, Method: method, Object: new("o"), Options: map[string]string{"k": "v", "": ""}},
			{Method: method, Object: new("")}, {},
		}
	}
	odd := objectOf("odd", "CamelKey", "1", "camelkey", "2", "", "no key", "no value", "", "binary", "\x00\xff")
	odd.Entries["map"] = model.ObjectValue{Data: []byte{1}, CRDTMap: true}
	odd.Triggers = &model.ObjectTriggers{
		Functions: map[string]model.FunctionTrigger{"add": {OnComplete: target("a"), OnError: target("b")}, "none": {}},
		Data:      map[string]model.DataTrigger{"CamelKey": {OnCreate: target("c"), OnUpdate: target("d"), OnDelete: target("e")}},
	}
	large := objectOf(strings.Repeat("l", 160), "a", strings.Repeat("a", objects.MaxEntryBytes-1), "b", strings.Repeat("b", 3<<20), "c", strings.Repeat("c", 3<<20))
	batch := []model.Object{objectOf("empty"), large, odd, withTrigger(objectOf("trigger"), "add")}
	g := newDataGrid(t)
	wantImport(t, g, batch, false, 4, 0)
	g.wantObjects(batch...)
	g.cluster.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Set", Disconnect: true}})
	batch[0].Triggers = &model.ObjectTriggers{}
	wantImport(t, g, batch, true, 0, 4)
}

func TestAnImportReplacesContentsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	typed := objectOf("type")
	typed.Entries["a"] = model.ObjectValue{Data: []byte("1"), CRDTMap: true}
	stored := []model.Object{
		objectOf("camel", "CamelKey", "1", "camelkey", "2"), withTrigger(objectOf("cleared", "a", "1"), "old"), objectOf("extra", "a", "1", "b", "2"),
		objectOf("grown", "a", strings.Repeat("x", 2<<20)), withTrigger(objectOf("trigger"), "old"), typed, objectOf("value", "a", "2"),
	}
	batch := []model.Object{
		objectOf("camel", "camelkey", "2"), objectOf("cleared", "a", "1"), objectOf("extra", "a", "1"),
		objectOf("grown"), withTrigger(objectOf("trigger"), "new"), objectOf("type", "a", "1"), objectOf("value", "a", "1", "b", "2"),
	}
	g := newDataGrid(t, stored...)
	const has = " differs: the deployment has this object with "
	wantImport(t, g, batch, false, 0, 0, "camel"+has+`the extra entry "CamelKey"`, "cleared"+has+"other triggers", "extra"+has+`the extra entry "b"`,
		"grown"+has, "trigger"+has+"other triggers", "type"+has+`another value of "a"`, "value"+has+`another value of "a"`)
	g.wantObjects(stored...)
	wantImport(t, g, batch, true, 6, 0, `camel differs: the deployment's object keeps the extra entry "CamelKey"`)
	batch[0] = stored[0]
	g.wantObjects(batch...)
}

// Fault: the port-forward ends after each call of an import in turn.
// Expected: the import fails, the triggers come after all entries, and a repetition ends whole
// without overwrite.
func TestAnInterruptedImportCanBeRepeated(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("x", 2<<20)
	for calls := 1; calls <= 2; calls++ {
		g, batch := newDataGrid(t), []model.Object{withTrigger(objectOf("o", "a", value, "b", value), "add")}
		g.cluster.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Set", AfterCalls: calls, Disconnect: true}})
		if got, err := objects.Import(t.Context(), g, batch, false); model.CodeOf(err) != model.CodeClusterUnavailable {
			t.Fatalf("got %+v, %v, want a lost connection", got, err)
		}
		g.cluster.SetFaults(sim.Faults{})
		g.open()
		if part, _, err := g.Get(t.Context(), "o", model.MaxObjectBytes); err != nil || len(part.Entries) != calls || part.Triggers != nil {
			t.Errorf("got %d entries and the triggers %v, %v, want %d and none", len(part.Entries), part.Triggers, err, calls)
		}
		wantImport(t, g, batch, false, 1, 0)
		g.wantObjects(batch...)
	}
}

// Fault: a batch has a deleted id, an entry that no request can hold, an invalid id, an id twice, and
// an object that something else changes at once.
// Expected: the result names each, and the other objects are stored.
func TestAnImportGoesOnAfterAnObjectThatFails(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t, objectOf("deleted"))
	g.must(g.cluster.Gateway().Delete(cart, "deleted"))
	contested := altered{Shard: g, set: func(ctx context.Context, o model.Object) error {
		if o.ID == "busy" {
			o = objectOf("busy", "a", "other")
		}
		return g.Set(ctx, o)
	}}
	wantImport(t, contested, []model.Object{
		objectOf("deleted", "a", "1"), objectOf("huge", "a", "1", "b", strings.Repeat("x", objects.MaxEntryBytes)), objectOf("no id"),
		objectOf("good", "a", "1"), objectOf("good", "b", "2"), objectOf("busy", "a", "1"),
	}, false, 1, 0, "deleted hidden", `huge too_large: the entry "b"`, "no id refused: the data grid refused the call: invalid identity",
		"good refused: the request has this id twice", "busy differs: the object was written")
	g.wantObjects(objectOf("busy", "a", "other"), objectOf("good", "a", "1"))
}

// Fault: the data grid is a Raft follower, whose reads show a write only a moment later.
// Expected: the object does not count as hidden.
func TestAnImportWaitsForAFollower(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t)
	var reads atomic.Int64
	wantImport(t, altered{Shard: g, get: func(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
		if reads.Add(1) <= 2 {
			id = "none"
		}
		return g.Get(ctx, id, maxBytes)
	}}, numbered(1), false, 1, 0)
}

func TestAnImportEndsWithItsContext(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := objects.Import(ctx, g, numbered(3), false); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}
