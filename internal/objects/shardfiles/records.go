// Package shardfiles reads the objects of a data grid from its files. Package fjall gives it the records, and this one
// knows what the platform stores in them. A key is an id, a zero byte and a kind:
//
//	0x00                  metadata: version (8 bytes), deleted (1), number of attributes (2), attributes
//	0x01                  triggers, as in a call
//	0x11, length, name    an entry: length, data, type
//
// Anything else is an error, because it may be an object in a newer form. A restore also writes such records (spool.go).
package shardfiles

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

const (
	metadataKey, triggersKey, entryKind = "\x00", "\x01", "\x11"
	metadataBytes, deletedAt            = 11, 8
	// The types of values.
	byteType, crdtMapType = "\x00", "\x01"
)

// scan joins the records of each id. It marks the errors of the files, and returns those of visit as they are.
func scan(files *fjall.Snapshot, first string, visit func(guarded.Stored) error) (stopped error) {
	var o *object
	err := files.Scan([]byte(first), func(r fjall.Record) error {
		id, key, _ := bytes.Cut(r.Key, []byte{0})
		if o != nil && o.ID != string(id) {
			if stopped, o = visit(o.Stored), nil; stopped != nil {
				return stopped
			}
		}
		if o == nil {
			o = newObject(string(id))
		}
		if r.InJournal && files.IsTorn() {
			o.InDoubt, o.IsSalvaged = true, true
		}
		if o.add(key, r) {
			return nil
		}
		continues, isEntry := continuesID(key)
		if !continues {
			return fmt.Errorf("%w: a record of kind %#.1x", fjall.ErrUnknown, key)
		}
		o.IsContinued = o.IsContinued || isEntry
		return nil
	})
	switch {
	case stopped != nil:
		return stopped
	case err != nil:
		return unreadable(err)
	case o != nil:
		return visit(o.Stored)
	}
	return nil
}

// continuesID reports whether a key belongs to an id with a zero byte in it, and whether it is that of an entry.
// A module can write such ids, but their keys are ambiguous.
func continuesID(key []byte) (continues, isOfEntry bool) {
	for _, rest, more := bytes.Cut(key, []byte{0}); more; _, rest, more = bytes.Cut(rest, []byte{0}) {
		name, isEntry := bytes.CutPrefix(rest, []byte(entryKind))
		_, behind, hasName := cutCounted(name)
		isWholeEntry := isEntry && hasName && len(behind) == 0
		if isWholeEntry || string(rest) == metadataKey || string(rest) == triggersKey {
			return true, isWholeEntry
		}
	}
	return false, false
}

func unreadable(err error) error { return fmt.Errorf("%w: %w", guarded.ErrUnreadable, err) }

// object gathers the records of one id. Its metadata comes first.
type object struct {
	guarded.Stored
	// settled is the lowest sequence number above that of the metadata.
	settled uint64
	size    int
}

func newObject(id string) *object {
	return &object{Stored: guarded.Stored{Object: model.Object{ID: id, Entries: map[string]model.ObjectValue{}}}}
}

// add reports whether it has understood a record.
func (o *object) add(key []byte, r fjall.Record) bool {
	o.Sequence = max(o.Sequence, r.Sequence+1)
	if name, isEntry := bytes.CutPrefix(key, []byte(entryKind)); isEntry {
		// The platform writes an object entry by entry, and its metadata last.
		o.InDoubt = o.InDoubt || r.Sequence >= o.settled
		return r.Deleted || o.addEntry(name, r.Value)
	}
	switch {
	case r.Deleted:
		return true
	case string(key) == metadataKey && len(r.Value) >= metadataBytes:
		o.Version, o.Exists, o.settled = binary.LittleEndian.Uint64(r.Value), r.Value[deletedAt] == 0, r.Sequence+1
		o.IsDeleted = !o.Exists
		return r.Value[deletedAt] <= 1
	case string(key) == triggersKey:
		var triggers model.ObjectTriggers
		err := gridwire.ReadTriggers(r.Value, &triggers)
		if len(triggers.Functions)+len(triggers.Data) > 0 {
			o.Triggers = &triggers
			o.size = o.Size()
		}
		return err == nil
	}
	return false
}

func (o *object) addEntry(key, value []byte) bool {
	name, rest, hasName := cutCounted(key)
	data, kind, _ := cutCounted(value)
	o.EntryCount++
	o.Exists = o.Exists || o.settled == 0 // a power cut may have come before the first metadata
	o.size += len(name) + len(data) + model.ObjectItemBytes
	if o.IsTooLarge = o.size > model.MaxObjectBytes; o.IsTooLarge {
		clear(o.Entries)
	} else {
		o.Entries[string(name)] = model.ObjectValue{Data: data, CRDTMap: string(kind) == crdtMapType}
	}
	return hasName && len(rest) == 0 && (string(kind) == byteType || string(kind) == crdtMapType)
}

// cutCounted splits off some bytes that follow their length.
func cutCounted(b []byte) (counted, rest []byte, ok bool) {
	length, size := binary.Uvarint(b)
	if size <= 0 || length > uint64(len(b)-size) {
		return nil, nil, false
	}
	return b[size:][:length], b[size:][length:], true
}
