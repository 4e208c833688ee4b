package cluster_test

import (
	"flag"
	"os"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testleak"
)

func TestMain(m *testing.M) {
	// Most of these tests wait for timers, so more of them run at once than there are CPUs. The
	// command line is parsed later, and wins. A test that writes as fast as it can must not call
	// t.Parallel: it would starve the others.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	os.Exit(testleak.Run(m))
}
