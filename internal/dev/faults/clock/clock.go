// Package clock is the wall clock of a program that was built for fault tests. A file sets its
// offset. Elapsed time is still measured correctly, just as when a real clock is set.
package clock

import (
	"os"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"
)

// OffsetFileEnv is the environment variable that names the file with the clock's offset. The file holds a duration, and
// is reread continually. Without the file, the clock is correct.
const OffsetFileEnv = "OPRC_FAULTS_CLOCK"

// shift is the clock's offset in seconds.
var shift atomic.Int64

func init() {
	if path := os.Getenv(OffsetFileEnv); path != "" {
		follow(path)
		go func() {
			for range time.NewTicker(20 * time.Millisecond).C {
				follow(path)
			}
		}()
	}
}

func follow(path string) {
	text, err := os.ReadFile(path)
	if err != nil {
		return // The clock has not been shifted yet.
	}
	if by, err := time.ParseDuration(strings.TrimSpace(string(text))); err == nil {
		shift.Store(int64(by / time.Second))
	}
}

// Now is time.Now on the shifted clock.
func Now() time.Time {
	now := time.Now()
	// In a time.Time from time.Now, the first word holds the wall clock's seconds above 30 bits of nanoseconds. The
	// monotonic reading is in the second word, so this shifts only the wall clock.
	*(*uint64)(unsafe.Pointer(&now)) += uint64(shift.Load()) << 30
	return now
}

// Since is time.Since on the shifted clock.
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Until is time.Until on the shifted clock.
func Until(t time.Time) time.Duration { return t.Sub(Now()) }
