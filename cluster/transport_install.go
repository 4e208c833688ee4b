package cluster

import (
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/fsm"
)

// installTransport is the transport to peers. It tracks the snapshots that are sent to them, and
// their progress afterward.
type installTransport struct {
	*transport
	node *Node
}

// InstallSnapshot implements raft.Transport.
func (t *installTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	n := t.node
	counted, err := n.catchUps.begin(id, args.LastLogIndex, args.Size, data)
	if err != nil {
		return err
	}
	begun := time.Now()
	err = t.transport.InstallSnapshot(id, target, args, resp, counted)
	ok := err == nil && resp.Success
	if counted.n.Load() > 0 { // else there was no connection
		n.metrics.snapshotsSent.Inc()
	}
	n.catchUps.installed(id, args.LastLogIndex, ok)
	if ok {
		n.lastInstall.set(time.Since(begun))
	}
	return err
}

// AppendEntries implements raft.Transport. The library limits a message only by its number of
// entries, and a message must arrive within IOTimeout. A full message of large entries would never
// get over a slow link. So the message is also cut at a byte limit; the library continues after the
// last entry that it finds in args.
func (t *installTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	args.Entries = fitting(args.Entries, entriesPerMessage*t.node.cfg.MaxEntryBytes)
	err := t.transport.AppendEntries(id, target, args, resp)
	// A heartbeat refers to no entry, so it shows no progress.
	if err == nil && resp.Success && args.PrevLogEntry > 0 && t.node.catchUps.some.Load() {
		t.node.catchUps.matched(id, args.PrevLogEntry+uint64(len(args.Entries)), t.node.log.end())
	}
	return err
}

// entriesPerMessage is how many entries of the largest size a message may hold.
const entriesPerMessage = 2

// fitting returns the longest prefix of entries that fits into most bytes, but at least one entry.
func fitting(entries []*raft.Log, most int) []*raft.Log {
	size := 0
	for i, entry := range entries {
		if size += len(entry.Data) + datadir.EntryOverhead; size > most && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

// nodeFSM is the state machine that the library uses.
type nodeFSM struct {
	*fsm.FSM
	node *Node
}

// ApplyBatch implements raft.BatchingFSM.
func (f nodeFSM) ApplyBatch(entries []*raft.Log) []any {
	if f.node.tracer != nil {
		defer f.node.traceApplied(entries, time.Now())
	}
	return f.FSM.ApplyBatch(entries)
}

// Restore implements raft.FSM, and measures how long it takes.
func (f nodeFSM) Restore(source io.ReadCloser) error {
	begun := time.Now()
	err := f.FSM.Restore(source)
	if err == nil {
		f.node.lastRestore.set(time.Since(begun))
	}
	return err
}

// seconds is a duration for a gauge.
type seconds struct{ bits atomic.Uint64 }

func (s *seconds) set(d time.Duration) { s.bits.Store(math.Float64bits(d.Seconds())) }
func (s *seconds) get() float64        { return math.Float64frombits(s.bits.Load()) }
