package guarded

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/resumable"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// maxSessions bounds the memory of a server.
	maxSessions = 16
	// mostObjects limits a shard, and maxRequest has room for their ranges.
	mostObjects, maxRequest = 100_000_000, 32 << 20
	// shortPatience takes the place of outagePatience while room is short. It outlasts a new connection of the agent.
	shortPatience = time.Minute
)

// Source is a data grid with its files.
type Source interface {
	// Open connects to a shard that the data grid has opened.
	Open(ctx context.Context, shard Shard) (objects.Shard, error)
	// Snapshot has each write that the data grid has acknowledged before. The caller must close it.
	Snapshot(ctx context.Context, shard Shard) (Snapshot, error)
	// Changes is Snapshot for a reader that needs only the ids with a record from a sequence number on.
	Changes(ctx context.Context, shard Shard, since uint64) (Snapshot, error)
	// Spool keeps objects on the volume, until a restore has them added to the files before the data grid starts.
	Spool(shard Shard, batch []model.Object) error
	// LacksRoom reports whether the files that snapshots keep open are in the way.
	LacksRoom() bool
	// Ledger returns the text of the volume's Ledger, or "". SetLedger replaces it on the disk, after all writes that
	// the data grid has acknowledged.
	Ledger() string
	SetLedger(text string) error
	// Note and SetNote do the same for the note about changes, also on a full disk.
	Note() string
	SetNote(text string) error
}

// Snapshot is what the files of a shard hold at one moment.
type Snapshot interface {
	// Scan calls visit for each id that the files know, in order from an id on, until visit returns an error.
	Scan(first string, visit func(Stored) error) error
	// Position returns the lowest sequence number above all its writes. isTorn means that a restart drops some of them.
	Position() (next uint64, isTorn bool)
	Close()
}

// Stored is what the files hold under one id.
type Stored struct {
	model.Object
	// Exists is false for an object that is deleted, or not yet created. A deleted one may have entries again.
	Exists bool
	// IsDeleted means that its metadata says so.
	IsDeleted bool
	// IsContinued means that the files also have entries of an id that continues this one with a zero byte.
	IsContinued bool
	// InDoubt means that only the data grid knows the content, as in the middle of a write. IsSalvaged means that
	// the same holds for Exists, because a torn journal may have writes that failed.
	InDoubt, IsSalvaged bool
	// IsTooLarge means that it exceeds model.MaxObjectBytes, and that Object lacks entries.
	IsTooLarge bool
	// Version and EntryCount are those of a listing. Sequence is the lowest number above all writes to the id.
	Version, EntryCount, Sequence uint64
}

// Server serves the objects of one data grid.
type Server struct {
	source     Source
	ctx        context.Context
	stop       context.CancelFunc
	running    sync.WaitGroup
	deliveries deliveries
	// noting is held from reading the note to writing it.
	noting sync.Mutex

	// mu guards the fields below.
	mu       sync.Mutex
	sessions map[[sessionIDBytes]byte]*resumable.Stream
	busyAt   time.Time
}

// NewServer returns a server, which must be closed.
func NewServer(source Source) *Server {
	s := &Server{source: source, sessions: map[[sessionIDBytes]byte]*resumable.Stream{}, busyAt: time.Now()}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.deliveries.busy = make(chan struct{}, 1)
	return s
}

// Serve carries a session over a connection, and closes that when either ends. The session waits for the next one.
func (s *Server) Serve(conn io.ReadWriteCloser) {
	defer conn.Close()
	defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
	var id [sessionIDBytes]byte
	if _, err := io.ReadFull(conn, id[:]); err != nil {
		return
	}
	if stream := s.session(id); stream != nil {
		stream.Carry(conn)
	}
}

// session returns nil if there is no room for another one. The node then connects again.
func (s *Server) session(id [sessionIDBytes]byte) *resumable.Stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[id] == nil && len(s.sessions) < maxSessions && s.ctx.Err() == nil {
		stream := resumable.New()
		s.sessions[id] = stream
		ctx, stop := context.WithCancel(s.ctx)
		s.running.Go(func() {
			defer stop()
			s.watch(ctx, stream)
		})
		s.running.Go(func() {
			defer stop()
			s.answerAll(ctx, stream)
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.sessions, id)
			s.busyAt = time.Now()
		})
	}
	return s.sessions[id]
}

// watch ends a session that its node has left.
func (s *Server) watch(ctx context.Context, stream *resumable.Stream) {
	defer stream.End(io.ErrClosedPipe)
	for wait.For(ctx, time.Second) {
		switch state := stream.State(); {
		case state.Err != nil, state.Silent > outagePatience, state.Still > stallPatience:
			return
		case state.Silent > shortPatience && s.source.LacksRoom():
			return
		}
	}
}

// Idle returns for how long the server has had no session.
func (s *Server) Idle() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) > 0 {
		return 0
	}
	return time.Since(s.busyAt)
}

// Close ends all sessions.
func (s *Server) Close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
}

// answerAll answers the requests of a session until one fails.
func (s *Server) answerAll(ctx context.Context, stream *resumable.Stream) {
	w := newWire(stream, stream)
	var err error
	for err == nil {
		err = s.answer(ctx, w)
	}
	if w.tell(kindFailure, failure{model.CodeOf(err), err.Error(), errors.Is(err, ErrUnreadable)}) == nil {
		_, _ = io.Copy(io.Discard, stream) // the node ends the session when it has read the failure
	}
}

func (s *Server) answer(ctx context.Context, w *wire) error {
	j := &job{wire: w, source: s.source, deliveries: &s.deliveries, noting: &s.noting}
	payload, err := w.expect(kindRequest, maxRequest)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(payload, &j.request); err != nil {
		return err
	}
	if j.Op == opChanges {
		w.compression = forChanges
	}
	if j.Op == opBegin || j.Op == opFinish {
		ledger, err := j.changeLedger()
		if err != nil {
			return err
		}
		return cmp.Or(j.send(kindAnswer, []byte(ledger)), j.flush())
	}
	if j.grid, err = s.source.Open(ctx, j.Shard); err != nil {
		return err
	}
	defer j.grid.Close()
	switch j.Op {
	case opImport, opLoad, opMerge:
		return j.write(ctx)
	case opCompare:
		return j.compareGroups(ctx)
	case opChanges:
		return j.changes(ctx)
	}
	read := map[string]func(context.Context) error{opList: j.list, opGet: j.get, opDigest: j.digest, opExport: j.export}[j.Op]
	if read == nil {
		return violation("the unknown request %q", j.Op)
	}
	if j.files, err = s.source.Snapshot(ctx, j.Shard); err != nil {
		return err
	}
	defer j.files.Close()
	return read(ctx)
}
