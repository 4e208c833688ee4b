package datadir

import (
	"errors"
	"fmt"
	"sync"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Promise describes a new cluster, as its initiator proposes it.
type Promise struct {
	Initiator string   `json:"initiator"`
	ClusterID string   `json:"cluster_id"`
	Servers   []string `json:"servers"` // sorted server ids
	Expect    int      `json:"expect"`
	// Query asks only whether the receiver still holds this proposal of its own.
	Query bool `json:"query,omitempty"`
}

// Promises keeps the one bootstrap promise that a fresh node may have given. The promise is written
// to disk before it is sent, so that it survives a restart.
//
// A promise binds this node to one bootstrap: while it holds, no other set of servers can bootstrap
// a cluster that includes this node. It ends when that cluster forms, or when its initiator reports
// that it dropped the proposal, or has left.
type Promises struct {
	files Files
	path  string

	mu    sync.Mutex // guards given
	given *Promise
}

// OpenPromises reads the promise that this node gave.
func (d *Dir) OpenPromises() (*Promises, error) {
	path := d.File("promise.json")
	p := &Promises{path: path, files: d.Files}
	var given Promise
	found, err := ReadJSON(path, &given)
	if err != nil {
		return nil, err
	}
	if found {
		p.given = &given
	}
	return p, nil
}

// Held returns the promise that this node gave, or nil.
func (p *Promises) Held() *Promise {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.given
}

// Save gives a promise: it is on disk when this returns.
func (p *Promises) Save(r Promise) error {
	// gofail: var promiseBeforeSave struct{}
	if err := p.files.WriteJSON(p.path, r); err != nil {
		return err
	}
	p.mu.Lock()
	p.given = &r
	p.mu.Unlock()
	return nil
}

// Clear forgets the promise.
func (p *Promises) Clear() error {
	if p.Held() == nil {
		return nil
	}
	if err := p.files.removeSync(p.path); err != nil {
		return err
	}
	p.mu.Lock()
	p.given = nil
	p.mu.Unlock()
	return nil
}

// forgetFounding undoes a library bootstrap that crashed, or failed to write, between its two
// writes, and so left a term but no configuration. No cluster was created, but the library never
// bootstraps once it has a term. Only this node's own bootstrap can have set that term: the node
// promised itself to that bootstrap, took part in no election, and belongs to no cluster that could
// have given it a term.
func (s *Stores) forgetFounding(d *Dir) error {
	promised, err := d.OpenPromises()
	if err != nil {
		return err
	}
	held := promised.Held()
	if held == nil || held.Initiator != d.ServerID() || d.ClusterID() != "" {
		return nil
	}
	term, err := s.Stable.GetUint64([]byte(currentTerm))
	if err != nil {
		return nil //nolint:nilerr // not found; anything else was refused before
	}
	if term != termOfBootstrap {
		return nil
	}
	_, voteErr := s.Stable.Get([]byte("LastVoteCand"))
	last, lerr := s.Log.LastIndex()
	snapshot, serr := s.NewestSnapshot()
	if err := errors.Join(lerr, serr); err != nil {
		return fmt.Errorf("check for an earlier bootstrap: %w", err)
	}
	if !errors.Is(voteErr, raftboltdb.ErrKeyNotFound) || last > 0 || snapshot > 0 {
		return nil
	}
	return s.Stable.SetUint64([]byte(currentTerm), 0)
}
