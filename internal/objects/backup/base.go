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

// An export through a guard needs only the lines that its base lacks. The base is what has arrived in an earlier
// attempt, and the newest backup for the rest.

// A node keeps mostPartials files of failed attempts, each for partialLife.
const mostPartials, partialLife = 64, 24 * time.Hour

// spooled is a compressed export, or its beginning, in a file without a name. The zero value has no file.
type spooled struct {
	file *os.File
	size int64
}

func (s spooled) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}

// partials keeps what has arrived of failed attempts. The zero value is ready for use.
type partials struct {
	// mu guards byFolder.
	mu       sync.Mutex
	byFolder map[string]partial
}

type partial struct {
	spooled
	expiry *time.Timer
}

// take passes the file of a folder to the caller.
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

// keep takes a file over, unless the folder has a larger one.
func (p *partials) keep(folder string, s spooled) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch kept, is := p.byFolder[folder]; {
	case s.size <= kept.size, !is && len(p.byFolder) >= mostPartials:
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

// clear gives the room of all files back.
func (p *partials) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, kept := range p.byFolder {
		kept.expiry.Stop()
		kept.close()
	}
	clear(p.byFolder)
}

// base is that of one attempt.
type base struct {
	archive         *Archive
	folder          string
	isUsed          bool
	partial, newest spooled
}

// fetch implements objects.Output.Base.
func (b *base) fetch(ctx context.Context) objects.Base {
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

// download copies the newest backup of a destination, because the export reads it three times, and may take hours.
func (b *base) download(ctx context.Context, d Destination) error {
	found, _, err := d.scan(ctx, b.folder)
	if found = slices.DeleteFunc(found, Backup.isAside); len(found) == 0 {
		return err
	}
	newest := found[len(found)-1]
	if dir, err := b.archive.TempDir(); err == nil {
		if spare, err := b.archive.Spare(dir); err == nil && spare < roomMargin+3*newest.Size {
			return errNoRoom // the new backup needs the room more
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

// end takes the attempt's own file over, and keeps it for the next attempt if no destination has it.
func (b *base) end(own spooled, isStored bool, cause error) {
	for _, s := range []spooled{own, b.partial} {
		if b.isUsed && !isStored {
			b.archive.partials.keep(b.folder, s)
		} else {
			s.close()
		}
	}
	if errors.Is(cause, errNoRoom) {
		b.archive.partials.clear()
	}
}

// spool writes a file without a name. The caller must close it, also after an error.
func (a *Archive) spool(write func(io.Writer) error) (s spooled, _ error) {
	dir, err := a.TempDir()
	if err == nil {
		s.file, err = destination.NamelessFile(dir)
	}
	if err != nil {
		return s, err
	}
	buffered := bufio.NewWriterSize(a.withinRoom(dir, s.file), 64<<10)
	failed := cmp.Or(write(buffered), buffered.Flush())
	s.size, err = s.file.Seek(0, io.SeekCurrent)
	return s, cmp.Or(failed, err)
}

// Spool copies a text to a file without a name, which the caller must close.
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
