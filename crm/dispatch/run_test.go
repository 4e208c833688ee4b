package dispatch

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// TestOwnChangesAreNoNews: a run reconciles changes made by others, even if they share an index
// with its own command.
func TestOwnChangesAreNoNews(t *testing.T) {
	t.Parallel()
	r := (&Dispatcher{cfg: DefaultConfig()}).newRun(1)
	r.deployments["cart"] = &deploymentCache{written: 5, generation: 2}
	document := func(generation uint64) []byte {
		return storage.BuildDocument(storage.Stamp{ResourceVersion: 5, Generation: generation}, nil, []byte(`"key":"cart"}`))
	}
	for i, c := range []struct {
		event       storage.Event
		known, ours bool
	}{
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: document(2)}, true, true},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 4, Document: document(2)}, true, true},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: document(3)}, false, false},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 6, Document: document(2)}, true, false},
		{storage.Event{Type: storage.EventPut, Key: "other", Index: 5, Document: document(2)}, false, false},
		{storage.Event{Type: storage.EventDelete, Key: "cart", Index: 5}, false, false},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: []byte("?")}, false, false},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			if known, ours := r.recognize(c.event); known != c.known || ours != c.ours {
				t.Errorf("%+v: got %v and %v, want %v and %v", c.event, known, ours, c.known, c.ours)
			}
		})
	}
}
