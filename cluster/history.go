package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// What a majority has is what was decided, and so what a node has applied is never decided
// otherwise. But volumes that were put back are each of their own moment: then a majority
// may have forgotten entries that another node has applied, and decide on others in their
// places, even in terms of the same numbers. Raft notices nothing then, and the states
// differ from there on.
//
// So a node that starts compares the entry that it applied last with the leader's, and
// never gives up one that it has applied. Where they differ it ends, and nothing is changed.

// historyMark is an entry of the log.
type historyMark struct {
	index, term uint64
	sum         uint32
}

// historyAt looks an entry up; the zero mark: there is none.
func (n *Node) historyAt(index uint64) historyMark {
	var entry raft.Log
	if index == 0 || n.stores.Log.GetLog(index, &entry) != nil {
		return historyMark{}
	}
	return historyMark{index: index, term: entry.Term, sum: crc32.ChecksumIEEE(entry.Data)}
}

// runHistory compares once with a leader what this node had applied when it started.
func (n *Node) runHistory(ctx context.Context) {
	for n.applied.index != 0 && ctx.Err() == nil {
		changed := n.changed.wait()
		if leader := n.leaderID(); leader != "" && leader != n.id.serverID {
			switch same, err := n.compareHistory(ctx, leader); {
			case err == nil && !same:
				n.onFault(n.otherHistory(n.applied.index))
				return
			case err == nil:
				return
			}
		}
		select {
		case <-changed:
		case <-time.After(retryMax):
		case <-ctx.Done():
		}
	}
}

func (n *Node) compareHistory(ctx context.Context, leader string) (same bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.IOTimeout)
	defer cancel()
	b, err := n.client.call(ctx, leader, laneQuick, frameEntry, binary.BigEndian.AppendUint64(nil, n.applied.index))
	var remote *remoteError
	if errors.As(err, &remote) && remote.code == remoteUnknownType {
		return true, nil // an earlier release, which does not tell
	}
	if err != nil || len(b) != 12 {
		return true, err
	}
	return binary.BigEndian.Uint64(b) == n.applied.term && binary.BigEndian.Uint32(b[8:]) == n.applied.sum, nil
}

// serveEntry answers as leader, once a majority has confirmed that this node still leads:
// one that was deposed lacks what was decided since.
func (n *Node) serveEntry(ctx context.Context, _ string, payload []byte) ([]byte, error) {
	if len(payload) != 8 {
		return nil, remoteErrorf(remoteInvalid, "entry takes an index")
	}
	term := n.established()
	_, _, err := n.readIndexOnce(ctx, nil)
	if err != nil || term == 0 || n.established() != term {
		return nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"}
	}
	index := binary.BigEndian.Uint64(payload)
	m := n.historyAt(index)
	if m.index == 0 && index <= n.raft.LastIndex() {
		return nil, nil // who lacks what comes next gets a snapshot
	}
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, m.term), m.sum), nil
}

// keepApplied refuses to delete the end of the log from an entry on that is applied.
func (n *Node) keepApplied(from uint64) error {
	if from > n.fsm.AppliedIndex() {
		return nil
	}
	err := n.otherHistory(from)
	n.onFault(err)
	return err
}

func (n *Node) otherHistory(index uint64) error {
	return &datadir.DamageError{File: n.cfg.DataDir, Remedy: n.dir.RejoinRemedy(), Err: fmt.Errorf(
		"what this node has applied at index %d is not what the cluster has there: its volume is of another moment than those of the others", index)}
}
