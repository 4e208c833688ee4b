package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"errors"
	"net/http"

	"github.com/oprc/oprc-pm/internal/client"
)

// WriterFunc makes an io.Writer of a function.
type WriterFunc func([]byte) (int, error)

func (f WriterFunc) Write(b []byte) (int, error) { return f(b) }

// Meter reports the bytes that pass through it, a few times a second.
type Meter struct {
	io.Reader
	Out  io.Writer
	Now  func() time.Time
	N    int64
	next time.Time
	told bool
	// Of follows the amount.
	Of string
}

func (r *Meter) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.N += int64(n)
	now := r.Now()
	if r.next.IsZero() {
		r.next = now.Add(time.Second)
	}
	if now.After(r.next) {
		r.next, r.told = now.Add(time.Second/2), true
		_, _ = fmt.Fprintf(r.Out, "\r%.1f MiB%s", float64(r.N)/(1<<20), r.Of)
	}
	return n, err
}

// End ends the line of progress, if there is one.
func (r *Meter) End() {
	if r.told {
		_, _ = fmt.Fprintln(r.Out)
	}
}

// UploadModule sends a file, and shows the progress. The server refuses it unless it has the id.
func (p *Env) UploadModule(ctx context.Context, c *client.Client, id, path string, size int64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // opened read-only
	shown := &Meter{Reader: file, Out: Unescaping(p.Err), Now: p.Now, Of: fmt.Sprintf(" of %.1f MiB uploaded", float64(size)/(1<<20))}
	defer shown.End()
	return c.PutModule(ctx, id, shownFile{shown, file})
}

// shownFile is a file whose progress begins again with each attempt to upload it.
type shownFile struct {
	*Meter
	file *os.File
}

// Seek implements io.Seeker.
func (f shownFile) Seek(offset int64, whence int) (at int64, err error) {
	f.N, err = f.file.Seek(offset, whence)
	return f.N, err
}

// SnapshotStall is how long a server may be silent while it sends a backup.
const SnapshotStall = 2 * time.Minute

// WithBackup opens the backup file from or, if from is "", a new backup from the server.
func (p *Env) WithBackup(ctx context.Context, from string, fn func(io.Reader) error) error {
	if from != "" {
		file, err := os.Open(from)
		if err != nil {
			return Usagef("%v", err)
		}
		return errors.Join(fn(file), file.Close())
	}
	return p.WithClient(func(c *client.Client) error {
		response, err := c.Stream(ctx, client.Request{Method: http.MethodGet, Path: client.APIPath("cluster", "snapshot")}, SnapshotStall)
		if err != nil {
			return err
		}
		return errors.Join(fn(response.Body), response.Body.Close())
	})
}
