package guarded

import (
	"slices"
	"strings"
	"testing"
)

// counting is a Snapshot that counts the ids which it has passed.
type counting struct {
	contents
	passed int
}

func (c *counting) Scan(first string, visit func(Stored) error) error {
	return c.contents.Scan(first, func(o Stored) error { c.passed++; return visit(o) })
}

func TestAPrefixMatchesEachSpellingAndReadsLittleElse(t *testing.T) {
	t.Parallel()
	ids, files := []string{""}, &counting{contents: contents{}}
	for i := 0; len(ids[i]) < 4; i++ {
		for _, letter := range "-AB_ab" {
			ids = append(ids, ids[i]+string(letter))
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		var o Stored
		o.ID = id
		files.contents[id] = o
	}
	for _, span := range []Span{{}, {Prefix: "a"}, {Prefix: "b-a"}, {Prefix: "_b"}, {Prefix: "ab", First: "Ab_"}, {Prefix: "ba", Last: "bA"}, {Prefix: "c"}} {
		want := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
			return !strings.HasPrefix(strings.ToLower(id), span.Prefix) || id < span.First || span.endsBefore(id)
		})
		var got []string
		files.passed = 0
		err := scan(t.Context(), files, span, func(o Stored) error { got = append(got, o.ID); return nil })
		if err != nil || !slices.Equal(got, want) || files.passed > len(want)+4 {
			t.Errorf("%+v: got %q, %v, after %d ids; want %q", span, got, err, files.passed, want)
		}
	}
}
