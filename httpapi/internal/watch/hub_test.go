package watch

import (
	"testing"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// One caller gets at most a quarter of the streams, so other callers still get theirs.
func TestOneCallerHasOnePartOfTheStreams(t *testing.T) {
	t.Parallel()
	hub, mine := NewHub(), web.NewCallerUsage()
	hub.SetLimit(4)
	first, second := &watchStream{usage: mine}, &watchStream{usage: mine}
	if err := hub.reserve(first); err != nil {
		t.Fatal(err)
	}
	if err := hub.reserve(second); model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("second of 4 streams: %v, want it refused", err)
	}
	hub.release(first)
	if err := hub.reserve(second); err != nil {
		t.Errorf("after the first has ended: %v", err)
	}
	hub.release(second)
}
