package cli

import (
	"errors"
	"testing"
)

func TestAnotherErrorComesBeforeLostOutput(t *testing.T) {
	t.Parallel()
	lost, other := errors.New("lost"), Usagef("other")
	for name, test := range map[string]struct{ err, want error }{
		"none": {nil, lost}, "a difference": {&exitError{ExitFailure, ErrSilent}, lost}, "the same": {lost, lost}, "another": {other, other},
	} {
		if got := outputLost(t.Context(), test.err, lost); !errors.Is(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
