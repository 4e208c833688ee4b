package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A guard is a sidecar in a data grid's pod that gives the control plane access to the objects on the volume. A
// simulated guard runs the real guard's object server (package guarded) on the objects in the simulator's memory.

// guardServer is the guard's object server for one data grid process. users counts the port-forwards that keep the
// server open.
type guardServer struct {
	*guarded.Server
	users int
}

// serveGuard responds on conn like the guard of the given data grid. It sends the guard's report about the volume, and
// then serves the objects if the client has asked for them.
func (s *Sim) serveGuard(ctx context.Context, grid platform.Process, conn io.ReadWriteCloser) {
	question := make([]byte, 1)
	if _, err := conn.Read(question); err != nil {
		return
	}
	disk, space, id, err := grid.GuardReport()
	report := tunnel.GuardReport{Disk: disk, Space: space, VolumeID: id, KnowsMarks: true, KnowsChanges: !grid.GuardIsOutdated()}
	if note, written := grid.EpochNote(); note != "" {
		report.WriteFingerprint = fmt.Sprint(written)
	}
	if err != nil || json.NewEncoder(conn).Encode(report) != nil {
		return
	}
	if question[0] != tunnel.AskObjects {
		_, _ = io.Copy(io.Discard, conn) // only its end matters
		return
	}
	var ending sync.WaitGroup
	defer ending.Wait()
	server := s.useGuard(grid, 1)
	defer s.useGuard(grid, -1)
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	served := make(chan struct{})
	ending.Go(func() {
		select {
		case <-served:
		case <-grid.Ended:
			if grid.IsDeleted() {
				server.FinishLastReads()
			}
		}
	})
	server.Serve(conn)
	close(served)
	// Keep the server open while it has active sessions, because a session can resume on a new port-forward. Stop
	// waiting when the simulator stops.
	for wait.For(ctx, time.Second) && server.IdleTime() == 0 {
	}
}

// useGuard adds more, which may be negative, to the reference count of a data grid's guard server. It creates the
// server if necessary, and closes it when the count reaches 0.
func (s *Sim) useGuard(grid platform.Process, more int) *guarded.Server {
	s.mu.Lock()
	if s.guards == nil {
		s.guards = map[platform.Process]guardServer{}
	}
	g := s.guards[grid]
	if g.Server == nil {
		g.Server = guarded.NewServer(guardSource{s, grid.AsGuard()})
	}
	g.users += more
	if s.guards[grid] = g; g.users == 0 {
		delete(s.guards, grid)
		defer g.Close()
	}
	s.mu.Unlock()
	return g.Server
}

// guardSource implements guarded.Source.
type guardSource struct {
	sim  *Sim
	grid platform.Process
}

func (guardSource) IsLowOnSpace() bool { return false }

func (g guardSource) Ledger() string {
	disk, _, _, _ := g.grid.GuardReport() // SetLedger reports that the process has ended
	return disk.Published
}

func (g guardSource) SetLedger(text string) error { return asGridError(g.grid.SetLedger(text)) }

func (g guardSource) EpochNote() string {
	text, _ := g.grid.EpochNote()
	return text
}

func (g guardSource) SetEpochNote(text string) error { return asGridError(g.grid.SetEpochNote(text)) }

func (g guardSource) Changes(ctx context.Context, of guarded.Shard, _ uint64) (guarded.Snapshot, error) {
	return g.Snapshot(ctx, of)
}

func (g guardSource) Spool(of guarded.Shard, batch []model.Object) error {
	records := make([]platform.Record, len(batch))
	for i, o := range batch {
		records[i] = platform.Record{ID: o.ID, Deleted: o.Hidden, Contents: contentsOf(o)}
	}
	return asGridError(g.grid.Shard(of.Collection, of.Partition).Spool(records))
}

func (g guardSource) Open(_ context.Context, of guarded.Shard) (objects.Shard, error) {
	shard := localShard{guardSource: g, of: g.grid.Shard(of.Collection, of.Partition)}
	_, err := shard.of.GetValue("probe", "probe")
	return shard, asGridError(err)
}

func (g guardSource) Snapshot(_ context.Context, of guarded.Shard) (guarded.Snapshot, error) {
	if g.sim.faults.get().UnknownFiles {
		return nil, fmt.Errorf("%w: %s has an unknown format", guarded.ErrUnreadable, of.Folder)
	}
	shard := g.grid.Shard(of.Collection, of.Partition)
	last, err := shard.LastWrite()
	return localShard{g, shard, last}, asGridError(err)
}

// localShard implements objects.Shard and guarded.Snapshot. Unlike a real snapshot, it shows later writes too.
type localShard struct {
	guardSource
	of platform.Shard
	// last is the sequence number of the last write before the snapshot.
	last uint64
}

func (l localShard) Position() (uint64, bool) { return l.last, false }

func (localShard) Close() {}

func (l localShard) Scan(first string, visit func(guarded.Stored) error) error {
	for {
		page, err := l.of.Records(first)
		if len(page) == 0 {
			return asGridError(err)
		}
		for _, r := range page {
			o := objectOf(r.ID, r.Contents)
			if err := visit(guarded.Stored{
				Object: o, Exists: !r.Deleted, IsDeleted: r.Deleted, IsTooLarge: o.Size() > model.MaxObjectBytes, Version: uint64(r.Version), EntryCount: uint64(len(o.Entries)), Sequence: r.Sequence,
			}); err != nil {
				return err
			}
			first = r.ID + "\x00"
		}
	}
}

func (localShard) List(context.Context, string, []byte, int) ([]model.ObjectSummary, []byte, error) {
	return nil, nil, errors.New("a guard must not list through the data grid")
}

func (l localShard) Get(ctx context.Context, id string, _ int) (o model.Object, found bool, _ error) {
	err := l.call(ctx, "Get", func() error {
		_, contents, err := l.of.Get(id)
		if refused, is := errors.AsType[*platform.Refusal](err); is && refused.Status == http.StatusNotFound {
			return nil
		}
		o, found = objectOf(id, contents), err == nil
		return err
	})
	return o, found, err
}

func (l localShard) Set(ctx context.Context, o model.Object) error {
	return l.call(ctx, "Set", func() error { return l.of.Set(o.ID, contentsOf(o)) })
}

func (l localShard) DeleteEntries(ctx context.Context, id string, keys []string) error {
	return l.call(ctx, "BatchSetValues", func() error { return l.of.BatchSetValues(id, nil, keys, nil) })
}

// call applies the injected fault for calls on objects (Faults.Objects), and then runs do unless the fault fails the
// call.
func (l localShard) call(ctx context.Context, method string, do func() error) error {
	err := l.sim.beforeObjects(ctx, l.grid.Unit, method)
	if err == nil {
		err = do()
	}
	return asGridError(err)
}

// asGridError converts an error to a model.Error with the code that the objects.Shard interface requires.
func asGridError(err error) error {
	if refused, is := errors.AsType[*platform.Refusal](err); is {
		return model.Errorf(model.CodeClusterFailed, "the data grid refused the call: %s", refused.Message)
	}
	if err != nil {
		return model.Errorf(model.CodeClusterUnavailable, "the connection to the data grid ended")
	}
	return nil
}

func contentsOf(o model.Object) platform.Contents {
	return fields{gridwire.EncodeObject(o), new(error)}.contents()
}

func objectOf(id string, c platform.Contents) model.Object {
	o := model.Object{ID: id, Entries: make(map[string]model.ObjectValue, len(c.Entries))}
	for _, e := range c.Entries {
		o.Entries[e.Key] = model.ObjectValue{Data: e.Data, CRDTMap: e.Type == 1}
	}
	var triggers model.ObjectTriggers
	if gridwire.ReadTriggers(c.Triggers, &triggers) == nil && len(triggers.Functions)+len(triggers.Data) > 0 {
		o.Triggers = &triggers
	}
	return o
}
