package clock

import (
	"testing"
	"time"
)

// TestShift turns the wall clock both ways: what has passed stays right.
func TestShift(t *testing.T) {
	t.Cleanup(func() { shift.Store(0) })
	begun := Now()
	for _, by := range []time.Duration{0, time.Hour, -48 * time.Hour} {
		shift.Store(int64(by / time.Second))
		if got := time.Until(Now().Round(0)) - by; got.Abs() > time.Second {
			t.Errorf("turned by %v: the wall clock is off by %v more", by, got)
		}
		if got := Since(begun); got < 0 || got > time.Minute {
			t.Errorf("turned by %v: %v have passed", by, got)
		}
		if got := Until(time.Now().Round(0)) + by; got.Abs() > time.Second {
			t.Errorf("turned by %v: until a time of the wall clock it is %v more", by, got)
		}
	}
}
