package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
)

// view is a storage.Reader: one committed version of the file, plus the layers of unflushed
// changes.
type view struct {
	// layers are newest first; those without changes are left out.
	layers []*layer
	bucket *bbolt.Bucket
	// file is the cursor of Get, made on first use. A new one for each key would allocate its path through the tree.
	file *bbolt.Cursor
}

func (v *view) Get(key []byte) ([]byte, error) {
	if value, known := v.changed(key); known {
		return value, nil
	}
	if v.file == nil {
		v.file = v.bucket.Cursor()
	}
	if found, value := v.file.Seek(key); bytes.Equal(found, key) {
		return value, nil
	}
	return nil, nil
}

// changed returns the value of key in the layers, if any layer has it.
func (v *view) changed(key []byte) (value []byte, known bool) {
	for _, l := range v.layers {
		if value, known = l.get(key); known {
			return value, true
		}
	}
	return nil, false
}

func (v *view) Scan(start, end []byte, fn func(key, value []byte) (bool, error)) error {
	// Most scans are short and find nothing new. They need no cursors for the layers.
	if !slices.ContainsFunc(v.layers, func(l *layer) bool { return l.touches(start, end) }) {
		return scanBucket(v.bucket, start, end, fn)
	}
	m := newMerge(v.layers, v.bucket)
	for key, value := m.seek(start, end); key != nil; key, value = m.next() {
		more, err := fn(key, value)
		if err != nil || !more {
			return err
		}
	}
	return nil
}

func scanBucket(bucket *bbolt.Bucket, start, end []byte, fn func(key, value []byte) (bool, error)) error {
	cursor := bucket.Cursor()
	for key, value := cursor.Seek(start); key != nil; key, value = cursor.Next() {
		if end != nil && bytes.Compare(key, end) >= 0 {
			return nil
		}
		more, err := fn(key, value)
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// transaction is a storage.Tx: its writes go to a layer of its own.
type transaction struct {
	view
	own *layer
	// version counts the writes, so that a scan notices when its position is invalid.
	version uint64
	// idle are unused cursors, kept because the commands of a transaction make many short scans.
	idle []*merge
}

// newTransaction returns a transaction that writes to own, a private layer on top of frozen and
// bucket.
func newTransaction(own, frozen *layer, bucket *bbolt.Bucket) *transaction {
	t := &transaction{own: own, view: view{layers: []*layer{own}, bucket: bucket}}
	if !frozen.empty() {
		t.layers = append(t.layers, frozen)
	}
	return t
}

func (t *transaction) Put(key, value []byte) error {
	if err := checkPair(key, value); err != nil {
		return err
	}
	t.version++
	t.own.set(key, value)
	return nil
}

// checkPair refuses a pair that the file cannot store. It must be checked now, because the flush
// happens long after the transaction was acknowledged.
func checkPair(key, value []byte) error {
	switch {
	case len(key) == 0:
		return errors.New("put: key is empty")
	case len(key) > bbolt.MaxKeySize:
		return fmt.Errorf("put %.64q…: the key has %d bytes, the limit is %d", key, len(key), bbolt.MaxKeySize)
	case len(value) == 0:
		return fmt.Errorf("put %s: value is empty", key)
	case int64(len(value)) > bbolt.MaxValueSize:
		return fmt.Errorf("put %s: the value has %d bytes, the limit is %d", key, len(value), bbolt.MaxValueSize)
	}
	return nil
}

func (t *transaction) Delete(key []byte) error {
	t.version++
	t.own.set(key, nil)
	return nil
}

// Scan continues after its last key if fn has written meanwhile.
func (t *transaction) Scan(start, end []byte, fn func(key, value []byte) (bool, error)) error {
	m := t.takeMerge()
	defer func() { t.idle = append(t.idle, m) }()
	key, value := m.seek(start, end)
	for key != nil {
		version := t.version
		more, err := fn(key, value)
		if err != nil || !more {
			return err
		}
		if t.version == version {
			key, value = m.next()
			continue
		}
		key, value = m.seek(append(bytes.Clone(key), 0), end)
	}
	return nil
}

func (t *transaction) takeMerge() *merge {
	last := len(t.idle) - 1
	if last < 0 {
		return newMerge(t.layers, t.bucket)
	}
	m := t.idle[last]
	t.idle = t.idle[:last]
	return m
}
