package etcd

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// head is the value of the head key. Every entry replaces it, on the condition that it has not
// changed. This is what orders the entries.
type head struct {
	// Format is the format of the state. A format newer than storage.EtcdFormat is refused.
	Format int `json:"format"`
	// Index is the index of this entry, and Prev that of the previous one. They start at 1, and a
	// restore may skip numbers.
	Index uint64 `json:"index"`
	Prev  uint64 `json:"prev"`
	// Term is the term of the newest leader run.
	Term uint64 `json:"term"`
	// Digest of all keys of the state, as fsm computes it.
	Digest string `json:"digest"`
	// Own is the digest of the keys that only we write (see shared), and Documents is the number of
	// the remaining keys. Older releases omit both.
	Own       string `json:"own,omitempty"`
	Documents int    `json:"documents,omitempty"`
	// Node is the node that committed the entry.
	Node string `json:"node"`
	// Reviewed is the etcd revision up to which a leader has adopted the writes of legacy package
	// managers. Any older ones that remain cannot be adopted.
	Reviewed int64 `json:"reviewed,omitempty"`
	// Removed is the revision of the first outside removal that was still undecided when the entry
	// was built; see removal.go.
	Removed int64 `json:"removed,omitempty"`
	// Gone lists the keys that the entry deletes but that another writer had already deleted. etcd
	// sends no event for deleting a key that does not exist. A release that does not know this
	// field finds that the digest differs, and reloads the state.
	Gone []string `json:"gone,omitempty"`
	// Staged, if not empty, names an entry that is committed, but whose changes must still be
	// copied from its Parts under staged/ to their keys.
	Staged string `json:"staged,omitempty"`
	Parts  int    `json:"parts,omitempty"`
	// Since is the revision up to which outside writes were known when the staged entry was built.
	Since int64 `json:"since,omitempty"`
}

func (h head) encode() string {
	b, err := json.Marshal(h)
	if err != nil {
		// Numbers and strings can always be encoded as JSON.
		panic(err)
	}
	return string(b)
}

var errBadHead = errors.New("the head of the state cannot be read")

func decodeHead(value []byte) (head, error) {
	var h head
	if err := json.Unmarshal(value, &h); err != nil {
		return head{}, fmt.Errorf("%w: %w", errBadHead, err)
	}
	if h.Format > storage.EtcdFormat {
		return head{}, fmt.Errorf("%w: the state has format %d, this release reads up to %d: upgrade this node", errBadHead, h.Format, storage.EtcdFormat)
	}
	return h, nil
}

// version is the state after one entry. A published version does not change.
type version struct {
	head head
	// revision is the etcd revision that wrote head; 0 before the first entry.
	revision int64
	tree     *memory.Tree
	sums
	// unsettled are the changes of a staged entry, in order, while head says so.
	unsettled []storage.Change
}

func emptyVersion() *version {
	return &version{head: head{Format: storage.FirstFormat}, tree: memory.NewTree()}
}

// sums are updated together with the key-value pairs of a tree.
type sums struct {
	// digest covers all pairs, and own the pairs that only we write. documents counts the rest.
	digest, own storage.Digest
	documents   int
}

func (s *sums) add(key, value []byte) {
	s.digest.Add(key, value)
	if shared(key) {
		s.documents++
	} else {
		s.own.Add(key, value)
	}
}

func (s *sums) remove(key, value []byte) {
	s.digest.Remove(key, value)
	if shared(key) {
		s.documents--
	} else {
		s.own.Remove(key, value)
	}
}

// tell copies the sums into a head.
func (s *sums) tell(h *head) {
	h.Digest, h.Own, h.Documents = s.digest.String(), s.own.String(), s.documents
}
