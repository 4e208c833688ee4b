package statebackup

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
)

// progress tracks the backup in progress. The zero value means that there is none.
type progress struct{ now atomic.Pointer[step] }

// step is one phase of a running backup: reading the state, writing the file, or reading the file back.
type step struct {
	model.RunningBackup
	done atomic.Int64
}

// Write implements io.Writer by counting the bytes.
func (s *step) Write(p []byte) (int, error) {
	s.done.Add(int64(len(p)))
	return len(p), nil
}

// begin starts the next step.
func (p *progress) begin(running model.RunningBackup) *step {
	s := &step{RunningBackup: running}
	p.now.Store(s)
	return s
}

func (p *progress) end() { p.now.Store(nil) }

// Running returns the progress of the backup that this node is creating, or nil if there is none.
func (m *Manager) Running() *model.RunningBackup {
	s := m.progress.now.Load()
	if s == nil {
		return nil
	}
	running := s.RunningBackup
	running.Done = s.done.Load()
	return &running
}

// watched is a destination that tracks how much of a backup has been written and read back.
type watched struct {
	destination.Destination
	progress *progress
	since    time.Time
	size     int64
}

func (w *watched) begin(what model.BackupStep) *step {
	return w.progress.begin(model.RunningBackup{Since: w.since, Destination: w.String(), Step: what, Size: w.size})
}

// Put implements Destination.
func (w *watched) Put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	w.size = size
	return w.Destination.Put(ctx, name, size, func(to io.Writer) error {
		return write(io.MultiWriter(to, w.begin(model.BackupWrites)))
	})
}

// Open implements Destination.
func (w *watched) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	s := w.begin(model.BackupChecks)
	source, err := w.Destination.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return &countedReader{source, s}, nil
}

type countedReader struct {
	io.ReadCloser
	step *step
}

// Read implements io.Reader.
func (r *countedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.step.done.Add(int64(n))
	return n, err
}
