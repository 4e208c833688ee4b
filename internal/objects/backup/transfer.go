package backup

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// stallTimeout is how long a transfer may make no progress. It is long because an upload to S3 shows progress only
// after each part of 16 MiB.
const stallTimeout = 5 * time.Minute

var (
	errStalled = errors.New("the transfer stood still for five minutes")
	errDiffers = errors.New("the file differs from what was written")
	errNoSpace = model.Errorf(model.CodeDiskFull, "the backup does not fit: the disk would have less free space than the node needs (disk.alarm_percent, disk.alarm_bytes)")
)

type writerFunc func([]byte) (int, error)

// Write implements io.Writer.
func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// unlessStalled runs a transfer, and cancels it if nothing is written to moved for stallTimeout.
func unlessStalled(ctx context.Context, transfer func(ctx context.Context, moved io.Writer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer timer.Stop()
	err := transfer(ctx, writerFunc(func(p []byte) (int, error) {
		timer.Reset(stallTimeout)
		wait.Progress(ctx)()
		return len(p), ctx.Err()
	}))
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// put stores a file.
func (a *Archive) put(ctx context.Context, d Destination, folder, name string, size int64, content io.ReaderAt) error {
	if err := d.probe(ctx); err != nil {
		return err
	}
	return unlessStalled(ctx, func(ctx context.Context, moved io.Writer) error {
		return d.in(folder).Put(ctx, name, size, func(w io.Writer) error {
			if d.Directory != "" {
				w = a.withinFreeSpace(d.Directory, w)
			}
			_, err := io.Copy(w, io.TeeReader(io.NewSectionReader(content, 0, size), moved))
			return err
		})
	})
}

// spaceMargin is the disk space, in bytes, that a backup leaves free for other backups that write at the same time.
const spaceMargin = 32 << 20

// withinFreeSpace wraps the writer of a file in dir, so that writes fail before the disk gets full enough to raise the
// node's disk alarm. It checks the free space after each MiB.
func (a *Archive) withinFreeSpace(dir string, file io.Writer) io.Writer {
	const step = 1 << 20
	left := 0
	return writerFunc(func(p []byte) (int, error) {
		if left -= len(p); left < 0 {
			if spare, err := a.SpareBytes(dir); err != nil || spare < spaceMargin {
				return 0, cmp.Or(err, error(errNoSpace))
			}
			left = step
		}
		return file.Write(p)
	})
}

// read calls use with the content of a file.
func read(ctx context.Context, folder destination.Destination, name string, use func(io.Reader) error) error {
	return unlessStalled(ctx, func(ctx context.Context, moved io.Writer) error {
		file, err := folder.Open(ctx, name)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // only read
		return use(io.TeeReader(file, moved))
	})
}

// verify copies a file, and returns errDiffers if its SHA-256 is not sum.
func verify(ctx context.Context, folder destination.Destination, name, sum string, to io.Writer) error {
	return read(ctx, folder, name, func(r io.Reader) error {
		hash := sha256.New()
		_, err := io.Copy(io.MultiWriter(hash, to), r)
		if err == nil && hex.EncodeToString(hash.Sum(nil)) != sum {
			return errDiffers
		}
		return err
	})
}

// unpack writes the content of a compressed file to w.
func unpack(ctx context.Context, folder destination.Destination, name string, w io.Writer) error {
	return read(ctx, folder, name, func(r io.Reader) error {
		export, err := gzip.NewReader(r)
		if err == nil {
			_, err = io.Copy(w, export) //nolint:gosec // a node wrote the file, and nothing of it is held
		}
		return err
	})
}
