package serve

import (
	"errors"
	"math"
	"runtime/debug"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestGarbagePercent: a small heap is collected rarely, and a heap within the budget stays within
// it.
func TestGarbagePercent(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{
		0: leastGarbage, 1 << 20: maxGarbage, 30 << 20: maxGarbage, 64 << 20: 150, 80 << 20: 100, 150 << 20: leastGarbage,
		255 << 20: leastGarbage, 1 << 40: largeGarbage,
	} {
		got := garbagePercent(live, heapBudget)
		if got != want {
			t.Errorf("%d MiB in use: %d percent, want %d", live>>20, got, want)
		}
		if total := live + live*uint64(got)/100; live > 0 && live <= heapBudget/2 && total > heapBudget {
			t.Errorf("%d MiB in use may grow to %d MiB", live>>20, total>>20)
		}
	}
	if got := garbagePercent(40<<20, 100<<20); got != 150 {
		t.Errorf("40 of 100 MiB in use: %d percent, want 150", got)
	}
}

// TestGarbageSettingOfTheEnvironment: what the environment says stays.
func TestGarbageSettingOfTheEnvironment(t *testing.T) {
	before := debug.SetGCPercent(77)
	defer debug.SetGCPercent(before)
	(commands{&cli.Env{Environ: []string{"GOGC=77"}}}).tuneGarbage()()
	stop := (commands{&cli.Env{Environ: []string{"PATH=/bin"}}}).tuneGarbage()
	if got := debug.SetGCPercent(78); got == 77 {
		t.Error("without a setting nothing was set")
	}
	stop()
	if got := debug.SetGCPercent(77); got != 77 {
		t.Errorf("left %d percent behind, want 77", got)
	}
}

// TestMemoryLimit: a program in a small container keeps within it, instead of being killed.
func TestMemoryLimit(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	small := func() (uint64, error) { return 1000 << 20, nil }
	for name, c := range map[string]struct {
		environ []string
		allowed func() (uint64, error)
		want    int64
	}{
		"of the container":       {nil, small, 900 << 20},
		"with GOGC":              {[]string{"GOGC=50"}, small, 900 << 20},
		"given as GOMEMLIMIT":    {[]string{"GOMEMLIMIT=1234567890"}, small, 1234567890},
		"no container":           {nil, func() (uint64, error) { return 0, errors.New("no limit") }, 1234567890},
		"more than can be asked": {nil, func() (uint64, error) { return math.MaxUint64, nil }, math.MaxInt64},
	} {
		debug.SetMemoryLimit(1234567890) // as the runtime does for GOMEMLIMIT
		stop := (commands{&cli.Env{Environ: c.environ}}).tuneGarbageWithin(c.allowed)
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
		stop()
		if got := debug.SetMemoryLimit(-1); got != 1234567890 {
			t.Errorf("%s: left a limit of %d behind", name, got)
		}
	}
}
