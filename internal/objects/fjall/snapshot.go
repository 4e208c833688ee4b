package fjall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// openAttempts is the maximum number of attempts that Open makes. It starts over if the process that writes the
// database has replaced files meanwhile.
const openAttempts = 10

// Options holds the options of Open.
type Options struct {
	// MaxIndexBytes limits the memory for the index of the journals.
	MaxIndexBytes int
	// Salvage treats any damage in a journal as a torn write, and skips it; see Snapshot.IsTorn. Use it for a disk that
	// is known to have been full.
	Salvage bool
	// EarlierSnapshot is an optional earlier snapshot of the same database, whose journal index the new snapshot
	// reuses. It may be closed already, but the writing process must not have restarted since it was taken.
	EarlierSnapshot *Snapshot
	// Since, if not nil, limits the index to the newer records. The resulting snapshot can't be used as an
	// EarlierSnapshot.
	Since *SinceFilter
}

// Snapshot is a database at one moment. It keeps its files open, so it outlasts flushes and compactions. It is safe
// for concurrent use.
type Snapshot struct {
	files    []*os.File
	journals []*journal
	tables   []*table
	// unflushed is the lowest sequence number above all those in the tables.
	unflushed uint64
	// next is the lowest sequence number above all those in the journals.
	next       uint64
	indexBytes int
	isTorn     bool
	options    Options
}

// Open takes a snapshot of the database in a folder. The caller must close it.
func Open(ctx context.Context, dir string, options Options) (s *Snapshot, err error) {
	for range openAttempts {
		s = &Snapshot{options: options}
		if err = s.openFiles(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		s.Close()
	}
	x := indexer{Snapshot: s, Options: options}
	for i := 0; err == nil && i < len(s.journals); i++ {
		if err = x.index(ctx, s.journals[i]); err != nil {
			err = fmt.Errorf("%s: %w", s.journals[i].file.Name(), err)
		}
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// openFiles opens the journals before the tables, because the writer removes a journal only once the tables have
// its records. fs.ErrNotExist means that the files may have changed meanwhile.
func (s *Snapshot) openFiles(dir string) error {
	if mark, err := os.ReadFile(filepath.Join(dir, "version")); err != nil || string(mark) != formatMark {
		return cmp.Or(err, unknown("%s has the version %.8q", dir, mark))
	}
	keyspaces, err := os.ReadDir(filepath.Join(dir, "keyspaces"))
	if err != nil || len(keyspaces) > 2 { // the first one has the settings of the others
		return cmp.Or(err, unknown("%s has several keyspaces", dir))
	}
	names, err := journalNames(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		j := &journal{}
		if j.file, err = s.open(dir, name); err != nil {
			return err
		}
		if j.info, err = j.file.Stat(); err != nil {
			return err
		}
		s.journals = append(s.journals, j)
	}
	if err := s.openTables(keyspaceDir(dir)); err != nil {
		return err
	}
	if now, err := journalNames(dir); err != nil || !slices.Equal(now, names) || len(names) == 0 {
		return cmp.Or(err, fmt.Errorf("a journal of %s: %w", dir, fs.ErrNotExist))
	}
	return nil
}

func (s *Snapshot) openTables(dir string) error {
	ids, err := currentTables(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	for _, id := range ids {
		file, err := s.open(dir, "tables", fmt.Sprint(id))
		if err != nil {
			return err
		}
		t, err := readTable(file)
		if err != nil {
			return fmt.Errorf("%s: %w", file.Name(), err)
		}
		s.tables, s.unflushed = append(s.tables, t), max(s.unflushed, t.highest+1)
	}
	return nil
}

func (s *Snapshot) open(path ...string) (*os.File, error) {
	file, err := os.Open(filepath.Join(path...))
	if err == nil {
		s.files = append(s.files, file)
	}
	return file, err
}

// journalNames returns the journals in the order of their numbers.
func journalNames(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".jnl") {
			names = append(names, entry.Name())
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) })
	return names, err
}

// IsTorn reports whether a journal contains a partly written batch, as a full disk leaves it. The snapshot also
// includes the batches after the torn one, which the writing process would drop at its next start.
func (s *Snapshot) IsTorn() bool { return s.isTorn }

// IndexSize returns the bytes that the index of the journals takes.
func (s *Snapshot) IndexSize() int { return s.indexBytes }

// Close closes the files.
func (s *Snapshot) Close() {
	for _, file := range s.files {
		_ = file.Close() // it was only read
	}
}
