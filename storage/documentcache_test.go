package storage

import (
	"bytes"
	"strconv"
	"testing"
)

func TestDocumentCacheFollowsTheBytes(t *testing.T) {
	t.Parallel()
	decodes := 0
	cache := DocumentCache[[]byte]{Decode: func(document []byte) ([]byte, error) { decodes++; return document, nil }}
	// The store reuses a document's memory after a view, and a dry run may reuse its version.
	document := make([]byte, smallDocument+1)
	for _, step := range []struct {
		last    byte
		decodes int
	}{{'a', 1}, {'a', 1}, {'b', 2}, {'b', 2}, {'a', 3}} {
		document[smallDocument] = step.last
		got, err := cache.Of("shop", document)
		if err != nil || !bytes.Equal(got, document) || decodes != step.decodes {
			t.Fatalf("got ending %q after %d decodes, error %v; want %q after %d", got[smallDocument], decodes, err, step.last, step.decodes)
		}
	}
}

func TestDocumentCacheIsBounded(t *testing.T) {
	t.Parallel()
	cache := DocumentCache[int]{Decode: func(document []byte) (int, error) { return len(document), nil }}
	for i := range 40 {
		if _, err := cache.Of(strconv.Itoa(i/2), make([]byte, 1<<20+i)); err != nil {
			t.Fatal(err)
		}
		held := 0
		for _, entry := range cache.entries {
			held += len(entry.document)
		}
		if held != cache.size || held > documentCacheBytes {
			t.Fatalf("the cache holds %d bytes and counts %d, want the same, and at most %d", held, cache.size, documentCacheBytes)
		}
	}
}
