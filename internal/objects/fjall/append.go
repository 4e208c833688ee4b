package fjall

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/zeebo/xxh3"
)

// Append adds records to a database that no process has open, as its newest writes. each supplies the records by
// calling put. A crash leaves all or none of the records, because they go into a new journal, and no existing file
// changes.
func Append(ctx context.Context, dir string, each func(put func(key, value []byte) error) error) error {
	s := &Snapshot{}
	defer s.Close()
	lock, err := s.open(dir, "lock")
	if err != nil {
		return err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("lock %s: %w", dir, err)
	}
	if err := s.openFiles(dir); err != nil {
		return err
	}
	active := s.journals[len(s.journals)-1]
	last, err := strconv.Atoi(strings.TrimSuffix(active.info.Name(), ".jnl"))
	if err != nil {
		return unknown("a journal of %s has no number", dir)
	}
	sequence, err := s.highestSequence(ctx)
	if err != nil {
		return err
	}
	// Sync the current journal now. When fjall opens the database, it syncs only the last journal, and this one will no
	// longer be the last.
	if err := active.file.Sync(); err != nil {
		return err
	}
	if err := addJournal(dir, last+1, func(journal io.Writer) error {
		return each(func(key, value []byte) error {
			sequence++
			return cmp.Or(ctx.Err(), writeBatch(journal, sequence, key, value))
		})
	}); err != nil {
		return err
	}
	// Add an empty journal at the end. When fjall opens the database, it flushes all journals but the last into tables,
	// so the new records then take no space in fjall's memory, or in the index of journals that a Snapshot builds.
	return addJournal(dir, last+2, func(io.Writer) error { return nil })
}

// highestSequence returns a number that no record in a table or a journal exceeds.
func (s *Snapshot) highestSequence(ctx context.Context) (highest uint64, err error) {
	highest = s.unflushed
	for _, j := range s.journals {
		reader := journalReader{file: j.file, salvage: true}
		for more := err == nil; more; {
			if more, err = reader.next(ctx); more {
				highest = max(highest, reader.sequence)
			}
		}
	}
	return highest, err
}

// addJournal writes a new journal under a temporary name, and renames it only after it is complete and synced to disk.
func addJournal(dir string, number int, write func(io.Writer) error) error {
	file, err := os.Create(filepath.Join(dir, "journal.part"))
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(file, readAhead)
	if err := cmp.Or(write(buffered), buffered.Flush(), file.Sync(), file.Close()); err != nil {
		return cmp.Or(err, os.Remove(file.Name()))
	}
	if err := os.Rename(file.Name(), filepath.Join(dir, fmt.Sprint(number, ".jnl"))); err != nil {
		return err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(folder.Sync(), folder.Close())
}

// writeBatch writes a batch with one item, as journal.go describes it.
func writeBatch(journal io.Writer, sequence uint64, key, value []byte) error {
	if len(key) > math.MaxUint16 {
		return fmt.Errorf("a key has %d bytes, and the limit is %d", len(key), math.MaxUint16)
	}
	le := binary.LittleEndian
	batch := le.AppendUint64(le.AppendUint32([]byte{tagStart}, 1), sequence)
	itemAt := len(batch)
	batch = le.AppendUint64(append(batch, tagItem, kindValue, plain), ownKeyspace)
	batch = le.AppendUint16(batch, uint16(len(key)))
	batch = le.AppendUint32(le.AppendUint32(batch, uint32(len(value))), uint32(len(value)))
	batch = append(append(batch, key...), value...)
	sum := xxh3.Hash(batch[itemAt:])
	_, err := journal.Write(append(le.AppendUint64(append(batch, tagEnd), sum), formatMark...))
	return err
}
