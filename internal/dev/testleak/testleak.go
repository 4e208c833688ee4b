// Package testleak finds goroutines that tests leave behind.
package testleak

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// exitTimeout is how long goroutines may take to finish on a busy machine. goleak itself waits less
// than half a second.
const exitTimeout = time.Minute

// Run runs the tests of a package and returns the exit code. The tests fail if they leak
// goroutines.
func Run(m *testing.M) int {
	code := m.Run()
	if code == 0 {
		if err := Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	return code
}

// Find waits for all goroutines to finish, except the ignored ones, and reports any that remain.
func Find(ignore ...goleak.Option) (err error) {
	ignore = append(ignore,
		// The goroutine that updates fasthttp's cached Date header runs for the life of the process.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		// The cleanup goroutine of fasthttp's worker pool takes up to ten seconds to notice that the pool has stopped.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
	for deadline := time.Now().Add(exitTimeout); ; {
		if err = goleak.Find(ignore...); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
