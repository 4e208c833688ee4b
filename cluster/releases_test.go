package cluster

import (
	"testing"

	"github.com/oprc/oprc-pm/fsm"
)

// Every kind of command has a first release, and the rows of past releases stay as they shipped.
func TestFeaturesCoverEveryKind(t *testing.T) {
	t.Parallel()
	var last release
	for _, r := range releases {
		if r.level <= last.level || r.maxKind < last.maxKind || r.name == "" {
			t.Errorf("%+v comes after %+v", r, last)
		}
		last = r
	}
	if last.maxKind != fsm.MaxKind {
		t.Errorf("the last release decodes kinds up to %d, want %d", last.maxKind, fsm.MaxKind)
	}
	for kind, want := range map[byte]int{1: 1, 14: 1, 15: 2, 17: 2, 18: 14, 34: 14, fsm.MaxKind + 1: 0} {
		if got, _ := firstWith(kind); got.level != want {
			t.Errorf("kind %d needs level %d, want %d", kind, got.level, want)
		}
	}
}
