package diagnosis

import (
	"context"
	"fmt"
	"io"
	"maps"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// MaxProfileDuration is the maximum duration of a profile.
const MaxProfileDuration = time.Minute

const (
	// These are the sampling rates. The block profile takes one sample per blockedNanoseconds of blocking. The mutex
	// profile samples the fraction 1/contended of all lock contentions.
	blockedNanoseconds = 10_000
	contended          = 10
)

// timedProfiles holds the profiles that are recorded over a period. Each function turns on the sampling
// that its profile needs.
var timedProfiles = map[string]func(w io.Writer) (end func() error, err error){
	"cpu": func(w io.Writer) (func() error, error) {
		return func() error { pprof.StopCPUProfile(); return nil }, pprof.StartCPUProfile(w)
	},
	"block": func(w io.Writer) (func() error, error) {
		runtime.SetBlockProfileRate(blockedNanoseconds)
		return func() error { runtime.SetBlockProfileRate(0); return writeProfile("block", w) }, nil
	},
	"mutex": func(w io.Writer) (func() error, error) {
		before := runtime.SetMutexProfileFraction(contended)
		return func() error { runtime.SetMutexProfileFraction(before); return writeProfile("mutex", w) }, nil
	},
}

// instant lists the profiles that describe the current moment or the whole life of the process.
var instant = []string{"allocs", "goroutine", "heap", "threadcreate"}

// Profiles returns the names of all profiles.
func Profiles() []string {
	return slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(timedProfiles)), instant...)))
}

// CheckProfile refuses an unknown profile, and one that would take too long.
func CheckProfile(name string, span time.Duration) error {
	if !slices.Contains(Profiles(), name) {
		return model.Errorf(model.CodeInvalid, "there is no profile %q, only %s", name, strings.Join(Profiles(), ", "))
	}
	if span < 0 || span > MaxProfileDuration {
		return model.Errorf(model.CodeInvalid, "a profile takes at most %v, not %v", MaxProfileDuration, span)
	}
	return nil
}

// profiling is locked while a profile is recorded. Profiling has a cost, and concurrent profiles distort each other.
var profiling sync.Mutex

// Profile writes a profile of this process, in pprof format. Profiles that cover a period are
// recorded over span. Only one profile can run at a time.
func Profile(ctx context.Context, w io.Writer, name string, span time.Duration) error {
	if err := CheckProfile(name, span); err != nil {
		return err
	}
	if !profiling.TryLock() {
		return model.Errorf(model.CodeConflict, "another profile is being recorded; only one can run at a time")
	}
	defer profiling.Unlock()
	begin := timedProfiles[name]
	if begin == nil {
		return writeProfile(name, w)
	}
	end, err := begin(w)
	if err != nil {
		return fmt.Errorf("begin the profile %s: %w", name, err)
	}
	whole := wait.For(ctx, span)
	if err := end(); err != nil {
		return err
	}
	if !whole {
		return ctx.Err()
	}
	return nil
}

func writeProfile(name string, w io.Writer) error {
	if err := pprof.Lookup(name).WriteTo(w, 0); err != nil {
		return fmt.Errorf("write the profile %s: %w", name, err)
	}
	return nil
}

// manyGoroutines is the maximum number of goroutines that are listed individually, because the
// process is paused meanwhile.
const manyGoroutines = 10_000

// WriteGoroutines writes the stack of each goroutine and how long it has been waiting. If there are very
// many, it writes only a count per stack.
func WriteGoroutines(_ context.Context, w io.Writer) error {
	detail := 2
	if runtime.NumGoroutine() > manyGoroutines {
		detail = 1
	}
	return pprof.Lookup("goroutine").WriteTo(w, detail)
}
