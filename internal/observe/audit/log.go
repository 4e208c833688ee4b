package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// queueRecords is the maximum number of records that wait for the disk.
	queueRecords = 4096
	// syncInterval is how often the file is synced, and how often a failed write is retried.
	syncInterval = time.Second
	// lockTimeout is how long Open waits for the previous process to release the folder's lock.
	lockTimeout  = 5 * time.Second
	lockInterval = 50 * time.Millisecond
)

// Config sets where a node's audit log is, and what happens when it is full.
type Config struct {
	config.Audit
	// Node is the node's name in the records.
	Node string
	// InjectFault is called before each write. If it returns an error, the write fails with that error.
	// It is nil except in tests.
	InjectFault func(path string) error
}

// Log is a node's audit log. It is safe for concurrent use.
type Log struct {
	cfg     Config
	logger  *slog.Logger
	queue   chan Record
	lost    atomic.Uint64 // not yet reported by a Gap
	failing atomic.Bool   // writes to the disk are failing
	stop    chan struct{}
	once    sync.Once
	done    chan struct{}
	// closeErr is set before done is closed.
	closeErr error
	// head is the newest line on disk. finished carries the last line of each completed file.
	head     atomic.Pointer[Head]
	finished chan Head

	written, dropped *metrics.Counter
	lock             *os.File
	// w and short belong to the writer goroutine. short is true if the disk space that w should keep in reserve for a
	// full disk is used up, or could not be reserved.
	w     writer
	short bool
}

// Open locks the folder, finds the end of the audit log, and continues there. A full disk is not an
// error: the configuration decides what happens then.
func Open(cfg Config, logger *slog.Logger, set *metrics.Set) (*Log, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the audit folder: %w", err)
	}
	held, err := lock(cfg.Dir)
	for begun := time.Now(); errors.Is(err, ErrInUse) && time.Since(begun) < lockTimeout; held, err = lock(cfg.Dir) {
		<-time.After(lockInterval)
	}
	if err != nil {
		return nil, fmt.Errorf("open the audit folder: %w", err)
	}
	l := &Log{
		cfg: cfg, logger: logger.With("component", "audit"), lock: held,
		queue: make(chan Record, queueRecords), stop: make(chan struct{}), done: make(chan struct{}), finished: make(chan Head, 1),
		written: set.GetOrCreateCounter("oprc_audit_records_total"), dropped: set.GetOrCreateCounter("oprc_audit_lost_records_total"),
	}
	set.GetOrCreateGauge("oprc_audit_failing", func() float64 {
		if l.failing.Load() {
			return 1
		}
		return 0
	})
	if err := l.w.open(cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("open the audit folder: %w", err), held.Close())
	}
	l.short = !l.w.reserve()
	l.failing.Store(l.short)
	l.Append(Record{Event: Opened})
	go l.run()
	return l, nil
}

// RefusesChanges reports whether changes must be refused because they could not be recorded.
func (l *Log) RefusesChanges() bool {
	return l.cfg.OnFull == config.AuditRefuse && (l.failing.Load() || len(l.queue) > queueRecords/2)
}

// RequiresIntent reports whether a change must be recorded before it is made.
func (l *Log) RequiresIntent() bool { return l.cfg.OnFull == config.AuditRefuse }

// RecordsReads reports whether reads are recorded too.
func (l *Log) RecordsReads() bool { return l.cfg.Reads }

// Append stamps a record with the current time and queues it for writing. It never blocks. If it returns false, the
// queue was full, and the record was counted as lost.
func (l *Log) Append(r Record) bool {
	r.Time, r.Node = time.Now().UTC(), l.cfg.Node
	select {
	case l.queue <- r:
		return true
	default:
		l.lose(1)
		return false
	}
}

func (l *Log) lose(n uint64) {
	l.dropped.AddInt64(int64(n)) //nolint:gosec // a count
	if l.lost.Add(n) == n {
		l.logger.Error("audit records are being lost; a later one will say how many", "dir", l.cfg.Dir)
	}
}

// Head returns the newest line on disk.
func (l *Log) Head() Head {
	if head := l.head.Load(); head != nil {
		return *head
	}
	return Head{}
}

// FinishedFiles returns a channel that receives the sequence number and hash of a file's last line whenever the log
// moves on to a new file. A slow receiver misses some.
func (l *Log) FinishedFiles() <-chan Head { return l.finished }

// Close writes the pending records, as far as the disk accepts them, and stops the writer.
func (l *Log) Close() error {
	l.once.Do(func() {
		l.Append(Record{Event: Closed})
		close(l.stop)
	})
	<-l.done
	return l.closeErr
}

// run writes the queued records until Close. It is the only goroutine that writes the files.
func (l *Log) run() {
	defer close(l.done)
	tick := time.NewTicker(syncInterval)
	defer tick.Stop()
	for {
		select {
		case r := <-l.queue:
			l.take(r)
			l.flush()
		case <-tick.C:
			l.short = !l.w.reserve()
			l.flush()
			l.sync()
		case <-l.stop:
			for len(l.queue) > 0 {
				l.take(<-l.queue)
			}
			l.flush()
			l.sync()
			if l.w.pending() {
				l.logger.Error("the newest audit records were not written", "dir", l.cfg.Dir)
			}
			l.closeErr = errors.Join(l.w.close(), l.lock.Close())
			return
		}
	}
}

// take adds a record, and those queued behind it, to the batch. While writes fail, records stay in
// the queue, which eventually fills up.
func (l *Log) take(r Record) {
	for {
		if lost := l.lost.Swap(0); lost > 0 {
			l.add(Record{Time: r.Time, Node: l.cfg.Node, Event: Gap, Lost: lost})
		}
		l.add(r)
		if l.w.full() {
			return
		}
		select {
		case r = <-l.queue:
		default:
			return
		}
	}
}

func (l *Log) add(r Record) {
	if err := l.w.add(r); err != nil { // encoding strings and numbers cannot fail
		l.logger.Error("an audit record cannot be written", "route", r.Route, "err", err)
		l.lose(1)
	}
}

// flush writes the batch. A failed write is retried until it succeeds, and nothing else is written
// before that.
func (l *Log) flush() {
	for {
		had := l.w.reserved
		err := l.replaceVanished()
		if err == nil {
			err = l.w.flush()
		}
		l.short = l.short || had && !l.w.reserved
		if failing := err != nil || l.short; l.failing.Swap(failing) != failing {
			if failing {
				l.logger.Error("no room for audit records", "dir", l.cfg.Dir, "on_full", string(l.cfg.OnFull), "err", err)
			} else {
				l.logger.Info("there is room for audit records again", "dir", l.cfg.Dir)
			}
		}
		if err == nil {
			l.written.AddInt64(int64(l.w.taken()))
			if last := l.w.finished; last.Sequence > 0 {
				l.w.finished = Head{}
				select {
				case l.finished <- last:
				default:
				}
			}
			return
		}
		select {
		case <-l.stop:
			return
		case <-time.After(syncInterval):
		}
	}
}

func (l *Log) sync() {
	if err := l.w.sync(); err != nil {
		l.logger.Error("audit records may not survive a power loss", "dir", l.cfg.Dir, "err", err)
		return
	}
	if !l.w.pending() {
		head := l.w.onDisk
		l.head.Store(&head)
	}
}
