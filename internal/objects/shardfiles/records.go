// Package shardfiles reads the objects of a data grid from its files. Package fjall reads the key-value records of
// those files, and this package decodes the objects in them. A key consists of an object id, a zero byte, and one of
// the suffixes on the left. The right side describes the value:
//
//	0x00                  metadata: version (8 bytes), deleted (1), number of attributes (2), attributes
//	0x01                  triggers, encoded as in the data grid's gRPC calls
//	0x11, length, name    an entry: length, data, type
//
// Anything else is an error, because it may be an object in a newer form. A restore also writes such records
// (spool.go).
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
	// The last byte of an entry's record gives the type of its value: plain bytes, or a CRDT map.
	byteType, crdtMapType = "\x00", "\x01"
)

// scan assembles objects from their records, and visits them in order, from the id first on. It wraps errors from the
// files in guarded.ErrUnreadable, and returns errors from visit unchanged.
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
			o.IsContentUncertain, o.IsExistenceUncertain = true, true
		}
		if o.add(key, r) {
			return nil
		}
		continues, isEntry := continuesID(key)
		if !continues {
			return fmt.Errorf("%w: a record of kind %#.1x", fjall.ErrUnknownFormat, key)
		}
		o.HasZeroByteExtension = o.HasZeroByteExtension || isEntry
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

// continuesID takes the part of a key after its first zero byte, and reports whether that zero byte is part of the
// object's id instead of ending it. If so, isOfEntry reports whether the key is that of an entry. A WebAssembly module
// can write ids that contain a zero byte, but the keys of such objects are ambiguous.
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
	// settled is the sequence number of the metadata record plus one, or 0 if there is none. An entry with this or a
	// higher number was written after the metadata.
	settled uint64
	size    int
}

func newObject(id string) *object {
	return &object{Stored: guarded.Stored{Object: model.Object{ID: id, Entries: map[string]model.ObjectValue{}}}}
}

// add adds a record to the object, and reports whether the record has a known format.
func (o *object) add(key []byte, r fjall.Record) bool {
	o.Sequence = max(o.Sequence, r.Sequence+1)
	if name, isEntry := bytes.CutPrefix(key, []byte(entryKind)); isEntry {
		// The platform writes an object entry by entry, and its metadata last. So an entry that is newer than the
		// metadata may belong to an unfinished write.
		o.IsContentUncertain = o.IsContentUncertain || r.Sequence >= o.settled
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

// cutCounted splits a byte string with a uvarint length prefix off the start of b.
func cutCounted(b []byte) (counted, rest []byte, ok bool) {
	length, size := binary.Uvarint(b)
	if size <= 0 || length > uint64(len(b)-size) {
		return nil, nil, false
	}
	return b[size:][:length], b[size:][length:], true
}
