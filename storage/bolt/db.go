package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/storage"
)

// All buckets of the file. Every replicated key lives in dataBucket; metaBucket
// holds what this replica knows about it.
var (
	dataBucket = []byte("data")
	metaBucket = []byte("meta")

	formatKey        = []byte("format")
	appliedKey       = []byte("applied")
	configurationKey = []byte("configuration")
	configuredKey    = []byte("configured")
)

const (
	// pageSize is the page size of new files; older files keep theirs. A page holds at least two
	// pairs, and is rewritten when one of them changes. With 4 KiB pages, two packages of 2 KiB use
	// two half-empty pages; with 8 KiB, three fit into one page.
	pageSize = 8 << 10
	// fillPercent is how full a page is after a split. Most keys are written in order, and a
	// document's new version is about as long as the old one.
	fillPercent = 0.9
)

// Meta is the metadata of the data.
type Meta struct {
	// Index and Term of the log entry applied last.
	Index, Term uint64
	// Configuration is the last applied cluster configuration, as encoded by its writer, and
	// ConfiguredAt is the index of its entry. A nil Configuration leaves both unchanged. The index
	// is 0 if the file was last written by a release that did not record it.
	Configuration []byte
	ConfiguredAt  uint64
	// Format of the state; 0 leaves it as it is.
	Format int
}

// FileMeta is the metadata stored in a file.
type FileMeta struct {
	Meta
	// Digest of all keys. DB.Digest also covers data that is not in the file yet.
	Digest storage.Digest
}

// Config of a DB.
type Config struct {
	Path string
	// InitialMmapSize is how many bytes of address space to map at once. As long as the file is
	// smaller, writers never wait for readers to release a mapping. It costs no memory.
	InitialMmapSize int
	// ReadOnly opens an existing file without changing it.
	ReadOnly bool
	// FlushBytes is how many bytes of changes trigger a flush; at twice that, writers wait.
	// FlushInterval is the longest time until a flush begins. 0 selects the defaults.
	FlushBytes    int64
	FlushInterval time.Duration
	// OnFailure is called when a flush has failed, after which nothing can be written. It must not
	// block.
	OnFailure func(error)
	// Fault is for tests.
	Fault Fault
}

// DefaultInitialMmapSize is enough for a few million documents.
const DefaultInitialMmapSize = 64 << 30

// DB is an open file, plus the writes since its last flush. View, Stats and Compact may be called
// from any goroutine, everything else from one at a time.
//
// A transaction of this package (Update) changes a layer in memory, which readers see at once. A
// flush writes the accumulated changes to the file, in key order, in one bbolt transaction together
// with their last index. So a frequently written document is written to the file once per flush,
// and no write waits for the file. If the process is killed, the unflushed changes are still in the
// log.
type DB struct {
	cfg Config

	// state is what views see; nil after Close.
	state atomic.Pointer[state]

	// flushing is held while the file is written or replaced. It guards file and noted, and is
	// locked before writing.
	flushing sync.Mutex
	file     *file
	// postponed is the state that a flush could not write because the disk was full, or nil.
	postponed *state
	// noted collects what is flushed while the file is compacted.
	noted *notes
	// retired counts the files that were replaced and still have views.
	retired sync.WaitGroup

	// writing is held while state is changed, and guards failed and short.
	writing sync.Mutex
	// space is signaled when a flush has finished.
	space *sync.Cond
	// failed is why nothing can be written anymore; short is why flushing is postponed.
	failed, short error

	flusher flusher
	// underway tracks the write of the goroutine that holds flushing.
	underway Underway

	closeOnce sync.Once
	// synced and closeErr are set by closeOnce.
	synced   bool
	closeErr error
}

// state is what a view sees. It is never modified.
type state struct {
	// base is the file. frozen lies on top of it and is being flushed; active lies on top of both.
	base           *base
	frozen, active *layer
	// layers are those of the two that are not empty, newest first.
	layers []*layer
	meta   Meta
	// ready is set while there is no base, and is closed when there is one again.
	ready chan struct{}
}

func newState(b *base, frozen, active *layer, m Meta) *state {
	s := &state{base: b, frozen: frozen, active: active, meta: m}
	for _, l := range []*layer{active, frozen} {
		if !l.empty() {
			s.layers = append(s.layers, l)
		}
	}
	return s
}

// dirty reports whether there is something to flush.
func (s *state) dirty() bool { return !s.active.empty() || s.meta.Index != s.base.meta.Index }

// file is one generation of the state file. bbolt's own Close would make new views wait for the
// open ones. So views are counted here, and a file is closed when it is no longer used.
type file struct {
	*bbolt.DB
	views sync.WaitGroup
	// mapped is how many bytes of the file are mapped at least.
	mapped int64
}

// Open opens or creates the file.
func Open(cfg Config) (*DB, error) {
	if cfg.FlushBytes == 0 {
		cfg.FlushBytes = defaultFlushBytes
	}
	if cfg.FlushInterval == 0 {
		cfg.FlushInterval = defaultFlushInterval
	}
	if !cfg.ReadOnly {
		if err := create(cfg); err != nil {
			return nil, err
		}
	}
	f, err := openBolt(cfg)
	if err != nil {
		return nil, err
	}
	b, err := newBase(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	db := &DB{cfg: cfg, file: f}
	db.space = sync.NewCond(&db.writing)
	db.state.Store(newState(b, nil, newLayer(), b.meta.Meta))
	db.flusher.start(db)
	return db, nil
}

// create creates the file if it does not exist. The file gets its name only when it is complete,
// because a partial file left by a crash would look like a damaged state.
func create(cfg Config) error {
	fresh := cfg
	fresh.Path, fresh.InitialMmapSize = cfg.Path+".fresh", 0
	if err := os.Remove(fresh.Path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("create state file: %w", Refused("remove", fresh.Path, err))
	}
	if _, err := os.Stat(cfg.Path); !errors.Is(err, os.ErrNotExist) {
		return nil // The file exists, or opening it will report the problem.
	}
	f, err := openBolt(fresh)
	if err == nil {
		err = f.Close()
	}
	if err == nil {
		err = cfg.Fault.Before("rename", cfg.Path)
	}
	if err != nil {
		return Refused("create", cfg.Path, err)
	}
	// gofail: var createBeforeRename struct{}
	return Refused("rename", cfg.Path, os.Rename(fresh.Path, cfg.Path))
}

func openBolt(cfg Config) (*file, error) {
	inner, err := bbolt.Open(cfg.Path, 0o600, &bbolt.Options{
		Timeout:         2 * time.Second,
		ReadOnly:        cfg.ReadOnly,
		NoSync:          true,
		NoGrowSync:      true,
		FreelistType:    bbolt.FreelistMapType,
		InitialMmapSize: cfg.InitialMmapSize,
		PageSize:        pageSize,
	})
	if err != nil {
		return nil, fmt.Errorf("open state file %s: %w", cfg.Path, err)
	}
	prepare := inner.Update
	if cfg.ReadOnly {
		prepare = inner.View
	}
	if err := prepare(initialize); err != nil {
		return nil, errors.Join(fmt.Errorf("open state file %s: %w", cfg.Path, err), inner.Close())
	}
	return &file{DB: inner, mapped: int64(cfg.InitialMmapSize)}, nil
}

// initialize creates the buckets of a new file and checks those of an old one.
func initialize(tx *bbolt.Tx) error {
	if !tx.Writable() {
		return checkFormat(tx)
	}
	if _, err := tx.CreateBucketIfNotExists(dataBucket); err != nil {
		return err
	}
	meta, err := tx.CreateBucketIfNotExists(metaBucket)
	if err != nil {
		return err
	}
	format := meta.Get(formatKey)
	if format == nil {
		return meta.Put(formatKey, []byte{storage.FirstFormat})
	}
	return checkFormat(tx)
}

// checkFormat checks that a file is a state file, and not from a newer release.
func checkFormat(tx *bbolt.Tx) error {
	meta := tx.Bucket(metaBucket)
	if meta == nil || tx.Bucket(dataBucket) == nil {
		return errors.New("it is not a state file")
	}
	format := meta.Get(formatKey)
	if len(format) != 1 || format[0] == 0 {
		return fmt.Errorf("its format %x is damaged", format)
	}
	if format[0] > storage.StateFormat {
		return fmt.Errorf("format %d is newer than this program understands (%d): %w", format[0], storage.StateFormat, ErrNewerFormat)
	}
	return nil
}

// ErrNewerFormat means that a newer release wrote the file.
var ErrNewerFormat = errors.New("start the release that wrote it, or a later one")

// View calls fn with a consistent view of the data and its meta.
func (db *DB) View(fn func(r storage.Reader, m Meta) error) error {
	s := db.acquire()
	if s == nil {
		return storage.ErrClosed
	}
	defer s.base.release()
	return fn(&view{layers: s.layers, bucket: s.base.bucket}, s.meta)
}

// acquire returns the current state, whose base must be released; nil after Close.
func (db *DB) acquire() *state {
	for {
		s := db.state.Load()
		switch {
		case s == nil:
			return nil
		case s.base == nil:
			<-s.ready
		case s.base.retain():
			return s
		}
		// The state was replaced meanwhile, so load its successor.
	}
}

// Update calls fn in a transaction, and keeps its writes together with m as fn left it. Views see
// them when Update returns, and the next flush writes them to the file. If fn fails, nothing is
// written. Update waits if flushing does not keep up. While the disk is full, the file stays
// unchanged and more changes are held in memory.
func (db *DB) Update(fn func(tx storage.Tx, m *Meta) error) error {
	db.writing.Lock()
	defer db.writing.Unlock()
	s, err := db.awaitSpace()
	if err != nil {
		return err
	}
	own := s.active.copy()
	m := s.meta
	m.Configuration = nil
	if err := fn(newTransaction(own, s.frozen, s.base.bucket), &m); err != nil {
		return err
	}
	if m.Configuration == nil {
		m.Configuration, m.ConfiguredAt = s.meta.Configuration, s.meta.ConfiguredAt
	} else {
		m.Configuration = bytes.Clone(m.Configuration)
	}
	db.state.Store(newState(s.base, s.frozen, own, m))
	db.flusher.wrote(db.full(own, 1))
	return nil
}

// awaitSpace returns the current state once it can accept more writes. The caller holds writing.
func (db *DB) awaitSpace() (*state, error) {
	for {
		s := db.state.Load()
		switch {
		case db.failed != nil:
			return nil, db.failed
		case s == nil:
			return nil, storage.ErrClosed
		case db.cfg.ReadOnly:
			return nil, fmt.Errorf("write state file %s: it is open for reading only", db.cfg.Path)
		case s.frozen == nil || !db.full(s.active, db.patience()):
			return s, nil
		case db.short != nil: // do not wait for a full disk
			return nil, db.short
		}
		db.space.Wait()
	}
}

// patience returns how many flushes' worth of changes may accumulate in memory during a flush. The
// caller holds writing.
func (db *DB) patience() int64 {
	if db.short != nil {
		return fullFlushes
	}
	return 2
}

// WriteAge returns how long the current write to the state file has taken, or 0 if there is none.
// Computation before the write does not count.
func (db *DB) WriteAge() time.Duration { return db.underway.Age() }

// Size of the file in bytes.
func (db *DB) Size() int64 {
	info, err := os.Stat(db.cfg.Path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// ErrLost means that the state file was replaced and the new one is unusable. The DB is then
// closed.
var ErrLost = errors.New("replace state")

// Replace replaces this file, and all unflushed changes, with the file at path. Open views keep the
// old file, which is closed in the background after the last of them. Replace must not wait for
// them, because a snapshot in progress may in turn be waiting for Replace's caller. If Replace
// fails before the rename, the old file stays in use; if it fails after, the DB is closed.
func (db *DB) Replace(path string) error {
	db.flushing.Lock()
	defer db.flushing.Unlock()
	db.writing.Lock()
	defer db.writing.Unlock()
	if db.noted != nil {
		db.noted.void = true
	}
	return db.replace(path)
}

// replace is Replace for a caller that holds flushing and writing.
func (db *DB) replace(path string) error {
	db.underway.Begin()
	defer db.underway.Done()
	// gofail: var replaceBeforeRename struct{}
	err := db.cfg.Fault.Before("rename", db.cfg.Path)
	if err == nil {
		err = os.Rename(path, db.cfg.Path)
	}
	if err != nil {
		return fmt.Errorf("replace state: %w", Refused("rename", db.cfg.Path, err))
	}
	// gofail: var replaceAfterRename struct{}
	err = db.cfg.Fault.SyncDir(filepath.Dir(db.cfg.Path))
	var fresh *file
	var b *base
	if err == nil {
		fresh, err = openBolt(db.cfg)
	}
	if err == nil {
		if b, err = newBase(fresh); err != nil {
			err = errors.Join(err, fresh.Close())
			fresh = nil
		}
	}
	var next *state
	if err == nil {
		next = newState(b, nil, newLayer(), b.meta.Meta)
	} else {
		err = fmt.Errorf("%w: %w", ErrLost, err)
	}
	// gofail: var replaceBeforeSwap struct{}
	old := db.file
	db.file, db.postponed, db.short = fresh, nil, nil
	if before := db.state.Swap(next); before != nil {
		before.base.release()
	}
	if old != nil {
		db.retired.Go(func() {
			old.views.Wait()
			_ = old.Close() // The file is already unlinked, so an error loses nothing.
		})
	}
	return err
}

func readMeta(tx *bbolt.Tx) (FileMeta, error) {
	bucket := tx.Bucket(metaBucket)
	m := FileMeta{Meta: Meta{Configuration: bucket.Get(configurationKey), Format: storage.FirstFormat}}
	if format := bucket.Get(formatKey); len(format) == 1 {
		m.Format = int(format[0])
	}
	applied := bucket.Get(appliedKey)
	if applied == nil {
		return m, nil
	}
	if len(applied) != 32 {
		return m, fmt.Errorf("state file: applied index has %d bytes, want 32", len(applied))
	}
	m.Index = binary.BigEndian.Uint64(applied[0:])
	m.Term = binary.BigEndian.Uint64(applied[8:])
	m.Digest[0] = binary.BigEndian.Uint64(applied[16:])
	m.Digest[1] = binary.BigEndian.Uint64(applied[24:])
	// A release that does not know this key updates the other keys, and leaves this one stale.
	if at := bucket.Get(configuredKey); len(at) == 16 && binary.BigEndian.Uint64(at[8:]) == m.Index {
		m.ConfiguredAt = binary.BigEndian.Uint64(at)
	}
	return m, nil
}

func writeMeta(tx *bbolt.Tx, m FileMeta) error {
	bucket := tx.Bucket(metaBucket)
	applied := make([]byte, 0, 32)
	applied = binary.BigEndian.AppendUint64(applied, m.Index)
	applied = binary.BigEndian.AppendUint64(applied, m.Term)
	applied = binary.BigEndian.AppendUint64(applied, m.Digest[0])
	applied = binary.BigEndian.AppendUint64(applied, m.Digest[1])
	if err := bucket.Put(appliedKey, applied); err != nil {
		return fmt.Errorf("write applied index: %w", err)
	}
	if format := []byte{byte(m.Format)}; m.Format != 0 && !bytes.Equal(bucket.Get(formatKey), format) {
		if err := bucket.Put(formatKey, format); err != nil {
			return fmt.Errorf("write format: %w", err)
		}
	}
	if m.Configuration == nil {
		return nil
	}
	if err := bucket.Put(configurationKey, m.Configuration); err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	configured := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.ConfiguredAt), m.Index)
	if err := bucket.Put(configuredKey, configured); err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	return nil
}
