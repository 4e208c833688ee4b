package node

import (
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// logLines limits the number of queued lines.
	logLines = 8192
	// logFlushTimeout is how long the program waits at exit for the queued lines to be written.
	logFlushTimeout = 2 * time.Second
)

// LogWriter queues log lines and writes them from its own goroutine, so that nothing blocks on the
// log's reader. Otherwise a full pipe would stop Raft and the API at their next log line. If the
// queue is full, lines are dropped, and their number is logged later.
type LogWriter struct {
	out     io.Writer
	lines   chan []byte
	dropped atomic.Uint64
	// reportDropped logs the number of dropped lines, directly to out.
	reportDropped func(count uint64)

	closeOnce  sync.Once
	stop, done chan struct{}
}

// NewLogWriter starts the writer; Close stops it.
func NewLogWriter(out io.Writer) *LogWriter {
	w := &LogWriter{out: out, lines: make(chan []byte, logLines), stop: make(chan struct{}), done: make(chan struct{})}
	w.reportDropped = func(count uint64) {
		slog.New(slog.NewTextHandler(out, nil)).Warn("log lines were dropped because the output was blocked", "count", count)
	}
	go w.run()
	return w
}

// Write implements io.Writer. It never blocks and never fails.
func (w *LogWriter) Write(line []byte) (int, error) {
	select {
	case w.lines <- append([]byte(nil), line...):
	default:
		w.dropped.Add(1)
	}
	return len(line), nil
}

func (w *LogWriter) run() {
	defer close(w.done)
	told := uint64(0)
	for {
		select {
		case line := <-w.lines:
			told = w.write(line, told)
			continue
		default:
		}
		select {
		case line := <-w.lines:
			told = w.write(line, told)
		case <-w.stop:
			for len(w.lines) > 0 {
				told = w.write(<-w.lines, told)
			}
			return
		}
	}
}

// write writes one line, and reports lines dropped since the last report. Write errors are ignored,
// because there is nowhere to report them.
func (w *LogWriter) write(line []byte, told uint64) uint64 {
	_, _ = w.out.Write(line)
	dropped := w.dropped.Load()
	if dropped > told {
		w.reportDropped(dropped - told)
	}
	return dropped
}

// Close flushes the queue, as long as the reader accepts lines. If the reader is stuck, the
// goroutine lives until the program exits.
func (w *LogWriter) Close() {
	w.closeOnce.Do(func() { close(w.stop) })
	timer := time.NewTimer(logFlushTimeout)
	defer timer.Stop()
	select {
	case <-w.done:
	case <-timer.C:
	}
}
