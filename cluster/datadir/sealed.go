package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// A cluster's guarantees rest on the log and the vote, and neither bbolt nor raft-wal verifies a
// checksum on reads. So everything that Raft stores passes through here and is sealed with a
// checksum. A failed write stops the node: after a failed sync the disk's content is unknown, and a
// node that continued could acknowledge entries that it does not have.
//
// Unsealed entries and votes from older releases are read as they are, and those releases can read
// sealed ones.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errSeal is a checksum mismatch.
var errSeal = errors.New("its checksum differs, the disk changed it")

// EntryOverhead is the approximate size of a log entry without its data.
const EntryOverhead = 64

// diskWatch collects what the stores observe about their disk.
type diskWatch struct {
	// fault, if not nil, is called before file operations, for tests.
	fault bolt.Fault
	// logged and voted track the current write to the log, and to term and vote. The two may
	// overlap.
	logged, voted bolt.Underway
	// failed is called for the first failed write, and when damage is found. It is nil while only
	// Open uses the stores.
	failed atomic.Pointer[func(error)]
	// broken: a write failed, so the disk's content is unknown.
	broken atomic.Bool
}

// fail stops the node. It reports whether there is a node to stop.
func (w *diskWatch) fail(err error) bool {
	failed := w.failed.Load()
	if failed == nil {
		return false
	}
	(*failed)(err)
	return true
}

// sealedLog is a log store with a checksum on each entry.
type sealedLog struct {
	inner raft.LogStore
	file  string
	disk  *diskWatch
	// held is nil for a store that detects the loss of its end by itself.
	held *heldMark
	// space manages the space of a segmented log; nil for other logs.
	space *segmentSpace
	// cut: entries at the end were deleted, and none were stored since.
	cut atomic.Bool
}

var _ raft.MonotonicLogStore = (*sealedLog)(nil)

// IsMonotonic implements raft.MonotonicLogStore.
func (l *sealedLog) IsMonotonic() bool {
	m, ok := l.inner.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// FirstIndex implements raft.LogStore.
func (l *sealedLog) FirstIndex() (index uint64, err error) {
	err = l.read(func() error { index, err = l.inner.FirstIndex(); return err })
	return index, err
}

// LastIndex implements raft.LogStore.
func (l *sealedLog) LastIndex() (index uint64, err error) {
	err = l.read(func() error { index, err = l.inner.LastIndex(); return err })
	return index, err
}

// read adds the file name to a read error. It also catches faults of the memory mapping, which
// happen on the library's goroutines, where nothing else would catch them.
func (l *sealedLog) read(part func() error) error {
	err := survive(part)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		err = fmt.Errorf("read %s: %w", l.file, err)
	}
	return err
}

// GetLog implements raft.LogStore. On damage the library would panic without naming the file, so
// GetLog reports a node fault instead.
func (l *sealedLog) GetLog(index uint64, entry *raft.Log) error {
	err := survive(func() error { return l.inner.GetLog(index, entry) })
	if errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if err == nil {
		err = checkSeal(index, entry)
	}
	if err == nil {
		return nil
	}
	err = fmt.Errorf("read log entry %d from %s: %w", index, l.file, err)
	if l.disk.fail(err) {
		runtime.Goexit() // one of the library's goroutines, which are waited for
	}
	return err
}

// StoreLog implements raft.LogStore.
func (l *sealedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *sealedLog) StoreLogs(entries []*raft.Log) error {
	// gofail: var logBeforeStore struct{}
	l.disk.logged.Begin()
	defer l.disk.logged.Done()
	copies := make([]raft.Log, len(entries))
	sealed := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		copies[i] = *entry // the caller shares it with others
		copies[i].Extensions = sealOf(entry)
		sealed[i] = &copies[i]
	}
	err := l.disk.fault.Before("write", l.file)
	if err == nil {
		err = l.inner.StoreLogs(sealed)
	}
	if err == nil {
		err = l.disk.fault.Before("sync", l.file)
	}
	if err == nil {
		l.cut.Store(false)
		return l.held.appended(entries) // a failure stops the node
	}
	if errors.Is(err, ErrNoSpace) && !l.cut.Load() {
		// The log is unchanged, as the library assumes, and the library retries. But if it has just
		// deleted entries, it would keep counting them.
		return bolt.Refused("write", l.file, err)
	}
	return l.written(l.space.explain(err))
}

// DeleteRange implements raft.LogStore.
func (l *sealedLog) DeleteRange(first, last uint64) error {
	// gofail: var logBeforeDelete struct{}
	end, err := l.LastIndex()
	if err == nil && last >= end {
		err = l.held.deleting(first)
	}
	if err != nil {
		return err
	}
	if last >= end {
		l.cut.Store(true)
	}
	err = l.disk.fault.Before("write", l.file)
	if err == nil {
		err = l.inner.DeleteRange(first, last)
	}
	return l.written(err)
}

func (l *sealedLog) written(err error) error {
	// gofail: var logAfterStore struct{}
	if err == nil {
		return nil
	}
	err = bolt.Refused("write", l.file, err)
	l.disk.broken.Store(true)
	l.disk.fail(err)
	return err
}

// A seal is a version and the CRC-32C of index, term, type and data.
const sealVersion = storage.SealFormat

func sealOf(entry *raft.Log) []byte {
	return binary.BigEndian.AppendUint32([]byte{sealVersion}, entrySum(entry))
}

func entrySum(entry *raft.Log) uint32 {
	head := make([]byte, 0, 17)
	head = binary.BigEndian.AppendUint64(head, entry.Index)
	head = binary.BigEndian.AppendUint64(head, entry.Term)
	head = append(head, byte(entry.Type))
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, entry.Data)
}

// checkSeal verifies an entry that was read, and removes the seal.
func checkSeal(index uint64, entry *raft.Log) error {
	seal := entry.Extensions
	entry.Extensions = nil
	switch {
	case entry.Index != index:
		return fmt.Errorf("it says that it is entry %d", entry.Index)
	case len(seal) == 0:
		return nil // unsealed, from an older release
	case len(seal) != 5 || seal[0] != sealVersion || binary.BigEndian.Uint32(seal[1:]) != entrySum(entry):
		return errSeal
	}
	return nil
}

// sealedStable is the store of term and vote with a checksum on each value.
type sealedStable struct {
	inner raft.StableStore
	file  string
	disk  *diskWatch
	// again is the stored term, which the library writes back first; nil once it has.
	again atomic.Pointer[uint64]
}

var _ raft.StableStore = (*sealedStable)(nil)

// voteMark separates a value from its checksum. The text that Raft stores here has no zero byte.
// The mark has two, so that one remains if the disk corrupts the other.
var voteMark = []byte{0, 'c', 'r', 'c', 0}

func stableSum(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value))
}

// Get implements raft.StableStore.
func (s *sealedStable) Get(key []byte) ([]byte, error) {
	stored, err := s.inner.Get(key)
	if err != nil {
		return nil, err
	}
	at := len(stored) - len(voteMark) - crc32.Size
	if at < 0 || !bytes.Equal(stored[at:at+len(voteMark)], voteMark) {
		if bytes.IndexByte(stored, 0) >= 0 {
			return nil, s.damaged(key)
		}
		return stored, nil // unsealed, from an older release
	}
	value := stored[:at]
	if !bytes.Equal(stored[at+len(voteMark):], stableSum(key, value)) {
		return nil, s.damaged(key)
	}
	return value, nil
}

// Set implements raft.StableStore.
func (s *sealedStable) Set(key, value []byte) error {
	return s.set(key, append(append(bytes.Clone(value), voteMark...), stableSum(key, value)...))
}

// GetUint64 implements raft.StableStore.
func (s *sealedStable) GetUint64(key []byte) (uint64, error) {
	stored, err := s.inner.Get(key)
	if err != nil {
		return 0, err
	}
	switch {
	case len(stored) == 8: // unsealed, from an older release
	case len(stored) == 8+crc32.Size && bytes.Equal(stored[8:], stableSum(key, stored[:8])):
	default:
		return 0, s.damaged(key)
	}
	return binary.BigEndian.Uint64(stored), nil
}

// currentTerm is the library's key of the term.
const currentTerm = "CurrentTerm"

// termOfBootstrap is the term that the library sets during bootstrap, the only place where it
// handles a failure. Elsewhere it panics if the term cannot be stored.
const termOfBootstrap = 1

// SetUint64 implements raft.StableStore. Releases without seals read the first eight bytes.
func (s *sealedStable) SetUint64(key []byte, value uint64) error {
	// gofail: var stableBeforeSet struct{}
	isTerm := string(key) == currentTerm
	if isTerm && s.isThere(value) {
		return nil
	}
	number := binary.BigEndian.AppendUint64(nil, value)
	err := s.set(key, append(number, stableSum(key, number)...))
	if err != nil && s.disk.failed.Load() != nil && isTerm && value != termOfBootstrap {
		runtime.Goexit() // one of the library's goroutines, which are waited for
	}
	return err
}

// isThere reports whether the library is rewriting a term that is already stored, at a point where
// a failed write would make it panic: at startup, before anything else sets a term, and right after
// a bootstrap. In all other cases the term is written, because several of the library's goroutines
// set it.
func (s *sealedStable) isThere(term uint64) bool {
	if again := s.again.Swap(nil); again != nil && *again == term {
		return true
	}
	if term != termOfBootstrap {
		return false
	}
	stored, err := s.GetUint64([]byte(currentTerm))
	return err == nil && stored == term
}

// keepTerm rewrites the stored term, as the library does at startup. Call it before the library
// starts.
func (s *sealedStable) keepTerm() error {
	term, err := s.GetUint64([]byte(currentTerm))
	if err == nil {
		err = s.SetUint64([]byte(currentTerm), term)
	}
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		term, err = 0, nil // the library treats it the same way
	}
	if err == nil {
		s.again.Store(&term)
	}
	return err
}

func (s *sealedStable) set(key, stored []byte) error {
	s.disk.voted.Begin()
	defer s.disk.voted.Done()
	err := s.disk.fault.Before("write", s.file)
	if err == nil {
		err = s.inner.Set(key, stored)
	}
	if err == nil {
		err = s.disk.fault.Before("sync", s.file)
	}
	if err != nil {
		err = bolt.Refused("write", s.file, err)
		s.disk.broken.Store(true)
		s.disk.fail(err)
	}
	return err
}

func (s *sealedStable) damaged(key []byte) error {
	return fmt.Errorf("read %s from %s: %w", key, s.file, errSeal)
}
