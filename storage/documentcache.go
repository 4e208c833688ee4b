package storage

import (
	"bytes"
	"sync"
)

const (
	// smallDocument is the size up to which decoding a document is cheaper than keeping the result.
	smallDocument = 4 << 10
	// documentCacheBytes bounds the total size of the documents in a DocumentCache.
	documentCacheBytes = 8 << 20
)

// DocumentCache keeps what Decode made of large documents, one version for each name. It compares
// the bytes, because a dry run or a restore can give two documents the same resource version. So Of
// always returns what Decode would, and the state machine may use it. It is safe for concurrent use.
type DocumentCache[T any] struct {
	// Decode must depend only on the document. Its result may alias the document.
	Decode func(document []byte) (T, error)

	// mu guards entries, and size, the total length of their documents.
	mu      sync.Mutex
	entries map[string]cachedDocument[T]
	size    int
}

type cachedDocument[T any] struct {
	document []byte
	decoded  func() (T, error)
}

// Of returns Decode(document). Callers share the result, and must not modify it.
func (c *DocumentCache[T]) Of(name string, document []byte) (T, error) {
	if len(document) <= smallDocument {
		return c.Decode(document)
	}
	c.mu.Lock()
	entry := c.entries[name]
	c.mu.Unlock()
	if !bytes.Equal(entry.document, document) {
		own := bytes.Clone(document)
		entry = cachedDocument[T]{own, sync.OnceValues(func() (T, error) { return c.Decode(own) })}
		c.keep(name, entry)
	}
	return entry.decoded()
}

// keep stores an entry. A full cache starts again empty: the documents in use soon come back.
func (c *DocumentCache[T]) keep(name string, entry cachedDocument[T]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.size += len(entry.document) - len(c.entries[name].document)
	if c.entries == nil || c.size > documentCacheBytes {
		c.entries, c.size = map[string]cachedDocument[T]{}, len(entry.document)
	}
	c.entries[name] = entry
}
