package changefeed

import (
	"bytes"
	"context"
	"os"
	"sync"
	"time"
	"unique"
)

// A feed stores the changed objects of a deployment, and a merge reads one site's changes from it. Each periodic feed
// file has the lines of all sites. If the merge of every site in a fleet unpacked all files, the work would grow with
// the square of the number of sites. So once a second site is merged, the node caches the unpacked lines in a temporary
// file, and records where each site's lines are. This cache is called a split.

// splitLife is how long a node keeps a feed's cached lines after their last use.
const splitLife = 5 * time.Minute

// splits holds the cache of unpacked lines for each feed that was merged recently. The zero value is ready for use.
type splits struct {
	// mu guards byFolder.
	mu       sync.Mutex
	byFolder map[string]*split
}

// split caches the unpacked lines of one feed's files, indexed by site. It is only an optimization: after any failure,
// a merge reads the feed file directly.
type split struct {
	firstSite string
	expiry    *time.Timer

	// mu guards the fields below. lines is the temporary file with the cached lines. It is nil until the first line is
	// added, and stays closed once the cache has ended.
	mu         sync.Mutex
	lines      *os.File
	size, room int64
	hasEnded   bool
	files      map[string]*splitFile
}

// splitFile is the cache entry of one feed file. Its other fields are valid once done is closed.
type splitFile struct {
	done    chan struct{}
	extents []extent
	err     error
}

// extent locates a run of one site's lines in split.lines.
type extent struct {
	site         unique.Handle[string]
	offset, size int64
}

// of returns the cache that a site's merge should use. It returns nil for the first site that is merged, because a
// cache pays off only for several sites.
func (all *splits) of(folder, site string) *split {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byFolder[folder]
	if s == nil || !s.expiry.Reset(splitLife) {
		s = &split{firstSite: site, files: map[string]*splitFile{}}
		s.expiry = time.AfterFunc(splitLife, func() { all.end(folder, s) })
		if all.byFolder == nil {
			all.byFolder = map[string]*split{}
		}
		all.byFolder[folder] = s
	}
	if s.firstSite == site {
		return nil
	}
	return s
}

func (all *splits) end(folder string, s *split) {
	all.mu.Lock()
	if all.byFolder[folder] == s {
		delete(all.byFolder, folder)
	}
	all.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

// end disables the cache, and frees its disk space. The caller holds mu.
func (s *split) end() {
	s.hasEnded = true
	if s.lines != nil {
		_ = s.lines.Close() // its content is no longer needed
	}
}

// linesOf returns a site's lines in a file that all sites share.
func (s *split) linesOf(ctx context.Context, f Feed, name, site string) (lines []byte, _ error) {
	s.expiry.Reset(splitLife)
	s.mu.Lock()
	file, isKnown := s.files[name]
	if !isKnown {
		file = &splitFile{done: make(chan struct{})}
		s.files[name] = file
	}
	hasEnded := s.hasEnded
	s.mu.Unlock()
	if !isKnown {
		file.err = os.ErrClosed
		if !hasEnded {
			file.extents, file.err = s.add(ctx, f, name)
		}
		close(file.done)
	}
	select {
	case <-file.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	own := unique.Make(site)
	for _, e := range file.extents {
		if e.site == own {
			read := make([]byte, e.size)
			if _, err := s.lines.ReadAt(read, e.offset); err != nil {
				return nil, err
			}
			lines = append(lines, read...)
		}
	}
	return lines, file.err
}

// add reads a feed file, appends its lines to the cache, and returns where each site's lines are.
func (s *split) add(ctx context.Context, f Feed, name string) (extents []extent, _ error) {
	var read bytes.Buffer
	var site string
	flush := func() error {
		defer read.Reset()
		offset, err := s.append(f.Storage, read.Bytes())
		extents = append(extents, extent{unique.Make(site), offset, int64(read.Len())})
		return err
	}
	err := f.eachLine(ctx, name, func(of string, line []byte) (err error) {
		if of != site && read.Len() > 0 {
			err = flush()
		}
		site = of
		read.Write(line)
		read.WriteByte('\n')
		return err
	})
	if err == nil {
		err = flush()
	}
	if err != nil {
		return nil, err
	}
	return extents, nil
}

// append adds text to the cache's temporary file, and returns its offset. It ends the cache if the file would exceed
// its allowed size, or can't be written.
func (s *split) append(p Storage, text []byte) (offset int64, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasEnded {
		return 0, os.ErrClosed
	}
	offset, s.size = s.size, s.size+int64(len(text))
	var err error
	if s.lines == nil {
		s.lines, s.room, err = p.CreateTempFile()
	}
	if err == nil && s.size > s.room {
		err = os.ErrClosed
	}
	if err == nil {
		_, err = s.lines.Write(text)
	}
	if err != nil {
		s.end()
	}
	return offset, err
}
