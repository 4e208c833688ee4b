package objects_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func TestPagesListEachObjectOnce(t *testing.T) {
	t.Parallel()
	stored := numbered(1100)
	g := newDataGrid(t)
	g.imports(stored, false)
	for prefix, limit := range map[string]int{"": 550, "o": 300, "o001": 3, "x": 5} {
		var got, want []model.ObjectSummary
		for _, o := range stored {
			if strings.HasPrefix(o.ID, prefix) {
				want = append(want, model.ObjectSummary{ID: o.ID, Entries: 1, Version: 1})
			}
		}
		for cursor := []byte{}; cursor != nil && len(got) <= len(want); {
			page, next, err := objects.List(t.Context(), g, prefix, cursor, limit)
			if err != nil || len(page) > limit {
				t.Fatalf("prefix %q: got %d objects, %v, want at most %d", prefix, len(page), err, limit)
			}
			got, cursor = append(got, page...), next
		}
		if !slices.Equal(got, want) {
			t.Errorf("prefix %q: got %d objects, want %d in order", prefix, len(got), len(want))
		}
	}
	for _, cursor := range []string{"made up", "\x00\xff"} {
		if _, _, err := objects.List(t.Context(), g, "", []byte(cursor), 1); model.CodeOf(err) != model.CodeInvalid {
			t.Errorf("cursor %q: got %v, want a refusal", cursor, err)
		}
	}
}
