package auth

import (
	"fmt"
	"testing"
)

// Memory stays bounded however many callers there are, and idle callers are forgotten.
func TestSharesAreBounded(t *testing.T) {
	t.Parallel()
	s := newShares()
	s.Find("busy").InFlight.Add(1)
	for i := range maxShares - 1 {
		s.Find(fmt.Sprint(i)).InFlight.Add(1)
	}
	if s.Find("one more") != s.rest {
		t.Error("there is no end")
	}
	for i := range maxShares - 1 {
		s.Find(fmt.Sprint(i)).FinishRequest()
	}
	if s.Find("one more") == s.rest || len(s.of) != 2 {
		t.Errorf("%d callers are known, want the busy one and the new one", len(s.of))
	}
}
