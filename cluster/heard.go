package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// A server that is started with a directory of yesterday has forgotten votes that it gave
// and entries that it acknowledged, which may be there nowhere else. So the others remember
// how far they have heard of it: the term that it was in, and in that term the last entry
// that it acknowledged to the leader. In both no server ever goes back, unless its disk
// did. A leader acknowledges to nobody: it has at least what it says is committed.
//
// The leader tells what it has heard to all, whenever it asks them for their status. It is in
// memory only, so a restart of all nodes forgets it.

// progressMark is how far a server has come.
type progressMark struct{ Term, Index uint64 }

func (m progressMark) compare(other progressMark) int {
	return cmp.Or(cmp.Compare(m.Term, other.Term), cmp.Compare(m.Index, other.Index))
}

func (m progressMark) String() string { return fmt.Sprintf("%d/%d", m.Term, m.Index) }

func parseProgressMark(s string) (m progressMark, err error) {
	if s == "" {
		return m, nil
	}
	_, err = fmt.Sscanf(s, "%d/%d", &m.Term, &m.Index)
	return m, err
}

// heardOf is how far a server has been, as this node knows.
func (p *progress) heardOf(id string) progressMark {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mark(raft.ServerID(id))
}

// mark is heardOf. mu must be held.
func (p *progress) mark(id raft.ServerID) progressMark {
	m := p.heard[id]
	if peer := p.peers[id]; peer != nil && peer.matched > 0 {
		if now := (progressMark{p.term, peer.matched}); now.compare(m) > 0 {
			return now
		}
	}
	return m
}

// hear notes how far a server was.
func (p *progress) hear(id raft.ServerID, m progressMark) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.heard[id]
	if m.compare(before) > 0 && (len(p.heard) < maxKnown || before != progressMark{}) {
		p.heard[id] = m
	}
}

// listen notes how far a candidate or a leader is that sends a message: it is one of the
// majority that voted for it, and of those that have what is committed. It has written down
// both before it says so.
func (p *progress) listen(command any) {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		p.hear(raft.ServerID(c.ID), progressMark{Term: c.Term})
	case *raft.AppendEntriesRequest:
		p.hear(raft.ServerID(c.ID), progressMark{Term: c.Term, Index: c.LeaderCommitIndex})
	}
}

// told is what a leader tells the others of everybody.
type told struct {
	Heard map[raft.ServerID]progressMark `json:"heard"`
	// Namesakes are servers that live beside another one of their name.
	Namesakes []raft.ServerID `json:"namesakes,omitempty"`
}

// tell is what this node knows of everybody.
func (p *progress) tell() []byte {
	p.mu.Lock()
	out := told{Heard: make(map[raft.ServerID]progressMark, len(p.heard)+len(p.peers)), Namesakes: slices.Collect(maps.Keys(p.namesakes))}
	for id := range p.heard {
		out.Heard[id] = p.mark(id)
	}
	for id := range p.peers {
		out.Heard[id] = p.mark(id)
	}
	p.mu.Unlock()
	b, err := json.Marshal(out)
	if err != nil {
		return nil // they know less
	}
	return b
}

// learn takes what the leader tells. A release that tells nothing sends nothing.
func (p *progress) learn(payload []byte) {
	var t told
	if json.Unmarshal(payload, &t) != nil {
		return
	}
	for id, m := range t.Heard {
		p.hear(id, m)
	}
	p.besides(t.Namesakes...)
}

// besides notes servers that live beside another one of their name: when one of them is
// silent, the other has not taken its place.
func (p *progress) besides(ids ...raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if len(p.namesakes) < 1024 && !p.namesakes[id] {
			p.namesakes[id] = true
		}
	}
}

func (p *progress) isBeside(id raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.namesakes[id]
}

// RequestVote implements raft.Transport. Who answers has written down the term that it
// answers with.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	err := t.NetworkTransport.RequestVote(id, target, args, resp)
	if err == nil {
		t.progress.hear(id, progressMark{Term: resp.Term})
	}
	return err
}
