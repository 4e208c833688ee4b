package bolt

import (
	"unsafe"

	"github.com/tidwall/btree"
)

// layer is a set of changes on top of the file: the newest value of each written key, or nil for a
// deleted key. Copies are copy-on-write. Once a layer is no longer written, many goroutines may
// read it without a lock.
type layer struct {
	pairs *btree.Map[string, []byte]
	// held approximates the memory of the pairs. written also counts overwritten pairs, and so
	// measures what a killed process must reapply.
	held, written int64
	tally         *tally
}

// layerDegree gives nodes of up to 15 pairs. Each transaction copies the nodes that it changes,
// because readers keep the old ones.
const layerDegree = 8

// pairOverhead approximates the memory of a pair besides its key and value.
const pairOverhead = 64

func newLayer() *layer {
	l := &layer{pairs: btree.NewMap[string, []byte](layerDegree), tally: &tally{}}
	l.tally.last.Store(&counted{layer: l})
	return l
}

// copy returns a version to write to.
func (l *layer) copy() *layer {
	version := *l
	version.pairs = l.pairs.Copy()
	return &version
}

func (l *layer) empty() bool { return l == nil || l.pairs.Len() == 0 }

func (l *layer) len() int { return l.pairs.Len() }

// get looks key up in the layer. A nil value with known set is a deletion.
func (l *layer) get(key []byte) (value []byte, known bool) {
	if l == nil {
		return nil, false
	}
	return l.pairs.Get(lookup(key))
}

// touches reports whether the layer changes a key from start up to end. A nil end has no limit.
func (l *layer) touches(start, end []byte) (found bool) {
	l.pairs.Ascend(lookup(start), func(key string, _ []byte) bool {
		found = end == nil || key < lookup(end)
		return false
	})
	return found
}

func (l *layer) set(key, value []byte) {
	size := int64(len(key)+len(value)) + pairOverhead
	l.written += size
	if before, replaced := l.pairs.Set(string(key), value); replaced {
		size = int64(len(value) - len(before))
	}
	l.held += size
}

// lookup returns key as a string, which is valid while the caller does not modify key.
func lookup(key []byte) string { return unsafe.String(unsafe.SliceData(key), len(key)) }

// bytesOf is the key of a pair as a slice that must not be modified.
func bytesOf(key string) []byte { return unsafe.Slice(unsafe.StringData(key), len(key)) }

// layerCursor walks over a layer in key order.
type layerCursor struct {
	iter  btree.MapIter[string, []byte]
	valid bool
}

func (l *layer) cursor() *layerCursor { return &layerCursor{iter: l.pairs.Iter()} }

// seek moves to the first key at or after key.
func (c *layerCursor) seek(key []byte) {
	c.valid = c.iter.Seek(lookup(key))
}

func (c *layerCursor) next() { c.valid = c.iter.Next() }

func (c *layerCursor) key() []byte { return bytesOf(c.iter.Key()) }

func (c *layerCursor) value() []byte { return c.iter.Value() }
