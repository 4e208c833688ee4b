package fjall

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func firstWord(key []byte) []byte {
	word, _, _ := bytes.Cut(key, []byte("/"))
	return word
}

// manyGroups appends a journal of several reads, in which each key is written many times. It returns the number of
// the last write, which is to the group g7.
func manyGroups(t *testing.T, dir string) (last int) {
	t.Helper()
	var batches [][]byte
	last = int(open(t, dir, roomy).NextSequence())
	for n := range 3000 {
		last++
		batches = append(batches, batch(last, fmt.Sprintf("g%d/%d", n%41, n%7), fmt.Sprint(n, strings.Repeat("x", 1000))))
	}
	appendTo(t, dir, "99.jnl", append(batches, batch(last+1, "g7/new", "sale"))...)
	return last + 1
}

func TestACompletedGroupHasItsOlderRecords(t *testing.T) {
	t.Parallel()
	dir, _ := unzip(t, "levels")
	since := &SinceFilter{Sequence: uint64(manyGroups(t, dir)), GroupOf: firstWord}
	whole, s := open(t, dir, roomy), open(t, dir, Options{MaxIndexBytes: 1 << 20, Since: since})
	must(t, s.IndexGroups(t.Context(), map[string]bool{"g7": true}))
	group := func(s *Snapshot) string {
		text, err := list(s, "g7/")
		must(t, err)
		text, _, _ = strings.Cut(text, "g7/new=sale\n")
		return text
	}
	if got, want := group(s), group(whole); got != want || strings.Count(want, "\n") != 7 {
		t.Errorf("got %d bytes %.80q, want seven keys in %d bytes %.80q", len(got), got, len(want), want)
	}
	if s.IndexSize() > whole.IndexSize()/3 {
		t.Errorf("the index has %d bytes, and that of all records has %d", s.IndexSize(), whole.IndexSize())
	}
}

// The data grid cuts a torn journal when it starts.
func TestAJournalThatShrinksIsNotCompleted(t *testing.T) {
	t.Parallel()
	dir, _ := unzip(t, "levels")
	s := open(t, dir, Options{MaxIndexBytes: 1 << 20, Since: &SinceFilter{Sequence: uint64(manyGroups(t, dir)), GroupOf: firstWord}})
	must(t, os.Truncate(filepath.Join(dir, "99.jnl"), readAhead))
	if err := s.IndexGroups(t.Context(), map[string]bool{"g7": true}); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}
