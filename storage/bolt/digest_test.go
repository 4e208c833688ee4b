package bolt_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// TestDigestOfEarlierState: a caller gets the digest of the state that it saw, even if a later
// state's digest was computed meanwhile, with flushes in between.
func TestDigestOfEarlierState(t *testing.T) {
	t.Parallel()
	db, err := bolt.Open(bolt.Config{
		Path: filepath.Join(t.TempDir(), "state.db"), InitialMmapSize: 1 << 24, FlushBytes: 4000, FlushInterval: time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	m := &modelled{t: t, db: db, random: rand.New(rand.NewPCG(3, 9)), want: map[string]string{}}
	for range 200 {
		m.change()
		tell, want := db.HoldDigest(), m.digest
		for range m.random.IntN(8) {
			m.change()
		}
		m.checkDigest()
		if got, err := tell(); err != nil || got != want {
			t.Fatalf("digest of an earlier state: got %s, want %s: %v", got, want, err)
		}
		m.checkDigest()
	}
}

// BenchmarkDigest computes the digest after changes to stored documents of 2 KiB: to as many
// different documents as accumulate before a flush, and to just one of them.
func BenchmarkDigest(b *testing.B) {
	const documents = 7000
	for _, changed := range []int{documents, 1} {
		b.Run(fmt.Sprint("changed=", changed), func(b *testing.B) {
			db, err := bolt.Open(bolt.Config{Path: filepath.Join(b.TempDir(), "state.db"), InitialMmapSize: 1 << 30, FlushBytes: 1 << 30, FlushInterval: time.Hour})
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() { _ = db.Close() })
			put := func(n int) {
				err := db.Update(func(tx storage.Tx, m *bolt.Meta) error {
					m.Index++
					for i := range n {
						value := make([]byte, 2200)
						value[0] = byte(m.Index)
						if err := tx.Put(fmt.Appendf(nil, "packages/%06d", i), value); err != nil {
							return err
						}
					}
					return nil
				})
				if err != nil {
					b.Fatal(err)
				}
			}
			put(documents)
			snapshot, err := db.Snapshot()
			if err != nil {
				b.Fatal(err)
			}
			snapshot.Close()
			put(documents)
			if _, _, err := db.Digest(); err != nil {
				b.Fatal(err)
			}
			b.ResetTimer()
			for range b.N {
				b.StopTimer()
				put(changed)
				b.StartTimer()
				if _, _, err := db.Digest(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
