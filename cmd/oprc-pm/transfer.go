package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
)

// writerFunc makes an io.Writer of a function.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// meter reports the bytes that pass through it, a few times a second.
type meter struct {
	io.Reader
	out  io.Writer
	now  func() time.Time
	n    int64
	next time.Time
	told bool
	// of follows the amount.
	of string
}

func (r *meter) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.n += int64(n)
	now := r.now()
	if r.next.IsZero() {
		r.next = now.Add(time.Second)
	}
	if now.After(r.next) {
		r.next, r.told = now.Add(time.Second/2), true
		_, _ = fmt.Fprintf(r.out, "\r%.1f MiB%s", float64(r.n)/(1<<20), r.of)
	}
	return n, err
}

func (r *meter) end() {
	if r.told {
		_, _ = fmt.Fprintln(r.out)
	}
}

// uploadModule sends a file, and shows the progress. The server refuses it unless it has the id.
func (p *program) uploadModule(ctx context.Context, c *client.Client, id, path string, size int64) error {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // opened read-only
	shown := &meter{Reader: file, out: unescaping(p.err), now: p.now, of: fmt.Sprintf(" of %.1f MiB uploaded", float64(size)/(1<<20))}
	defer shown.end()
	return c.PutModule(ctx, id, shownFile{shown, file})
}

// shownFile is a file whose progress begins again with each attempt to upload it.
type shownFile struct {
	*meter
	file *os.File
}

// Seek implements io.Seeker.
func (f shownFile) Seek(offset int64, whence int) (at int64, err error) {
	f.n, err = f.file.Seek(offset, whence)
	return f.n, err
}

// snapshotStall is how long a server may be silent while it sends a backup.
const snapshotStall = 2 * time.Minute
