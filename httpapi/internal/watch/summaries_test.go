package watch

import (
	"bytes"
	"testing"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// TestSummariesAreEncodedOnce: all streams that show summaries write the same memory, and
// others the whole document.
func TestSummariesAreEncodedOnce(t *testing.T) {
	t.Parallel()
	history := storage.NewHistory(10, 1<<20, 0)
	watcher, err := history.Watch(storage.WatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	history.Append(7, []storage.Event{
		{Index: 7, Type: storage.EventPut, Kind: storage.KindDeployment, Key: "cart", Document: []byte(storedCart)},
		{Index: 7, Type: storage.EventPut, Kind: storage.KindPackage, Key: "shop", Document: []byte(`{}`)},
	})
	batches, _, _, err := watcher.Look(nil)
	if err != nil {
		t.Fatal(err)
	}
	node := &web.Node{}
	first, second := &watchStream{node: node, view: watchView{summaries: true}}, &watchStream{node: node, view: watchView{summaries: true}}
	whole := &watchStream{node: node}
	for _, w := range []*watchStream{whole, first, second} {
		for i := range 2 {
			if err := w.add(batches[0], i, true); err != nil {
				t.Fatal(err)
			}
		}
	}
	if a, b := first.out.pieces[0], second.out.pieces[0]; &a[0] != &b[0] || !bytes.Contains(a, []byte(`"state":"moving"`)) {
		t.Errorf("the second stream made a summary of its own: %s, %s", a, b)
	}
	if a, b := first.out.pieces[1], whole.out.pieces[1]; &a[0] != &b[0] {
		t.Errorf("what has no short form is encoded again: %s", b)
	}
	if got := whole.out.pieces[0]; bytes.Contains(got, []byte(`"state"`)) || !bytes.Contains(got, []byte(`"generation":1`)) {
		t.Errorf("a stream of documents sends %s", got)
	}
}

const storedCart = `{"resource_version":7,"generation":1,` + "\n" + `"key":"cart","package_name":"shop","class_key":"Cart"}`
