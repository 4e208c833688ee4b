package serve

import (
	"runtime"
	"testing"
)

// TestProcessors must not run beside others: it changes the whole process for a moment.
//
//nolint:paralleltest // see above
func TestProcessors(t *testing.T) {
	defer runtime.SetDefaultGOMAXPROCS()
	runtime.GOMAXPROCS(4)
	for most, want := range map[int]int{0: 4, 1: 1, 3: 3, 4: 4, 64: 4} {
		runtime.GOMAXPROCS(4)
		useProcessors(most)
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("at most %d: %d are used, want %d", most, got, want)
		}
	}
}
