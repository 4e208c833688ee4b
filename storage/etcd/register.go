package etcd

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/oprc/oprc-pm/storage"
)

// register tracks, from the watch, which nodes are up, which one leads, and which asked for a turn.
type register struct {
	mu sync.Mutex // guards the fields below
	// nodes, candidates and turns are by key.
	nodes, candidates, turns map[string]member
	// changed is closed and replaced when candidates or turns change.
	changed chan struct{}
}

// member is the node behind a key of the register, and the revision that created the key. Among
// candidates and among turns, the oldest is first.
type member struct {
	key      string
	revision int64
	// touched is the revision that last wrote the key.
	touched int64
	node    Node
}

func newRegister() *register {
	r := &register{changed: make(chan struct{})}
	r.clear()
	return r
}

func (r *register) clear() {
	r.nodes, r.candidates, r.turns = map[string]member{}, map[string]member{}, map[string]member{}
}

// nodeRecord is the stored form of a Node. The previous release reports no level: it writes these flags instead, and
// refuses features while a running node lacks one of them.
type nodeRecord struct {
	Node
	Format    int  `json:"format"`
	NewFields bool `json:"new_fields"`
	Modules   bool `json:"modules"`
	Rollouts  bool `json:"rollouts"`
	Guards    bool `json:"guards"`
	Limits    bool `json:"limits"`
	Mends     bool `json:"mends"`
}

// decodeNode decodes as much of a node as it can. Another release may add fields.
func decodeNode(value []byte) Node {
	var record nodeRecord
	// Unreadable fields stay empty, and the key still counts.
	_ = json.Unmarshal(value, &record)
	if record.Level == 0 && record.Mends {
		record.Level = storage.PreviousLevel
	}
	return record.Node
}

func encodeNode(n Node) string {
	n.Level = storage.CurrentLevel
	b, err := json.Marshal(nodeRecord{Node: n, Format: storage.EtcdFormat, NewFields: true, Modules: true, Rollouts: true, Guards: true, Limits: true, Mends: true})
	if err != nil {
		// Strings can always be encoded as JSON.
		panic(err)
	}
	return string(b)
}

// require returns an error that names the running nodes that are below a level.
func (r *register) require(level storage.Level) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var behind []string
	for _, m := range r.nodes {
		if m.node.Level < level {
			behind = append(behind, fmt.Sprintf("%s (release %s)", m.node.Name, m.node.Version))
		}
	}
	slices.Sort(behind)
	return storage.RequireLevel(level, behind)
}

// of returns the part of the register that a key belongs to.
func (r *register) of(key string) map[string]member {
	switch {
	case strings.HasPrefix(key, nodePrefix):
		return r.nodes
	case strings.HasPrefix(key, electionPrefix):
		return r.candidates
	}
	return r.turns
}

// note applies a change of one key.
func (r *register) note(key string, kv *mvccpb.KeyValue, deleted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set(key, kv, deleted)
	if !strings.HasPrefix(key, nodePrefix) {
		r.announce()
	}
}

func (r *register) set(key string, kv *mvccpb.KeyValue, deleted bool) {
	if deleted {
		delete(r.of(key), key)
		return
	}
	r.of(key)[key] = member{key: key, revision: kv.CreateRevision, touched: kv.ModRevision, node: decodeNode(kv.Value)}
}

func (r *register) announce() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// replace replaces the register with the loaded keys.
func (r *register) replace(kvs map[string]*mvccpb.KeyValue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clear()
	for key, kv := range kvs {
		r.set(key, kv, false)
	}
	r.announce()
}

// first returns the oldest member, or one without a revision if there is none.
func first(members map[string]member) member {
	var oldest member
	for _, m := range members {
		if oldest.revision == 0 || m.revision < oldest.revision {
			oldest = m
		}
	}
	return oldest
}

// leading returns the first candidate, and a channel that is closed on the next change.
func (r *register) leading() (member, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return first(r.candidates), r.changed
}

// stands reports whether key belongs to a candidate.
func (r *register) stands(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.candidates[key]
	return known
}

// turn returns the node that goes first, and a channel that is closed on the next change.
func (r *register) turn() (member, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return first(r.turns), r.changed
}

// rivals counts the candidates other than the leader.
func (r *register) rivals() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(0, len(r.candidates)-1)
}

// all returns the nodes that are up, sorted by name.
func (r *register) all() []Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	nodes := make([]Node, 0, len(r.nodes))
	for _, m := range slices.Collect(maps.Values(r.nodes)) {
		nodes = append(nodes, m.node)
	}
	slices.SortFunc(nodes, func(a, b Node) int {
		if c := strings.Compare(a.Name, b.Name); c != 0 {
			return c
		}
		return strings.Compare(a.ID, b.ID)
	})
	return nodes
}
