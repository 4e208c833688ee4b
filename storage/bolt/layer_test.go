package bolt_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// modelled pairs a DB with a map that holds its expected content.
type modelled struct {
	t      *testing.T
	db     *bolt.DB
	random *rand.Rand
	want   map[string]string
	index  uint64
	digest storage.Digest
}

// change makes a transaction of random writes, and scans between them.
func (m *modelled) change() {
	m.t.Helper()
	want, digest := maps.Clone(m.want), m.digest
	giveUp := m.random.IntN(8) == 0
	err := m.db.Update(func(tx storage.Tx, meta *bolt.Meta) error {
		for range 1 + m.random.IntN(6) {
			key := fmt.Sprintf("key/%02d", m.random.IntN(60))
			old, err := tx.Get([]byte(key))
			if err != nil || string(old) != want[key] {
				m.t.Errorf("get %s in a transaction: got %.20q, want %.20q: %v", key, old, want[key], err)
			}
			if old != nil {
				digest.Remove([]byte(key), old)
			}
			if m.random.IntN(3) == 0 {
				delete(want, key)
				if err := tx.Delete([]byte(key)); err != nil {
					return err
				}
				continue
			}
			value := fmt.Sprint(m.index, key, string(make([]byte, m.random.IntN(200))))
			want[key] = value
			digest.Add([]byte(key), []byte(value))
			if err := tx.Put([]byte(key), []byte(value)); err != nil {
				return err
			}
		}
		m.scan(tx, want)
		meta.Index = m.index + 1
		if giveUp {
			return errors.New("given up")
		}
		return nil
	})
	if (err != nil) != giveUp {
		m.t.Fatalf("update: %v, given up: %t", err, giveUp)
	}
	if err == nil {
		m.want, m.digest, m.index = want, digest, m.index+1
	}
}

// scan compares a random range.
func (m *modelled) scan(r storage.Reader, want map[string]string) {
	m.t.Helper()
	start, end := fmt.Sprintf("key/%02d", m.random.IntN(60)), fmt.Sprintf("key/%02d", m.random.IntN(60))
	var got, expected []string
	if err := r.Scan([]byte(start), []byte(end), func(key, value []byte) (bool, error) {
		got = append(got, string(key)+"="+string(value))
		return true, nil
	}); err != nil {
		m.t.Fatal(err)
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if start <= key && key < end {
			expected = append(expected, key+"="+want[key])
		}
	}
	if diff := cmp.Diff(expected, got); diff != "" {
		m.t.Fatalf("scan of %s to %s (-want +got):\n%s", start, end, diff)
	}
}

// TestLayers: regardless of flushes, compactions, snapshots and reopened files, views and
// transactions see every change at once, and nothing else.
func TestLayers(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "state.db")
			m := &modelled{t: t, random: rand.New(rand.NewPCG(seed, 2)), want: map[string]string{}}
			m.db = openLayered(t, path)
			for range 400 {
				switch m.random.IntN(40) {
				case 0:
					if err := m.db.Close(); err != nil {
						t.Fatal(err)
					}
					m.db = openLayered(t, path)
				case 1:
					if _, _, err := m.db.Compact(); err != nil {
						t.Fatal(err)
					}
				case 2:
					m.checkSnapshot()
				default:
					m.change()
				}
				if err := m.db.View(func(r storage.Reader, meta bolt.Meta) error {
					if meta.Index != m.index {
						t.Errorf("view at index %d, want %d", meta.Index, m.index)
					}
					m.scan(r, m.want)
					return nil
				}); err != nil {
					t.Fatal(err)
				}
				if m.random.IntN(5) == 0 {
					m.checkDigest()
				}
			}
			if err := m.db.Close(); err != nil {
				t.Fatal(err)
			}
			meta, err := bolt.CheckFile(path)
			if err != nil || meta.Index != m.index || meta.Digest != m.digest {
				t.Errorf("the closed file is at index %d, want %d: %v", meta.Index, m.index, err)
			}
		})
	}
}

// checkDigest asks for the digest, as somebody does now and then.
func (m *modelled) checkDigest() {
	m.t.Helper()
	digest, index, err := m.db.Digest()
	if err != nil || digest != m.digest || index != m.index {
		m.t.Fatalf("digest: got %s of index %d, want %s of %d: %v", digest, index, m.digest, m.index, err)
	}
}

// openLayered flushes all the time.
func openLayered(t *testing.T, path string) *bolt.DB {
	t.Helper()
	db, err := bolt.Open(bolt.Config{Path: path, InitialMmapSize: 1 << 16, FlushBytes: 2000, FlushInterval: time.Microsecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// checkSnapshot: a snapshot has everything that was written before it.
func (m *modelled) checkSnapshot() {
	m.t.Helper()
	s, err := m.db.Snapshot()
	if err != nil {
		m.t.Fatal(err)
	}
	defer s.Close()
	var file bytes.Buffer
	if _, err := s.WriteTo(&file); err != nil {
		m.t.Fatal(err)
	}
	if s.Meta().Index != m.index || s.Meta().Digest != m.digest || int64(file.Len()) != s.Size() {
		m.t.Errorf("snapshot of index %d with %d bytes, want %d with %d", s.Meta().Index, file.Len(), m.index, s.Size())
	}
}

// TestViewsAreWhole: while a writer runs and flushes remap the file, many readers see only states
// that the writer committed, with content that matches the digest.
func TestViewsAreWhole(t *testing.T) {
	t.Parallel()
	m := &modelled{t: t, random: rand.New(rand.NewPCG(7, 7)), want: map[string]string{}}
	m.db = openLayered(t, filepath.Join(t.TempDir(), "state.db"))
	var done atomic.Bool
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			last := uint64(0)
			for !done.Load() {
				if err := m.db.View(func(_ storage.Reader, meta bolt.Meta) error {
					if meta.Index < last {
						t.Errorf("a view at index %d after one at %d", meta.Index, last)
					}
					last = meta.Index
					return nil
				}); err != nil {
					t.Error(err)
				}
				if err := m.db.VerifyContent(context.Background()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for range 1500 {
		m.change()
	}
	done.Store(true)
	readers.Wait()
}

// TestFailedFlush: the failure is told once, nothing is written after it, and what was
// written before is still seen.
func TestFailedFlush(t *testing.T) {
	t.Parallel()
	broken := errors.New("the disk is gone")
	told := make(chan error, 10)
	db, err := bolt.Open(bolt.Config{
		Path: filepath.Join(t.TempDir(), "state.db"), InitialMmapSize: 1 << 24, FlushInterval: time.Microsecond,
		OnFailure: func(err error) { told <- err },
		Fault: func(op, _ string) error {
			if op == "write" {
				return broken
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	write(t, db, 1)
	if err := <-told; !errors.Is(err, broken) {
		t.Errorf("told %v, want %v", err, broken)
	}
	checkMeta(t, db, 1)
	if err := db.Update(func(storage.Tx, *bolt.Meta) error { return nil }); !errors.Is(err, broken) {
		t.Errorf("update: got %v, want %v", err, broken)
	}
	if _, err := db.Snapshot(); !errors.Is(err, broken) {
		t.Errorf("snapshot: got %v, want %v", err, broken)
	}
	if err := db.Close(); !errors.Is(err, broken) {
		t.Errorf("close: got %v, want %v", err, broken)
	}
	if len(told) > 0 {
		t.Errorf("told again: %v", <-told)
	}
}

// TestRewritesAreFlushedOnce: repeated writes to the same keys use no extra memory and are flushed
// once, unless there are so many that replaying them after a kill would take long.
func TestRewritesAreFlushedOnce(t *testing.T) {
	t.Parallel()
	const size, enough = 1000, 100
	open := func() (*bolt.DB, chan struct{}) {
		flushes := make(chan struct{}, 10*enough)
		db, err := bolt.Open(bolt.Config{
			Path: filepath.Join(t.TempDir(), "state.db"), InitialMmapSize: 1 << 24, FlushBytes: enough * size, FlushInterval: time.Hour,
			Fault: func(op, _ string) error {
				if op == "write" {
					flushes <- struct{}{}
				}
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		return db, flushes
	}
	put := func(db *bolt.DB, times, keys int) {
		for i := range times {
			if err := db.Update(func(tx storage.Tx, m *bolt.Meta) error {
				m.Index++
				return tx.Put(fmt.Append(nil, "key", i%keys), bytes.Repeat([]byte{1}, size))
			}); err != nil {
				t.Fatal(err)
			}
		}
	}
	db, flushes := open()
	put(db, 3*enough, 1)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if got, want := len(flushes), 1; got != want {
		t.Errorf("one document was flushed %d times, want %d: at the close", got, want)
	}
	for _, keys := range []int{1, 5 * enough} {
		db, flushes := open()
		put(db, 5*enough, keys)
		<-flushes // or the test runs out of time
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUpdateRefusesWhatTheFileCannotTake: it would be too late when it is flushed.
func TestUpdateRefusesWhatTheFileCannotTake(t *testing.T) {
	t.Parallel()
	db := openAt(t, filepath.Join(t.TempDir(), "state.db"))
	for what, key := range map[string][]byte{"no key": nil, "a long key": make([]byte, 40_000)} {
		if err := db.Update(func(tx storage.Tx, _ *bolt.Meta) error { return tx.Put(key, []byte("v")) }); err == nil {
			t.Errorf("%s: got no error", what)
		}
	}
}
