package storage

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: An event is made without a time.
// Expected: It is refused, because it would be dated in the year 1, and no filter by time would show it.
func TestAnEventNeedsATime(t *testing.T) {
	t.Parallel()
	_, err := EncodeEvents([]model.Event{{Type: model.EventAlarm, Kind: model.EventAboutNode, Name: "a", Reason: "DiskShort"}})
	if model.CodeOf(err) != model.CodeInvalid {
		t.Errorf("got %v, want a refusal", err)
	}
}
