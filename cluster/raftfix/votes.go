package raftfix

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// Both bugs here are in the library's requestVote and persistVote. The vote that is written in two
// steps is hashicorp/raft#661; no issue is known for the vote by address.
//
// A voter must vote for at most one server per term. The library records its vote as the address in
// the candidate's message, and treats any sender of that address in the same term as the same
// candidate. But addresses move. Two servers that ask from one address, one after the other, would
// both get the vote, and the term could have two leaders.
//
// So the candidate's address is replaced with its server id before the message reaches the library,
// and the library's vote for itself is stored by id too. Nothing changes on the wire. A vote that
// was stored by address matches no id, so the voter grants no more votes in that term, which is
// always safe.

// identify replaces the candidate's address with its id.
func identify(h *raft.RPCHeader) {
	if len(h.ID) > 0 {
		h.Addr = h.ID
	}
}

// DecodePeer implements raft.Transport. The library compares the candidate with the known leader by
// address. So a candidate that is the leader gets the leader's address, and any other candidate
// gets its id, which matches no address.
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress {
	if view := t.raft.Load(); view != nil && !bytes.ContainsRune(b, ':') {
		if addr, leader := view.LeaderWithID(); leader != "" && string(leader) == string(b) {
			return addr
		}
	}
	return t.NetworkTransport.DecodePeer(b)
}

// The library's keys for the candidate and the term of its last vote.
const (
	lastVote     = "LastVoteCand"
	lastVoteTerm = "LastVoteTerm"
)

// votes is the store of term and vote. The library records a vote for itself by its current
// address.
//
// The library writes a vote in two parts, the term first. After a crash in between, the vote of an
// earlier term would count for this term, and that candidate would get it without a check of its
// log. So votes writes the term last: until then the vote counts for a term that is over.
type votes struct {
	raft.StableStore
	id   raft.ServerID
	addr raft.ServerAddress
	// term belongs to the vote whose candidate is written next. Only Raft's main loop votes.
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
