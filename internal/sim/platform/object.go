package platform

import (
	"net/http"
	"slices"
	"strings"
)

// Limits on what data grids hold, across all clusters. They have room for the benchmark of 30 shops with a year of sales.
// entryCost is what an entry takes beyond its key and its value.
const (
	maxObjects = 4_000_000
	maxBytes   = 2 << 30
	entryCost  = 48
)

// maxID is the length of the longest id, and of the longest key in a call for single keys.
const maxID = 160

// address is where an object lives in a collection. The same id in another partition is another
// object.
type address struct {
	partition uint32
	id        string
}

// Entry is a value of an object. Type is the number of the platform's ValType.
type Entry struct {
	Key  string
	Data []byte
	Type uint32 `json:",omitempty"`
}

// Contents are what an object holds. States and callers share them, so nobody may change them.
type Contents struct {
	// Entries of a stored object are sorted by key.
	Entries []Entry `json:",omitempty"`
	// Triggers is an encoded ObjectEvent, which may be empty, or nil. They never fire.
	Triggers []byte `json:",omitzero"`
}

// object is one state of an object.
type object struct {
	Contents
	// writes is its version, and last is the number of the write that led to this state.
	writes int
	last   uint64
	// deleted hides it for good. Later writes succeed and leave it set.
	deleted bool
	// fromDisk: it was read at startup and has not been exchanged since.
	fromDisk bool
}

func (c Contents) size() int {
	size := len(c.Triggers)
	for _, e := range c.Entries {
		size += entryCost + len(e.Key) + len(e.Data)
	}
	return size
}

// Entry returns the entry with exactly this key.
func (c Contents) Entry(key string) (e Entry, found bool) {
	if i, found := slices.BinarySearchFunc(c.Entries, Entry{Key: key}, byKey); found {
		return c.Entries[i], true
	}
	return Entry{}, false
}

func byKey(a, b Entry) int { return strings.Compare(a.Key, b.Key) }

// with returns the state after a write of entries, which keeps the others. If a key comes twice,
// the last one counts. A write without entries leaves the version as it is.
func (o object) with(entries ...Entry) object {
	if len(entries) == 0 {
		return o
	}
	all := slices.Concat(o.Entries, entries)
	slices.Reverse(all)
	slices.SortStableFunc(all, byKey)
	o.Entries = slices.CompactFunc(all, func(a, b Entry) bool { return a.Key == b.Key })
	o.writes++
	return o
}

// hidden returns the state after the object is deleted.
func (o object) hidden() object { return object{writes: o.writes + 1, deleted: true} }

// normalize lower-cases an id or a key. valid is false if it then has a character that the platform
// does not allow.
func normalize(raw string) (name string, valid bool) {
	lower := []byte(raw)
	for i, c := range lower {
		switch {
		case 'A' <= c && c <= 'Z':
			lower[i] += 'a' - 'A'
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9', strings.IndexByte("._:-", c) >= 0:
		default:
			return "", false
		}
	}
	return string(lower), true
}

// normalID returns an id as every call but a method's reads it.
func normalID(raw string) (string, error) {
	id, valid := normalize(raw)
	switch {
	case raw == "":
		return "", badRequest("object_id required")
	case len(raw) > maxID:
		return "", badRequest("invalid identity: exceeds maximum length %d (got %d)", maxID, len(raw))
	case !valid:
		return "", badRequest("invalid identity: invalid characters present")
	}
	return id, nil
}

// normalKey returns a key as the calls for single keys read it.
func normalKey(raw string) (string, error) {
	key, valid := normalize(raw)
	switch {
	case raw == "":
		return "", badRequest("entry key cannot be empty")
	case len(raw) > maxID:
		return "", badRequest("entry key length %d exceeds maximum %d", len(raw), maxID)
	case !valid:
		return "", badRequest("entry key contains invalid characters")
	}
	return key, nil
}

// write stores a state in a data grid. With Raft, all replicas get it at once; otherwise they get
// it with the next copy.
func (p *Platform) write(s *share, at address, state object) error {
	present, held := s.objects[at]
	if grows := state.size() - present.size(); !held && p.objects >= maxObjects || grows > 0 && p.bytes+grows > maxBytes {
		return &Refusal{http.StatusInsufficientStorage, "InsufficientStorage", "that is more than the simulated data grids hold"}
	}
	p.number++
	state.last, state.fromDisk = p.number, false
	p.store(s, at, state)
	for _, other := range p.grids[s.Name] {
		if other != s && s.ShardType == typeRaft && s.joined && other.joined && s.pairs(other, at.partition) && s.reaches(other) {
			p.store(other, at, state)
		}
	}
	return nil
}

func (p *Platform) store(s *share, at address, state object) {
	present, held := s.objects[at]
	if !held {
		p.objects++
		s.ids[at.partition] = s.ids[at.partition].add(at.id)
	}
	p.bytes += state.size() - present.size()
	s.objects[at] = state
	for _, other := range p.grids[s.Name] {
		for _, changed := range []map[address]bool{s.unsent[other], other.unsent[s]} {
			if changed != nil {
				changed[at] = true
			}
		}
	}
}

// forget drops an object of a data grid that is ending.
func (p *Platform) forget(s *share, at address) {
	p.objects--
	p.bytes -= s.objects[at].size()
	delete(s.objects, at)
}
