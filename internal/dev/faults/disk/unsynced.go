//go:build linux

package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// pageBytes is the unit in which a disk writes. Each unsynced page reaches the disk either fully or
// not at all.
const pageBytes = 4096

// unsynced tracks the changes to a disk that have not been synced, and that a simulated power loss can therefore undo.
type unsynced struct {
	// names holds the unsynced changes to directory entries, in order.
	names []change
	// files holds, by inode, the last synced content of each file that has unsynced writes.
	files map[uint64]*contents
	// removed is the directory that keeps deleted files for as long as a power loss could undo their deletion.
	removed string
	serial  int
}

// change is one change to a directory entry: a creation, a rename or a removal.
type change struct {
	undo func() error
	// safe is called when the change becomes durable. It discards what was kept for undo.
	safe func() error
}

// contents is a file's content at its last sync.
type contents struct {
	size  int64
	pages map[int64][]byte
}

// rename records a completed change to a directory entry.
func (u *unsynced) rename(c change) { u.names = append(u.names, c) }

// keep makes a hard link to a file that is about to be removed or replaced, and returns a change that can bring the
// file back. It does nothing if the file does not exist.
func (u *unsynced) keep(path string) (change, error) {
	u.serial++
	aside := filepath.Join(u.removed, fmt.Sprint(u.serial))
	if err := os.Link(path, aside); errors.Is(err, fs.ErrNotExist) {
		return change{}, nil
	} else if err != nil {
		return change{}, err
	}
	return change{
		undo: func() error { return os.Rename(aside, path) },
		safe: func() error { return os.Remove(aside) },
	}, nil
}

// overwrite saves the old content of the length bytes at offset, which are about to change. It saves each page only
// once between two syncs.
func (u *unsynced) overwrite(file *os.File, offset, length int64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	inode := info.Sys().(*syscall.Stat_t).Ino
	was := u.files[inode]
	if was == nil {
		was = &contents{size: info.Size(), pages: map[int64][]byte{}}
		u.files[inode] = was
	}
	for page := offset / pageBytes; page*pageBytes < min(offset+length, was.size); page++ {
		if _, known := was.pages[page]; known {
			continue
		}
		old := make([]byte, pageBytes)
		if _, err := file.ReadAt(old, page*pageBytes); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		was.pages[page] = old
	}
	return nil
}

// sync marks a file's content, and all changes to directory entries, as durable. With inode 0, it marks only the
// directory entries.
func (u *unsynced) sync(inode uint64) error {
	delete(u.files, inode)
	var err error
	for _, c := range u.names {
		if c.safe != nil {
			err = errors.Join(err, c.safe())
		}
	}
	u.names = nil
	return err
}

// lose puts the directory in a state that a power loss could leave: some of the newest changes to directory entries and
// some of the unsynced pages are gone.
func (u *unsynced) lose(root string, random *rand.Rand) (lost int, err error) {
	if len(u.names) > 0 {
		kept := random.IntN(len(u.names) + 1)
		for _, c := range slices.Backward(u.names[kept:]) {
			if c.undo == nil {
				continue
			}
			lost++
			if err := c.undo(); err != nil {
				return lost, fmt.Errorf("take a change of names back: %w", err)
			}
		}
		for _, c := range u.names[:kept] {
			if c.safe != nil {
				err = errors.Join(err, c.safe())
			}
		}
		u.names = nil
	}
	err = errors.Join(err, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		was := u.files[info.Sys().(*syscall.Stat_t).Ino]
		if was == nil {
			return nil
		}
		pages, err := was.restore(path, info.Size(), random)
		lost += pages
		return err
	}))
	clear(u.files)
	return lost, err
}

// restore reverts some of a file's pages to their old content.
func (c *contents) restore(path string, size int64, random *rand.Rand) (lost int, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if size < c.size && random.IntN(2) == 0 {
		// The file was truncated after its last sync, and the power loss undoes that truncation.
		if err := file.Truncate(c.size); err != nil {
			return 0, err
		}
		size = c.size
	}
	// share is the fraction of unsynced pages that reach the disk. It is drawn anew for each file and each power loss.
	share := random.Float64()
	for page, old := range c.pages {
		if random.Float64() < share && page*pageBytes < size {
			continue
		}
		lost++
		if _, err := file.WriteAt(old[:min(pageBytes, max(size, c.size)-page*pageBytes)], page*pageBytes); err != nil {
			return lost, err
		}
	}
	if size > c.size {
		// The file has grown since its last sync. The appended data is either cut off, or kept with some of its pages
		// replaced by zeros.
		return lost + 1, c.restoreEnd(file, size, share, random)
	}
	return lost, nil
}

func (c *contents) restoreEnd(file *os.File, size int64, share float64, random *rand.Rand) error {
	if random.Float64() >= share {
		return file.Truncate(c.size)
	}
	for page := (c.size + pageBytes - 1) / pageBytes; page*pageBytes < size; page++ {
		if random.Float64() < share {
			continue
		}
		if _, err := file.WriteAt(make([]byte, min(pageBytes, size-page*pageBytes)), page*pageBytes); err != nil {
			return err
		}
	}
	return nil
}
