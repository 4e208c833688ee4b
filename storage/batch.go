package storage

import "sync/atomic"

// Batch holds all changes of one index. It belongs to the history, is shared by all watchers, and
// must not be modified.
type Batch struct {
	Index  uint64
	Events []Event

	bytes int
	// memos has two elements per event while memos are kept, and is nil otherwise. The first half
	// is for the full events, the second for their short form. A watcher that has already loaded
	// the slice may keep using it; it is freed after the last use.
	memos atomic.Pointer[[]Memo]
}

func newBatch(index uint64, events []Event, bytes int) *Batch {
	return &Batch{Index: index, Events: events, bytes: bytes}
}

// Memo returns the cache slot for event i that all watchers share. It returns nil if the event is
// too old or too large to be cached.
func (b *Batch) Memo(i int) *Memo { return b.memo(i) }

// ShortMemo is Memo for the short form of the event.
func (b *Batch) ShortMemo(i int) *Memo { return b.memo(len(b.Events) + i) }

func (b *Batch) memo(i int) *Memo {
	memos := b.memos.Load()
	if memos == nil {
		return nil
	}
	return &(*memos)[i]
}

func (b *Batch) keepMemos() {
	memos := make([]Memo, 2*len(b.Events))
	b.memos.Store(&memos)
}

func (b *Batch) dropMemos() { b.memos.Store(nil) }

// Memo caches bytes that the first user computes and that are never modified afterward, for example
// an event in its wire form. All users must store the same kind of content in it.
type Memo struct {
	bytes atomic.Pointer[[]byte]
}

// Load returns the bytes, or nil if none are stored yet.
func (m *Memo) Load() []byte {
	if b := m.bytes.Load(); b != nil {
		return *b
	}
	return nil
}

// Keep stores b unless another goroutine was faster, and returns the stored bytes.
func (m *Memo) Keep(b []byte) []byte {
	if m.bytes.CompareAndSwap(nil, &b) {
		return b
	}
	return *m.bytes.Load()
}
