package summaries

import (
	"bytes"
	"encoding/binary"
	"testing"
)

// TestSummaryCache: a summary is made again when the document changed, and what is kept is bounded.
func TestSummaryCache(t *testing.T) {
	t.Parallel()
	var c Cache
	summary := func(doc string) []byte {
		t.Helper()
		text, err := c.SummaryOf([]byte(doc))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	first := summary(storedCart)
	if again := summary(storedCart); &again[0] != &first[0] {
		t.Error("the summary of the same document was made twice")
	}
	changed := summary(`{"resource_version":8,"generation":1,` + "\n" + `"key":"cart","package_name":"shop","class_key":"Basket"}`)
	if !bytes.Contains(changed, []byte("Basket")) {
		t.Errorf("the summary of a changed document: %s", changed)
	}
	for i := range uint64(3 * keptSummaries) {
		var sum [32]byte
		binary.BigEndian.PutUint64(sum[:], i+1)
		c.keep(sum, first)
		if i%100 == 0 {
			summary(storedCart) // what is asked for stays
		}
	}
	if again := summary(storedCart); &again[0] != &first[0] {
		t.Error("a summary was dropped that is asked for all the time")
	}
	if kept := len(c.young) + len(c.old); kept > 2*keptSummaries {
		t.Errorf("%d summaries are kept, want %d at most", kept, 2*keptSummaries)
	}
}

const storedCart = `{"resource_version":7,"generation":1,` + "\n" + `"key":"cart","package_name":"shop","class_key":"Cart"}`
