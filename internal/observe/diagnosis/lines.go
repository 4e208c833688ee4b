package diagnosis

import (
	"bytes"
	"context"
	"io"
	"sync"
)

const (
	// KeptLines is the number of log lines that are kept, and keptLineBytes the maximum length of
	// each.
	KeptLines     = 1000
	keptLineBytes = 4 << 10
)

// LogBuffer forwards log lines and keeps the most recent ones. Create it with NewLogBuffer.
type LogBuffer struct {
	out io.Writer

	mu sync.Mutex // guards the fields below
	// kept is a ring buffer. Once it holds KeptLines, next is the index of the oldest line.
	kept [][]byte
	next int
}

// NewLogBuffer returns a LogBuffer that forwards the lines to out.
func NewLogBuffer(out io.Writer) *LogBuffer { return &LogBuffer{out: out} }

// Write implements io.Writer. Each call is a line.
func (l *LogBuffer) Write(line []byte) (int, error) {
	kept := bytes.Clone(line[:min(len(line), keptLineBytes)])
	if len(kept) < len(line) {
		kept = append(kept, "…\n"...)
	}
	l.mu.Lock()
	if len(l.kept) < KeptLines {
		l.kept = append(l.kept, kept)
	} else {
		l.kept[l.next] = kept
		l.next = (l.next + 1) % KeptLines
	}
	l.mu.Unlock()
	return l.out.Write(line)
}

// Copy writes the kept lines, the oldest first.
func (l *LogBuffer) Copy(_ context.Context, w io.Writer) error {
	l.mu.Lock()
	lines := append(append([][]byte{}, l.kept[l.next:]...), l.kept[:l.next]...)
	l.mu.Unlock()
	_, err := w.Write(bytes.Join(lines, nil))
	return err
}
