package bolt_test

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// TestWriteAge: only a hanging write has a growing age. The transaction's work before the write,
// which may take any time, and failed writes do not count.
func TestWriteAge(t *testing.T) {
	t.Parallel()
	for _, site := range []struct {
		op, file string
		do       func(db *bolt.DB) error
	}{
		{"write", "state.db", func(db *bolt.DB) error {
			if err := db.Update(func(_ storage.Tx, m *bolt.Meta) error {
				m.Index++
				if age := db.WriteAge(); age != 0 {
					t.Errorf("age %v before anything is written, want 0", age)
				}
				return nil
			}); err != nil {
				return err
			}
			s, err := db.Snapshot() // which flushes
			if err == nil {
				s.Close()
			}
			return err
		}},
		{"sync", "state.db.compact", func(db *bolt.DB) error { _, _, err := db.Compact(); return err }},
		{"syncdir", "", func(db *bolt.DB) error {
			_, _, err := db.Compact()
			return err
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			reached, release := make(chan struct{}), make(chan struct{})
			armed := false
			db, err := bolt.Open(bolt.Config{Path: filepath.Join(dir, "state.db"), FlushInterval: 24 * time.Hour, Fault: func(op, path string) error {
				if armed && op == site.op && strings.HasSuffix(path, site.file) {
					armed = false
					close(reached)
					<-release
				}
				return nil
			}})
			if err != nil {
				t.Fatal(err)
			}
			armed = true
			done := make(chan error, 1)
			go func() { done <- site.do(db) }()
			<-reached
			for _, want := range []time.Duration{time.Second, time.Minute} {
				<-time.After(want)
				if age := db.WriteAge(); age < want {
					t.Errorf("%s %s: age %v after %v", site.op, site.file, age, want)
				}
			}
			close(release)
			if err := <-done; err != nil {
				t.Error(err)
			}
			if age := db.WriteAge(); age != 0 {
				t.Errorf("%s %s: age %v of a write that has returned", site.op, site.file, age)
			}
			if err := db.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}
