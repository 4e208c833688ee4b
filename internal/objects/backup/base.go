package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
)

// An export through a guard (a sidecar in the data grid's pod) transfers only the lines that the node does not already
// have. The lines that the node has are called the base. The base consists of the partial export from an earlier failed
// attempt, followed by the newest backup.

// A node keeps the partial exports of at most maxPartials failed attempts, each for partialLife.
const maxPartials, partialLife = 64, 24 * time.Hour

// spooled is a temporary file without a name that holds a compressed export, or the beginning of one. The zero value
// has no file.
type spooled struct {
	file *os.File
	size int64
}

func (s spooled) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}

// partials keeps the partial exports of failed backup attempts, by backup folder. The zero value is ready for use.
type partials struct {
	// mu guards byFolder.
	mu       sync.Mutex
	byFolder map[string]partial
}

type partial struct {
	spooled
	expiry *time.Timer
}

// take removes the partial export of a folder, and returns it. The caller must close it.
func (p *partials) take(folder string) spooled {
	p.mu.Lock()
	defer p.mu.Unlock()
	kept, is := p.byFolder[folder]
	if is {
		kept.expiry.Stop()
		delete(p.byFolder, folder)
	}
	return kept.spooled
}

// keep takes ownership of s, and stores it as the folder's partial export. It closes s instead if the folder already
// has one at least as large, or if too many are stored.
func (p *partials) keep(folder string, s spooled) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch kept, is := p.byFolder[folder]; {
	case s.size <= kept.size, !is && len(p.byFolder) >= maxPartials:
		s.close()
		return
	case is:
		kept.expiry.Stop()
		kept.close()
	case p.byFolder == nil:
		p.byFolder = map[string]partial{}
	}
	p.byFolder[folder] = partial{s, time.AfterFunc(partialLife, func() { p.take(folder).close() })}
}

// clear closes all partial exports, which frees their disk space.
func (p *partials) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, kept := range p.byFolder {
		kept.expiry.Stop()
		kept.close()
	}
	clear(p.byFolder)
}

// base holds the earlier exports from which one backup attempt can copy unchanged lines.
type base struct {
	archive         *Archive
	folder          string
	isUsed          bool
	partial, newest spooled
}

// fetch implements objects.Output.FetchBase.
func (b *base) fetch(ctx context.Context) objects.BaseExports {
	b.isUsed, b.partial = true, b.archive.partials.take(b.folder)
	for i := 0; b.newest.file == nil && i < len(b.archive.Destinations); i++ {
		d := b.archive.Destinations[i]
		if err := b.download(ctx, d); err != nil && ctx.Err() == nil {
			b.archive.Logger.Warn("the last backup of objects cannot serve as a base", "destination", d.in(b.folder).String(), "err", err)
		}
	}
	return func() (texts []io.Reader) {
		for _, s := range []spooled{b.partial, b.newest} {
			if text, err := gzip.NewReader(io.NewSectionReader(s.file, 0, s.size)); err == nil { // it fails without a file
				texts = append(texts, text)
			}
		}
		return texts
	}
}

// download copies the newest backup at a destination to a local temporary file, because the export reads that backup
// three times, and may take hours.
func (b *base) download(ctx context.Context, d Destination) error {
	found, _, err := d.scan(ctx, b.folder)
	if found = slices.DeleteFunc(found, Backup.isAside); len(found) == 0 {
		return err
	}
	newest := found[len(found)-1]
	if dir, err := b.archive.TempDir(); err == nil {
		if spare, err := b.archive.SpareBytes(dir); err == nil && spare < spaceMargin+3*newest.Size {
			return errNoSpace // the new backup needs the room more
		}
	}
	copied, err := b.archive.spool(func(w io.Writer) error { return checkCopy(ctx, d.in(b.folder), newest, w) })
	if errors.Is(err, errDiffers) {
		b.archive.markDamaged(ctx, d, newest)
	}
	if err != nil {
		copied.close()
		return err
	}
	b.newest = copied
	return nil
}

// end takes ownership of own, the export that this attempt wrote. If the attempt used a base and no destination has
// stored the export, end keeps it as a base for the next attempt.
func (b *base) end(own spooled, isStored bool, cause error) {
	for _, s := range []spooled{own, b.partial} {
		if b.isUsed && !isStored {
			b.archive.partials.keep(b.folder, s)
		} else {
			s.close()
		}
	}
	if errors.Is(cause, errNoSpace) {
		b.archive.partials.clear()
	}
}

// spool calls write to fill a temporary file without a name. The caller must close the result, also after an error.
func (a *Archive) spool(write func(io.Writer) error) (s spooled, _ error) {
	dir, err := a.TempDir()
	if err == nil {
		s.file, err = destination.UnlinkedTempFile(dir)
	}
	if err != nil {
		return s, err
	}
	buffered := bufio.NewWriterSize(a.withinFreeSpace(dir, s.file), 64<<10)
	failed := cmp.Or(write(buffered), buffered.Flush())
	s.size, err = s.file.Seek(0, io.SeekCurrent)
	return s, cmp.Or(failed, err)
}

// Spool copies text to a temporary file without a name, and returns a reader of that file. The caller must close the
// reader.
func (a *Archive) Spool(text io.Reader) (io.ReadCloser, error) {
	s, err := a.spool(func(w io.Writer) error {
		_, err := io.Copy(w, text)
		return err
	})
	if err == nil {
		_, err = s.file.Seek(0, io.SeekStart)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s.file, nil
}
