package datadir

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"
)

// raft-wal repairs what it opens, assuming that a disk never changes synced data. It treats
// unreadable data at the end of the newest segment as a torn write, and a missing newest segment as
// not yet created. It removes segments that wal-meta.db does not list. But each case may also be
// the loss of entries that this node acknowledged. So the directory is checked first, and anything
// that a crash cannot explain counts as damage.

// verifyWAL checks the directory of raft-wal without changing it.
func (d *Dir) verifyWAL() error {
	if d.record.LogStore != LogStoreWAL || !d.exists(walDir) {
		return nil
	}
	files, err := segmentFiles(d.File(walDir))
	if err != nil {
		return err
	}
	if fileSize(d.File(walMeta)) == 0 {
		if len(files) > 0 || d.ClusterID() != "" {
			return d.Damaged(walMeta, errors.New("it is missing, or has 0 bytes"), d.RejoinRemedy())
		}
		return nil // left over from an interrupted creation
	}
	if err := d.verifyFile(walMeta); err != nil {
		return d.Damaged(walMeta, err, d.RejoinRemedy())
	}
	state, err := d.readWALMeta()
	if err == nil {
		err = knowsSegments(state, files)
	}
	if err == nil && len(state.Segments) == 0 && d.ClusterID() != "" {
		err = errors.New("it knows of no segments")
	}
	if err != nil {
		return d.Damaged(walMeta, err, d.RejoinRemedy())
	}
	marks, err := d.readMarks()
	if err != nil {
		return d.Damaged(walDir, err, d.RejoinRemedy())
	}
	last := uint64(0)
	for _, info := range state.Segments {
		name := walDir + "/" + segment.FileName(info)
		end, err := d.verifySegment(name, info, marks)
		if err != nil {
			return d.Damaged(name, err, d.RejoinRemedy())
		}
		last = max(last, end)
	}
	if err := d.checkHeld(last, marks); err != nil {
		return d.Damaged(walDir, err, d.RejoinRemedy())
	}
	return nil
}

// readWALMeta reads what raft-wal knows of its segments.
func (d *Dir) readWALMeta() (state types.PersistentState, err error) {
	db, err := bbolt.Open(d.File(walMeta), 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return state, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	err = db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte(metadb.MetaBucket))
		if bucket == nil {
			return errors.New("it has no list of segments")
		}
		if raw := bucket.Get([]byte(metadb.MetaKey)); raw != nil {
			return json.Unmarshal(raw, &state)
		}
		return nil
	})
	return state, err
}

// segmentFiles are the paths of the segments in dir, the oldest first.
func segmentFiles(dir string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(dir), "*.wal")
	if err != nil {
		return nil, fmt.Errorf("list log segments: %w", err)
	}
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, nil
}

// knowsSegments refuses a segment list that is older than the segment files; a segment is always
// listed before its file is created. Files without entries do not count, because earlier releases
// left such files when the disk was full.
func knowsSegments(state types.PersistentState, files []string) error {
	for _, path := range files {
		id, err := segmentID(path)
		if err != nil {
			return err
		}
		if id < state.NextSegmentID {
			continue
		}
		scan, err := scanFile(path)
		if err != nil {
			return err
		}
		if scan.entries > 0 || scan.followed {
			return fmt.Errorf("it is older than segment %s, which it does not list", filepath.Base(path))
		}
	}
	return nil
}

func scanFile(path string) (s segmentScan, err error) {
	file, err := os.Open(path)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return s, err
	}
	return scanSegment(file, info.Size())
}

// verifySegment returns the last index that a segment holds, 0 for one without
// entries.
func (d *Dir) verifySegment(name string, info types.SegmentInfo, marks logMarks) (last uint64, err error) {
	file, err := os.Open(d.File(filepath.FromSlash(name)))
	sealed := !info.SealTime.IsZero()
	if errors.Is(err, fs.ErrNotExist) {
		if sealed {
			return 0, errors.New("it is missing")
		}
		return 0, nil // about to be created, unless it is known to have had entries
	}
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	stat, err := file.Stat()
	if err != nil {
		return 0, err
	}
	if sealed {
		if stat.Size() <= int64(info.IndexStart) {
			return 0, fmt.Errorf("its end is missing: it has %d bytes", stat.Size())
		}
		return info.MaxIndex, nil // its entries are read and have checksums
	}
	scan, err := scanSegment(file, stat.Size())
	switch {
	case err != nil:
		return 0, err
	case scan.followed:
		return 0, fmt.Errorf("corrupt after byte %d, but valid entries follow", scan.end)
	case scan.entries == 0:
		return 0, nil
	case stat.Size() < int64(info.SizeLimit) && marks.whole == info.ID+1:
		// Other segments may be short, because earlier releases did not extend them on a full disk.
		return 0, fmt.Errorf("its end is missing: it has %d of %d bytes", stat.Size(), info.SizeLimit)
	}
	return info.BaseIndex + scan.entries - 1, nil
}

// The layout of a segment: a header, followed by frames. A frame has a kind, a length and that many
// bytes, padded to a multiple of eight. A batch ends with a frame that has no bytes, and the
// batch's CRC-32C in place of the length. The header belongs to the first batch.
const (
	walHeader = 32
	walFrame  = 8
)

// segmentScan describes the complete batches at the beginning of a segment.
type segmentScan struct {
	end     int64
	entries uint64
	// index is the offset of the index in a full segment, and 0 in any other.
	index int64
	// used is the end of the written bytes.
	used int64
	// followed: a complete batch follows a broken one. A batch is written only after the previous
	// one was synced, so the broken batch cannot be a torn write.
	followed bool
}

func scanSegment(file io.ReaderAt, size int64) (s segmentScan, err error) {
	r := bufio.NewReaderSize(io.NewSectionReader(file, 0, size), 1<<16)
	sum := crc32.New(castagnoli)
	if _, err := io.CopyN(sum, r, walHeader); err != nil && !errors.Is(err, io.EOF) {
		return s, err
	}
	for at := int64(walHeader); ; {
		batch, err := readBatch(r, sum, size-at)
		if err != nil {
			return s, err
		}
		if batch.length == 0 {
			break
		}
		if batch.index > 0 {
			s.index = at + batch.index
		}
		at += batch.length
		s.end, s.entries = at, s.entries+batch.entries
		sum.Reset()
	}
	s.used, err = endOfBytes(file, s.end, size)
	if err != nil || s.used <= s.end {
		return s, err
	}
	rest := make([]byte, min(s.used+walFrame, size)-s.end) // zeros may belong to the last frame
	if _, err := file.ReadAt(rest, s.end); err != nil && !errors.Is(err, io.EOF) {
		return s, err
	}
	s.followed, err = holdsBatch(rest)
	return s, err
}

// batch describes one append: its number of entries and bytes. If the batch filled its segment,
// index is the offset of the segment's index.
type batch struct {
	entries       uint64
	length, index int64
}

// readBatch reads a batch and adds its bytes to sum. An incomplete batch has length 0. room is the
// number of bytes left in the file.
func readBatch(r io.Reader, sum interface {
	io.Writer
	Sum32() uint32
}, room int64) (b batch, err error) {
	var head [walFrame]byte
	for b.length+walFrame <= room {
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return batch{}, err
		}
		b.length += walFrame
		value := binary.LittleEndian.Uint32(head[4:])
		switch head[0] {
		case segment.FrameCommit:
			if value != sum.Sum32() {
				return batch{}, nil
			}
			return b, nil
		case segment.FrameEntry:
			b.entries++
		case segment.FrameIndex:
			b.index = b.length
		default:
			return batch{}, nil
		}
		payload := (int64(value) + walFrame - 1) / walFrame * walFrame
		if b.length += payload; b.length > room {
			return batch{}, nil
		}
		_, _ = sum.Write(head[:]) // a hash never fails
		if _, err := io.CopyN(sum, r, payload); err != nil {
			return batch{}, err
		}
	}
	return batch{}, nil
}

// holdsBatch searches for a complete batch at any offset.
func holdsBatch(rest []byte) (bool, error) {
	for at := 0; at+walFrame <= len(rest); at += walFrame {
		if kind := rest[at]; kind != segment.FrameEntry && kind != segment.FrameIndex || rest[at+1]|rest[at+2]|rest[at+3] != 0 {
			continue
		}
		found, err := readBatch(bytes.NewReader(rest[at:]), crc32.New(castagnoli), int64(len(rest)-at))
		if err != nil || found.length > 0 {
			return found.length > 0, err
		}
	}
	return false, nil
}

// endOfBytes returns the end of the last non-zero byte, at or after from.
func endOfBytes(file io.ReaderAt, from, size int64) (end int64, err error) {
	buf, zeros := make([]byte, 1<<18), make([]byte, 1<<18)
	for end = from; from < size; {
		part := buf[:min(int64(len(buf)), size-from)]
		n, err := file.ReadAt(part, from)
		if err != nil && !(errors.Is(err, io.EOF) && n == len(part)) {
			return end, err
		}
		// Most of a segment was never written, and comparing whole blocks detects that much faster.
		if !bytes.Equal(part, zeros[:len(part)]) {
			end = from + int64(len(bytes.TrimRight(part, "\x00")))
		}
		from += int64(n)
	}
	return end, nil
}
