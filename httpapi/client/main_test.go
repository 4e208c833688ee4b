package client_test

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// node has two simulated clusters, oaas-1 and oaas-2. It runs from when an example first wants it.
var node = sync.OnceValue(func() *testproc.Dev {
	d, err := testproc.StartDev()
	if err != nil {
		panic(err)
	}
	started = d
	return d
})

var started *testproc.Dev

// server is the URL of a node.
func server() string { return node().URL }

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) (code int) {
	defer testproc.RemoveBinary()
	defer func() {
		if started == nil {
			return
		}
		if err := started.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, "stop the node:", err)
			code = 1
		}
	}()
	return m.Run()
}
