package bolt

import (
	"bytes"

	"go.etcd.io/bbolt"
)

// merge walks over the file and its layers in key order. For each key the newest value wins, and
// deleted keys are skipped.
type merge struct {
	layers []*layerCursor // newest first
	cursor *bbolt.Cursor
	// key and value are those of the file's cursor; a nil key is its end.
	key, value []byte
	// end is the key before which the walk ends, or nil. Without it, each short scan would pass all deleted keys that
	// follow its range.
	end []byte
}

func newMerge(layers []*layer, bucket *bbolt.Bucket) *merge {
	m := &merge{cursor: bucket.Cursor(), layers: make([]*layerCursor, len(layers))}
	for i, l := range layers {
		m.layers[i] = l.cursor()
	}
	return m
}

// seek moves to the first pair at or after key, and before end. It returns a nil key if there is none.
func (m *merge) seek(key, end []byte) (k, v []byte) {
	m.end = end
	m.key, m.value = m.cursor.Seek(key)
	for _, c := range m.layers {
		c.seek(key)
	}
	return m.settle()
}

// next moves to the pair after the one that was returned last.
func (m *merge) next() (k, v []byte) {
	m.pass(m.smallest())
	return m.settle()
}

// settle returns the current pair, or the next one that was not deleted.
func (m *merge) settle() (k, v []byte) {
	for {
		key := m.smallest()
		if key == nil || m.end != nil && bytes.Compare(key, m.end) >= 0 {
			return nil, nil
		}
		if value := m.newest(key); value != nil {
			return key, value
		}
		m.pass(key)
	}
}

// smallest is the key that comes next, nil at the end.
func (m *merge) smallest() []byte {
	smallest := m.key
	for _, c := range m.layers {
		if !c.valid {
			continue
		}
		if key := c.key(); smallest == nil || bytes.Compare(key, smallest) < 0 {
			smallest = key
		}
	}
	return smallest
}

// newest returns the newest value of key, or nil if it was deleted. At least one cursor must be at
// key.
func (m *merge) newest(key []byte) []byte {
	for _, c := range m.layers {
		if c.valid && bytes.Equal(c.key(), key) {
			return c.value()
		}
	}
	return m.value
}

// pass advances all cursors that are at key.
func (m *merge) pass(key []byte) {
	if bytes.Equal(m.key, key) {
		m.key, m.value = m.cursor.Next()
	}
	for _, c := range m.layers {
		if c.valid && bytes.Equal(c.key(), key) {
			c.next()
		}
	}
}
