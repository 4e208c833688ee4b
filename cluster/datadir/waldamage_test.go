package datadir_test

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// damagesOf are those of a directory with that log store.
func damagesOf(store string) []damage {
	if store == datadir.LogStoreWAL {
		return append(walDamages[:len(walDamages):len(walDamages)], damages...)
	}
	return append(boltDamages[:len(boltDamages):len(boltDamages)], damages...)
}

// tornLog cuts the log off in the middle.
func tornLog(store string) func(*testing.T, string) {
	if store == datadir.LogStoreWAL {
		return inSegment(cutInEntry)
	}
	return truncated("raft/log.db", 50)
}

// The frames of a segment of raft-wal.
const (
	entryFrame  = 1
	commitFrame = 3
)

type walFrame struct {
	kind     byte
	at, next int
}

// inSegment changes the newest segment, given its frames.
func inSegment(change func(data []byte, frames []walFrame) []byte) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		paths, err := filepath.Glob(filepath.Join(dir, "raft/wal/*.wal"))
		if err != nil || len(paths) == 0 {
			t.Fatalf("segments %v, %v", paths, err)
		}
		path := paths[len(paths)-1]
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var frames []walFrame
		for at := 32; at+8 <= len(data) && data[at] != 0; {
			f := walFrame{kind: data[at], at: at, next: at + 8}
			if f.kind != commitFrame {
				f.next += (int(binary.LittleEndian.Uint32(data[at+4:])) + 7) / 8 * 8
			}
			frames, at = append(frames, f), f.next
		}
		if len(frames) < 6 {
			t.Fatalf("the segment has %d frames", len(frames))
		}
		if err := errors.Join(os.Remove(path), os.WriteFile(path, change(data, frames), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// nth is the nth frame of a kind, counted from the end.
func nth(frames []walFrame, kind byte, n int) walFrame {
	for i := len(frames) - 1; ; i-- {
		if frames[i].kind == kind {
			if n--; n == 0 {
				return frames[i]
			}
		}
	}
}

func cutInEntry(data []byte, frames []walFrame) []byte {
	return data[:nth(frames, entryFrame, 2).at+20]
}

// flipped changes the byte at a given offset in a frame.
func flipped(kind byte, n, behind int) func(*testing.T, string) {
	return inSegment(func(data []byte, frames []walFrame) []byte {
		data[nth(frames, kind, n).at+behind] ^= 0x10
		return data
	})
}

// zeroed makes zeros of what is between two frames, counted from the end.
func zeroed(from, to int) func(*testing.T, string) {
	return inSegment(func(data []byte, frames []walFrame) []byte {
		clear(data[nth(frames, entryFrame, from).at:nth(frames, entryFrame, to).next])
		return data
	})
}

func segmentRemoved(t *testing.T, dir string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "raft/wal/*.wal"))
	if err != nil || len(paths) != 1 {
		t.Fatalf("segments %v, %v", paths, err)
	}
	if err := os.Remove(paths[0]); err != nil {
		t.Fatal(err)
	}
}

// walDamages are the kinds of damage to a segmented log. raft-wal itself opens most such logs
// without an error.
var walDamages = []damage{
	{name: "segment cut in an entry", do: inSegment(cutInEntry), file: "raft/wal/0", says: "end is missing", remedy: byRejoin},
	{name: "segment of no bytes", do: inSegment(func([]byte, []walFrame) []byte { return nil }), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "segment cut in its header", do: inSegment(func(data []byte, _ []walFrame) []byte { return data[:20] }), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "segment missing", do: segmentRemoved, file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "segment's header changed", do: inSegment(func(data []byte, _ []walFrame) []byte { data[9] ^= 1; return data }),
		file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "old entry changed", do: flipped(entryFrame, 5, 24), file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "old entry's kind changed", do: flipped(entryFrame, 5, 0), file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "old entry's length changed", do: flipped(entryFrame, 5, 7), file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "old checksum changed", do: flipped(commitFrame, 5, 5), file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "old entries zeroed", do: zeroed(7, 5), file: "raft/wal/0", says: "valid entries follow", remedy: byRejoin},
	{name: "newest entry changed", do: flipped(entryFrame, 1, 24), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "newest entry's kind changed", do: flipped(entryFrame, 1, 0), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "newest checksum changed", do: flipped(commitFrame, 1, 4), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "newest entries zeroed", do: zeroed(4, 1), file: "raft/wal", says: "its end was lost", remedy: byRejoin},
	{name: "torn list of segments", do: truncated("raft/wal/wal-meta.db", 50), file: "raft/wal/wal-meta.db", says: "end is missing", remedy: byRejoin},
	{name: "list of segments of no bytes", do: truncated("raft/wal/wal-meta.db", 0), file: "raft/wal/wal-meta.db", says: "0 bytes", remedy: byRejoin},
	{name: "list of segments missing", do: removed("raft/wal/wal-meta.db"), file: "raft/wal/wal-meta.db", says: "missing", remedy: byRejoin},
	{name: "list of segments emptied", do: inBolt("raft/wal/wal-meta.db", "wal-meta", func(b *bbolt.Bucket) error { return b.Delete([]byte("m")) }),
		file: "raft/wal/wal-meta.db", says: "which it does not list", remedy: byRejoin},
	{name: "log missing", do: removed("raft/wal"), file: "raft/wal", says: "missing", remedy: byRejoin},
	{name: "snapshots missing", do: removed("raft/snapshots"), file: "raft/wal", says: "entries between are missing", remedy: byRejoin},
}
