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

// The log and the vote are what a cluster's promises rest on, and neither bbolt nor
// raft-wal keeps a checksum of what it hands out again. So everything that Raft
// stores passes here and is sealed with one, and a write that fails ends the node:
// after a failed sync nobody knows what is on the disk, and a node that goes on
// could acknowledge what it does not have.
//
// Entries and votes of releases that sealed nothing are read as they are, and
// those releases read sealed ones.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errSeal is a checksum that differs.
var errSeal = errors.New("its checksum differs, the disk changed it")

// EntryOverhead is what an entry of the log takes beside its data, about.
const EntryOverhead = 64

// diskWatch is what the stores tell of their disk.
type diskWatch struct {
	// fault, if not nil, is asked before operations on files: for tests.
	fault bolt.Fault
	// logged and voted are the writes that are going on, to the log and to term and vote:
	// they may be beside each other.
	logged, voted bolt.Underway
	// failed is told of the first write that fails, and of damage that is found.
	// It is nil while nobody but Open uses the stores.
	failed atomic.Pointer[func(error)]
	// broken: a write failed, and what is on the disk is not known.
	broken atomic.Bool
}

// fail ends the node. It reports whether there is one.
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
	// held is nil for a store whose own checks find the loss of its end.
	held *heldMark
	// room is that of a log in segments, nil without one.
	room *segmentRoom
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

// read names the file in an error of reading it, which may be a fault of the mapping:
// it is met on goroutines of the library's, where nobody else would catch it.
func (l *sealedLog) read(part func() error) error {
	err := survive(part)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		err = fmt.Errorf("read %s: %w", l.file, err)
	}
	return err
}

// GetLog implements raft.LogStore. The library answers damage with a panic that
// says nothing of the file; here it is a fault of the node.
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
		return l.held.appended(entries) // a failure ends the node
	}
	if errors.Is(err, ErrNoRoom) && !l.cut.Load() {
		// The log is as it was, and the library knows it so: it tries again. But where it has
		// just deleted entries it goes on to count them.
		return bolt.Refused("write", l.file, err)
	}
	return l.written(l.room.explain(err))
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

// checkSeal verifies an entry that was read and takes the seal off.
func checkSeal(index uint64, entry *raft.Log) error {
	seal := entry.Extensions
	entry.Extensions = nil
	switch {
	case entry.Index != index:
		return fmt.Errorf("it says that it is entry %d", entry.Index)
	case len(seal) == 0:
		return nil // of a release that sealed nothing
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
	// again is the term that the library sets first, as it found it; nil once it has.
	again atomic.Pointer[uint64]
}

var _ raft.StableStore = (*sealedStable)(nil)

// voteMark separates a value from its checksum. What Raft stores here as text has
// no zero byte; of two one is left when the disk changes the other.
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
		return stored, nil // of a release that sealed nothing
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
	case len(stored) == 8: // of a release that sealed nothing
	case len(stored) == 8+crc32.Size && bytes.Equal(stored[8:], stableSum(key, stored[:8])):
	default:
		return 0, s.damaged(key)
	}
	return binary.BigEndian.Uint64(stored), nil
}

// currentTerm is the library's key of the term.
const currentTerm = "CurrentTerm"

// termOfBootstrap is what the library sets while it founds a cluster, where it
// takes a failure for an answer. Elsewhere it panics when the term cannot be kept.
const termOfBootstrap = 1

// SetUint64 implements raft.StableStore. Releases that sealed nothing read the
// first eight bytes.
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

// isThere reports whether the library sets a term for the second time, where it can
// only panic when the disk refuses: when it starts, before anybody else sets one, and
// right after it founded a cluster. Otherwise a term is always written: several
// goroutines of the library's set it.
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

// keepTerm writes the term that is there once more, as the library does when it
// starts. Call it before.
func (s *sealedStable) keepTerm() error {
	term, err := s.GetUint64([]byte(currentTerm))
	if err == nil {
		err = s.SetUint64([]byte(currentTerm), term)
	}
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		term, err = 0, nil // which is what the library takes it for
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
