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
	// maxShardObjects limits the number of objects in a shard. maxRequest is the size limit of a request, and has room
	// for the id ranges of that many objects.
	maxShardObjects, maxRequest = 100_000_000, 32 << 20
	// lowDiskDisconnectTimeout replaces disconnectTimeout while the volume is low on space. It is still longer than the
	// agent needs to reconnect.
	lowDiskDisconnectTimeout = time.Minute
)

// Source gives a Server access to a data grid and to the files on its volume.
type Source interface {
	// Open connects to a shard that the data grid has opened.
	Open(ctx context.Context, shard Shard) (objects.Shard, error)
	// Snapshot returns a view of a shard's files that contains every write that the data grid acknowledged before the
	// call. The caller must close it.
	Snapshot(ctx context.Context, shard Shard) (Snapshot, error)
	// Changes is like Snapshot, for a reader that needs only the ids that were written at or after the sequence number
	// since.
	Changes(ctx context.Context, shard Shard, since uint64) (Snapshot, error)
	// Spool stores objects in a temporary area of the volume. A restore later adds them to the data grid's files,
	// before the data grid starts.
	Spool(shard Shard, batch []model.Object) error
	// IsLowOnSpace reports whether the volume is so full that it needs back the space of deleted files, which snapshots
	// may still keep open.
	IsLowOnSpace() bool
	// Ledger returns the text of the volume's Ledger (its record of the published files of objects that were delivered
	// to it), or "". SetLedger replaces that text on disk, after it has synced all writes that the data grid has
	// acknowledged.
	Ledger() string
	SetLedger(text string) error
	// EpochNote and SetEpochNote read and replace the epoch note, a record on the volume of how far nodes have
	// collected its changed objects. They behave like Ledger and SetLedger, but also work on a full disk.
	EpochNote() string
	SetEpochNote(text string) error
}

// Snapshot is what the files of a shard hold at one moment.
type Snapshot interface {
	// Scan calls visit for each id in the files that is greater than or equal to first, in order, until visit returns
	// an error.
	Scan(first string, visit func(Stored) error) error
	// Position returns the lowest sequence number above all writes in the snapshot. isTorn means that a journal has a
	// partly written batch, so a restart of the data grid will drop some of those writes.
	Position() (next uint64, isTorn bool)
	Close()
}

// Stored is what a data grid's files hold under one object id.
type Stored struct {
	model.Object
	// Exists is false for an object that is deleted, or not yet created. A deleted one may have entries again.
	Exists bool
	// IsDeleted is true if the object's metadata marks it as deleted.
	IsDeleted bool
	// HasZeroByteExtension is true if the files also have entries of a longer id that consists of this id, a zero byte,
	// and more.
	HasZeroByteExtension bool
	// IsContentUncertain means that the files don't show the object's content reliably, as in the middle of a write, so
	// the data grid must be asked. IsExistenceUncertain means that Exists is unreliable too, because a journal with a
	// partly written batch may contain writes that failed.
	IsContentUncertain, IsExistenceUncertain bool
	// IsTooLarge is true if the object exceeds model.MaxObjectBytes. Object then lacks entries.
	IsTooLarge bool
	// Version and EntryCount are the values that a listing shows. Sequence is the lowest sequence number above all
	// writes to the id.
	Version, EntryCount, Sequence uint64
}

// Server serves the objects of one data grid.
type Server struct {
	source     Source
	ctx        context.Context
	stop       context.CancelFunc
	running    sync.WaitGroup
	deliveries deliveries
	lastReads  lastReads
	// noting serializes the updates of the epoch note (see Source.EpochNote). It is held from reading the note until
	// writing it.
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
	s.deliveries.busy, s.lastReads.gridEnded = make(chan struct{}, 1), make(chan struct{})
	return s
}

// Serve runs a session over conn, and closes conn when the session or the connection ends. If only the connection ends,
// the session waits for the node to reconnect.
func (s *Server) Serve(conn io.ReadWriteCloser) {
	defer conn.Close()
	defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
	var id [sessionIDBytes]byte
	if _, err := io.ReadFull(conn, id[:]); err != nil {
		return
	}
	if stream := s.session(id); stream != nil {
		stream.RunOver(conn)
	}
}

// session returns the stream of the session with this id, and starts the session if it is new. It returns nil if the
// server has too many sessions or is closed; the node then connects again.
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

// watch ends a session when its node has been disconnected, or has made no progress, for too long.
func (s *Server) watch(ctx context.Context, stream *resumable.Stream) {
	defer stream.End(io.ErrClosedPipe)
	for wait.For(ctx, time.Second) {
		switch state := stream.State(); {
		case state.Err != nil, state.SinceLastFrame > disconnectTimeout, state.SinceProgress > stallTimeout:
			return
		case state.SinceLastFrame > lowDiskDisconnectTimeout && s.source.IsLowOnSpace():
			return
		}
	}
}

// IdleTime returns for how long the server has had no session.
func (s *Server) IdleTime() time.Duration {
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
	if w.sendJSONAndFlush(kindFailure, failure{model.CodeOf(err), err.Error(), errors.Is(err, ErrUnreadable)}) == nil {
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
	if j.Op == opChanges || j.Op == opAwaitEnd {
		w.compression = forChanges
	}
	switch {
	case j.Op == opAwaitEnd:
		return s.lastReads.await(ctx, w)
	case j.Op == opChanges && s.lastReads.hasGridEnded():
		return j.changes(ctx)
	case j.Op == opBegin, j.Op == opFinish:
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
