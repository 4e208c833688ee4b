package raftfix

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// Both faults here are in requestVote and persistVote of the library. The vote that is written in
// two steps is hashicorp/raft#661; no issue is known for the vote by address.
//
// A voter must vote for one server in a term. The library keeps, as the one that it
// voted for, the address in a candidate's message, and takes whoever sends that address
// in the same term for the same candidate. But addresses move: two servers that ask from
// one address, one after the other, would both get the vote, and a term two leaders.
//
// So a candidate's message reaches the library with the server's id where its address
// was, and the library's vote for its own server is kept by id, too. On the wire nothing
// differs. A vote that was kept by address equals no id: in that term the voter votes
// for nobody any more, which is always safe. The same holds for a release that kept
// votes by address and finds one that is kept by id.

// identify puts the candidate's id in the place of its address.
func identify(h *raft.RPCHeader) {
	if len(h.ID) > 0 {
		h.Addr = h.ID
	}
}

// DecodePeer implements raft.Transport. The library compares the candidate with the
// leader that it knows by their addresses: a candidate that is that leader gets the
// leader's, any other one its id, which is nobody's address.
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress {
	if view := t.raft.Load(); view != nil && !bytes.ContainsRune(b, ':') {
		if addr, leader := view.LeaderWithID(); leader != "" && string(leader) == string(b) {
			return addr
		}
	}
	return t.NetworkTransport.DecodePeer(b)
}

// The library's keys of whom it voted for, and when.
const (
	lastVote     = "LastVoteCand"
	lastVoteTerm = "LastVoteTerm"
)

// votes is the store of term and vote. The library votes for its own server by the
// address that it has just now.
//
// It writes a vote in two parts, the term first. A crash in between would leave the vote
// of an earlier term as one of this term, and whom it was for would get it without a look
// at its log. So the term is written last: until then the vote counts for a term that is
// over.
type votes struct {
	raft.StableStore
	id   raft.ServerID
	addr raft.ServerAddress
	// term is that of the vote whose candidate comes next. Only Raft's main loop votes.
	term uint64
}

// NewVotes wraps the stable store of the server id at addr.
func NewVotes(store raft.StableStore, id raft.ServerID, addr raft.ServerAddress) raft.StableStore {
	return &votes{StableStore: store, id: id, addr: addr}
}

// SetUint64 implements raft.StableStore.
func (s *votes) SetUint64(key []byte, value uint64) error {
	if string(key) == lastVoteTerm {
		s.term = value
		return nil
	}
	return s.StableStore.SetUint64(key, value)
}

// Set implements raft.StableStore.
func (s *votes) Set(key, value []byte) error {
	if string(key) != lastVote {
		return s.StableStore.Set(key, value)
	}
	if string(value) == string(s.addr) {
		value = []byte(s.id)
	}
	if err := s.StableStore.Set(key, value); err != nil {
		return err
	}
	return s.StableStore.SetUint64([]byte(lastVoteTerm), s.term)
}
