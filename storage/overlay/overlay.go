// Package overlay tries commands on top of a view. It is apart from storage, so that the Go client needs no B-tree.
package overlay

import (
	"bytes"

	"github.com/tidwall/btree"

	"github.com/oprc/oprc-pm/storage"
)

// Overlay is a transaction that keeps its writes in memory, on top of a view. Commands run on it as
// usual, but leave no trace unless Write is called.
type Overlay struct {
	base storage.Reader
	// written holds the new values; nil stands for a deleted key.
	written map[string][]byte
	// order holds the keys of written. A dry run scans for each deployment, so a scan must not walk all keys.
	order btree.Set[string]
}

// New returns an overlay of base without writes.
func New(base storage.Reader) *Overlay {
	return &Overlay{base: base, written: map[string][]byte{}}
}

// Put implements Tx.
func (o *Overlay) Put(key, value []byte) error {
	name := string(key)
	if _, known := o.written[name]; !known {
		o.order.Insert(name)
	}
	o.written[name] = value
	return nil
}

// Delete implements Tx.
func (o *Overlay) Delete(key []byte) error { return o.Put(key, nil) }

// Get implements Reader.
func (o *Overlay) Get(key []byte) ([]byte, error) {
	if value, ok := o.written[string(key)]; ok {
		return value, nil
	}
	return o.base.Get(key)
}

// Scan merges the pairs of the view with those written since, in key order.
func (o *Overlay) Scan(start, end []byte, fn func(key, value []byte) (bool, error)) error {
	ours := o.keys(start, end)
	ended := false
	// visit calls fn with our own pairs before limit; nil is all.
	visit := func(limit []byte) error {
		for len(ours) > 0 && !ended && (limit == nil || ours[0] < string(limit)) {
			key := ours[0]
			ours = ours[1:]
			value := o.written[key]
			if value == nil {
				continue
			}
			more, err := fn([]byte(key), value)
			if err != nil {
				return err
			}
			ended = !more
		}
		return nil
	}
	err := o.base.Scan(start, end, func(key, value []byte) (bool, error) {
		if err := visit(key); err != nil || ended {
			return false, err
		}
		if len(ours) > 0 && ours[0] == string(key) {
			// The overlay's pair hides the view's.
			err := visit(append(bytes.Clone(key), 0))
			return !ended, err
		}
		more, err := fn(key, value)
		ended = !more
		return more, err
	})
	if err != nil || ended {
		return err
	}
	return visit(nil)
}

// keys returns the keys that were written between start and end, in order.
func (o *Overlay) keys(start, end []byte) (keys []string) {
	o.order.Ascend(string(start), func(key string) bool {
		if end != nil && key >= string(end) {
			return false
		}
		keys = append(keys, key)
		return true
	})
	return keys
}

// Write applies the writes to tx, in key order.
func (o *Overlay) Write(tx storage.Tx) error {
	for _, key := range o.keys(nil, nil) {
		var err error
		if value := o.written[key]; value == nil {
			err = tx.Delete([]byte(key))
		} else {
			err = tx.Put([]byte(key), value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
