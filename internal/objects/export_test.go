package objects_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Fault: each of two holders lacks objects of the other, and they disagree about one.
// Expected: the export has each id once, from the first holder that has it.
func TestAnExportJoinsItsHolders(t *testing.T) {
	t.Parallel()
	want := numbered(1200)
	first, second := newDataGrid(t, want[0], want[7], want[1100]), newDataGrid(t, objectOf(want[7].ID, "n", "old"))
	second.imports(slices.Concat(want[1:7], want[8:1100], want[1101:]), false)
	twice := altered{Shard: first, list: func(page []model.ObjectSummary) []model.ObjectSummary {
		return slices.Insert(page, 1, page[1])
	}}
	got, err := exportOf(t.Context(), twice, second)
	first.must(err)
	wantSameObjects(t, got, want)
}

// Fault: the first holder has not received the last write of one object, and only a part of another.
// Expected: the export has both from the second holder.
func TestAnExportTakesTheNewestCopy(t *testing.T) {
	t.Parallel()
	want := []model.Object{objectOf("changed", "n", "2"), objectOf("part", "a", "1", "b", "2")}
	first := newDataGrid(t, objectOf("changed", "n", "1"), objectOf("part", "a", "1"))
	second := newDataGrid(t, objectOf("changed", "n", "1"), want[0], want[1])
	got, err := exportOf(t.Context(), first, second)
	first.must(err)
	wantSameObjects(t, got, want)
}

// Fault: an object is deleted between the listing and its read.
// Expected: the export is whole without it, although another id begins with its id.
func TestAnExportLeavesOutWhatWasDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t, objectOf("a"), objectOf("ab"))
	var once sync.Once
	got, err := exportOf(t.Context(), altered{Shard: g, list: func(page []model.ObjectSummary) []model.ObjectSummary {
		once.Do(func() {
			if err := g.cluster.Gateway().Delete(cart, "a"); err != nil {
				t.Error(err)
			}
		})
		return page
	}})
	g.must(err)
	wantSameObjects(t, got, []model.Object{objectOf("ab")})
}

// Fault: calls have written ids that no read finds, one object is too large, and one is listed but
// not returned.
// Expected: the export has all others, and its error counts these and names the first.
func TestAnExportNamesWhatItCannotRead(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t, objectOf("huge", "a", "12"), objectOf("lost"), objectOf("twin", "a", "1"), objectOf("z"))
	for _, id := range []string{"Twin", "x y", "x/y", "ü"} {
		if got, err := g.kube.Invoke(t.Context(), g.running, cart, model.Call{Method: "add", Object: id}); err != nil || got.Status != model.CallOkay {
			t.Fatalf("got %s, %v", got.Payload, err)
		}
	}
	got, err := exportOf(t.Context(), altered{Shard: g, get: func(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
		switch id {
		case "huge":
			maxBytes = 1
		case "lost":
			id = "none"
		}
		return g.Get(ctx, id, maxBytes)
	}})
	wantSameObjects(t, got, []model.Object{objectOf("twin", "a", "1"), objectOf("z")})
	for _, want := range []string{
		"lacks 6 objects", `"Twin" in partition 0 of shop.Cart (the data grid reads only ids`, `"huge" in partition 0 of shop.Cart (the object has more than`,
		`"lost" in partition 0 of shop.Cart (the data grid lists it, but`, "and 1 more",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
}

// Fault: the port-forward ends during the reads or during a later page, a listing is out of order, no
// data grid holds the partition, or the reader of the export has left.
// Expected: the export fails.
func TestAnExportFailsIfItCannotGoOn(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t)
	g.imports(numbered(1001), false)
	for _, fault := range []sim.ObjectFault{{Method: "Get", AfterCalls: 50, Disconnect: true}, {Method: "ListObjects", AfterCalls: 1, Disconnect: true}} {
		g.cluster.SetFaults(sim.Faults{Objects: fault})
		if got, err := exportOf(t.Context(), g); model.CodeOf(err) != model.CodeClusterUnavailable {
			t.Errorf("%+v: got %d objects, %v, want a lost connection", fault, len(got), err)
		}
		g.cluster.SetFaults(sim.Faults{})
		g.open()
	}
	reversed := altered{Shard: g, list: func(page []model.ObjectSummary) []model.ObjectSummary { slices.Reverse(page); return page }}
	if _, err := exportOf(t.Context(), reversed); err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Errorf("got %v, want a listing that is out of order", err)
	}
	if _, err := exportOf(t.Context()); err == nil {
		t.Error("an export without a holder succeeded")
	}
	left := errors.New("the reader has left")
	if err := objects.NewExporter(func(model.Object) error { return left }).ExportPartition(t.Context(), cart, 0, []objects.Shard{g}); !errors.Is(err, left) {
		t.Errorf("got %v, want %v", err, left)
	}
}

func TestAnExportKeepsManyReadsInFlightButNoMore(t *testing.T) {
	t.Parallel()
	const inFlight = 16
	g := newDataGrid(t, numbered(100)...)
	var started atomic.Int64
	full := make(chan struct{})
	shard := altered{Shard: g, get: func(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
		if started.Add(1) == inFlight {
			close(full)
		}
		<-full
		return g.Get(ctx, id, maxBytes)
	}}
	emitted := int64(0)
	g.must(objects.NewExporter(func(model.Object) error {
		if held := started.Load() - emitted; held > inFlight {
			t.Errorf("%d objects are in memory, want at most %d", held, inFlight)
		}
		emitted++
		return nil
	}).ExportPartition(t.Context(), cart, 0, []objects.Shard{shard}))
}
