package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

// FsyncName is the name of the subject that measures the disk.
const FsyncName = "fsync"

// Fsync measures the limit of the disk: it writes groups of records sequentially to a file and
// syncs them. Like the segments of a fast log, the file is preallocated; when it is full, writing
// wraps around. Fsync runs in this process, so its CPU time counts as the load generator's.
type Fsync struct {
	path  string
	file  *os.File
	size  int
	group int
	// turn is held by the current writer.
	turn chan struct{}
	// at is where the next group goes; last and lastAt are the previous group and its offset. The
	// holder of turn owns them.
	at     int64
	last   []byte
	lastAt int64

	mu sync.Mutex // guards what follows
	// users is the number of open sessions.
	users int
	// gathering is the group that is not full yet.
	gathering *syncGroup
}

// syncGroup is one write and one sync.
type syncGroup struct {
	records []byte
	members int
	// done is closed when the records are on disk, or when the write has failed with err.
	done chan struct{}
	err  error
}

// fsyncSegment is the minimum size of the file.
const fsyncSegment = 16 << 20

// NewFsync creates a file in dir for records of size bytes, which are synced in groups of group.
func NewFsync(dir string, size, group int) (*Fsync, error) {
	if size < 1 || size > maxDocumentBytes {
		return nil, fmt.Errorf("record size is %d bytes, must be 1 to %d", size, maxDocumentBytes)
	}
	if group < 1 || group > maxClients {
		return nil, fmt.Errorf("group is %d records, must be 1 to %d", group, maxClients)
	}
	f := &Fsync{path: filepath.Join(dir, "fsync.log"), size: size, group: group, turn: make(chan struct{}, 1)}
	if err := f.open(max(fsyncSegment, int64(size*group))); err != nil {
		return nil, fmt.Errorf("make file to sync: %w", err)
	}
	return f, nil
}

func (f *Fsync) open(size int64) (err error) {
	if f.file, err = os.OpenFile(f.path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600); err != nil {
		return err
	}
	zeros := make([]byte, 1<<20)
	for at := int64(0); at < size; at += int64(len(zeros)) {
		if _, err := f.file.WriteAt(zeros, at); err != nil {
			return errors.Join(err, f.Close())
		}
	}
	if err := f.file.Sync(); err != nil {
		return errors.Join(err, f.Close())
	}
	return nil
}

// Close removes the file.
func (f *Fsync) Close() error {
	err := errors.Join(f.file.Close(), os.Remove(f.path))
	if err != nil {
		return fmt.Errorf("remove file to sync: %w", err)
	}
	return nil
}

// Subject turns f into a subject. The records are documents, and each client has its own.
func (f *Fsync) Subject(name string) (*Subject, error) {
	if _, err := newTemplate("fsync", f.size); err != nil {
		return nil, err
	}
	return &Subject{
		Name:   name,
		Labels: map[string]string{"workload": "put", "target": FsyncName, "group": strconv.Itoa(f.group)},
		Open: func(i int) Session {
			f.mu.Lock()
			f.users++
			f.mu.Unlock()
			s := &fsyncSession{log: f}
			s.record, s.err = newTemplate(fmt.Sprintf("fsync-%07d", i), f.size)
			return s
		},
		Verify: func(context.Context) error { return f.verify() },
	}, nil
}

// verify reads the last group back.
func (f *Fsync) verify() error {
	got := make([]byte, len(f.last))
	if _, err := f.file.ReadAt(got, f.lastAt); err != nil {
		return fmt.Errorf("read back: %w", err)
	}
	if len(got) == 0 || !bytes.Equal(got, f.last) {
		return Wrongf("read back", "not the %d bytes that were written last", len(f.last))
	}
	return nil
}

// fsyncSession is a client of the disk.
type fsyncSession struct {
	log    *Fsync
	record *template
	err    error
	seq    uint64
	body   []byte
	closed bool
}

// Do adds a record to the current group and waits until the group is on disk. The client that fills
// the group writes it.
func (s *fsyncSession) Do(ctx context.Context, _ time.Time) error {
	if s.err != nil {
		return s.err
	}
	s.seq++
	s.body = s.record.appendVersion(s.body[:0], s.seq)
	group, full := s.log.add(s.body)
	if full {
		s.log.write(group)
		return group.err
	}
	select {
	case <-group.done:
		return group.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Close writes the current group if it was only waiting for this session.
func (s *fsyncSession) Close() {
	if s.closed {
		return
	}
	s.closed = true
	if group := s.log.leave(); group != nil {
		s.log.write(group)
	}
}

// add appends a record to the current group and reports whether the group is now full. If so, the
// caller must write it.
func (f *Fsync) add(record []byte) (group *syncGroup, full bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gathering == nil {
		f.gathering = &syncGroup{records: make([]byte, 0, f.size*min(f.group, f.users)), done: make(chan struct{})}
	}
	group = f.gathering
	group.records = append(group.records, record...)
	group.members++
	return group, f.takeFull() != nil
}

// leave ends a session. It returns the current group if that is now full.
func (f *Fsync) leave() *syncGroup {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.users--
	return f.takeFull()
}

// takeFull returns the current group if no more records can join it. The caller holds mu.
func (f *Fsync) takeFull() *syncGroup {
	group := f.gathering
	if group == nil || group.members < min(f.group, f.users) {
		return nil
	}
	f.gathering = nil
	return group
}

// write writes a group to disk and wakes its members.
func (f *Fsync) write(group *syncGroup) {
	defer close(group.done)
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	if f.at+int64(len(group.records)) > max(fsyncSegment, int64(f.size*f.group)) {
		f.at = 0
	}
	if _, err := f.file.WriteAt(group.records, f.at); err != nil {
		group.err = fmt.Errorf("write records: %w", err)
		return
	}
	if err := syncData(f.file); err != nil {
		group.err = fmt.Errorf("sync records: %w", err)
		return
	}
	f.last, f.lastAt = group.records, f.at
	f.at += int64(len(group.records))
}
