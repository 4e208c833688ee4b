package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// A server that starts with an old copy of its data directory has forgotten votes that it cast and
// entries that it acknowledged, and those may exist nowhere else. So the other servers remember its
// progress: its term, and the last entry that it acknowledged to the leader in that term. Neither
// ever decreases, unless the server's disk was rolled back. A leader sends no acknowledgments, but
// it has at least the entries that it reports as committed.
//
// The leader shares this knowledge with all servers in every status call. It is kept only in
// memory, so it is lost if all nodes restart.

// progressMark is a server's progress.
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

// heardOf returns the furthest progress of a server that this node knows of.
func (p *progress) heardOf(id string) progressMark {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mark(raft.ServerID(id))
}

// mark is heardOf without locking. mu must be held.
func (p *progress) mark(id raft.ServerID) progressMark {
	m := p.heard[id]
	if peer := p.peers[id]; peer != nil && peer.matched > 0 {
		if now := (progressMark{p.term, peer.matched}); now.compare(m) > 0 {
			return now
		}
	}
	return m
}

// observe records a server's progress.
func (p *progress) observe(id raft.ServerID, m progressMark) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.heard[id]
	if m.compare(before) > 0 && (len(p.heard) < maxKnown || before != progressMark{}) {
		p.heard[id] = m
	}
}

// listen records the progress of the candidate or leader that sent a message. The sender is part of
// the majority that voted for it, and of the majority that has the committed entries. It has
// persisted both before it sends the message.
func (p *progress) listen(command any) {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		p.observe(raft.ServerID(c.ID), progressMark{Term: c.Term})
	case *raft.AppendEntriesRequest:
		p.observe(raft.ServerID(c.ID), progressMark{Term: c.Term, Index: c.LeaderCommitIndex})
	}
}

// told is what a leader shares with the other servers about all servers.
type told struct {
	Heard map[raft.ServerID]progressMark `json:"heard"`
	// Namesakes are servers that run at the same time as another server of the same name.
	Namesakes []raft.ServerID `json:"namesakes,omitempty"`
}

// tell encodes what this node knows about all servers.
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
		return nil // the peers just learn less
	}
	return b
}

// learn records what the leader shared.
func (p *progress) learn(payload []byte) {
	var t told
	if json.Unmarshal(payload, &t) != nil {
		return
	}
	for id, m := range t.Heard {
		p.observe(id, m)
	}
	p.besides(t.Namesakes...)
}

// besides records servers that run at the same time as another server of the same name. If one of
// them falls silent, the other does not count as its replacement.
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

// RequestVote implements raft.Transport. A server has persisted the term that it responds with.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	err := t.NetworkTransport.RequestVote(id, target, args, resp)
	if err == nil {
		t.progress.observe(id, progressMark{Term: resp.Term})
	}
	return err
}
