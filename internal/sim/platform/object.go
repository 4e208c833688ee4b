package platform

import (
	"net/http"
	"slices"
	"strings"
)

// These constants limit the objects that the simulated data grids of all clusters hold together. The limits are high
// enough for a benchmark that simulates 30 shops with a year of sales. entryCost is the bytes that an entry takes
// beyond its key and its value.
const (
	maxObjects = 4_000_000
	maxBytes   = 2 << 30
	entryCost  = 48
)

// maxID is the maximum length of an object id. It also limits an entry's key in GetValue and BatchSetValues.
const maxID = 160

// address is where an object lives in a collection. The same id in another partition is another
// object.
type address struct {
	partition uint32
	id        string
}

// Entry is a named value of an object. Type is a value of the platform's protobuf enum ValType.
type Entry struct {
	Key  string
	Data []byte
	Type uint32 `json:",omitempty"`
}

// Contents is what an object holds. Stored objects and callers share its slices, so nobody may modify them.
type Contents struct {
	// Entries of a stored object are sorted by key.
	Entries []Entry `json:",omitempty"`
	// Triggers is the platform's protobuf message ObjectEvent, encoded. It may be empty, and is nil if the object has
	// none. The simulator never fires triggers.
	Triggers []byte `json:",omitzero"`
}

// object is the state of an object in one data grid at one time.
type object struct {
	Contents
	// writes is the object's version. last is the platform-wide sequence number of the write that led to this state.
	writes int
	last   uint64
	// deleted hides the object permanently. Later writes to the object succeed, but do not clear this flag.
	deleted bool
	// fromDisk means that this state was read from a volume at startup, and has not been replicated since.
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

// with returns the object's state after the given entries are written. The object keeps its other entries. If a key
// comes twice, the last one counts. A write without entries leaves the version as it is.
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

// normalID validates and lower-cases an object id, as the data grid does for every call except a method call.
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

// normalKey validates and lower-cases an entry's key, as the data grid does in GetValue and BatchSetValues.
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

// write stores a new state of an object in a data grid. With the shard type raft, all replicas get it at once.
// Otherwise they get it with the next periodic replication, if any.
func (p *Platform) write(s *gridCollection, at address, state object) error {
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

func (p *Platform) store(s *gridCollection, at address, state object) {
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
func (p *Platform) forget(s *gridCollection, at address) {
	p.objects--
	p.bytes -= s.objects[at].size()
	delete(s.objects, at)
}
