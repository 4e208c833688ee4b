package testproc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestReadme types the README's examples, and compares their output with the page. The first one runs after make run,
// and the others after make cluster. make demo draws its picture from here.
func TestReadme(t *testing.T) {
	t.Parallel()
	first, others, _ := strings.Cut(readTop(t, "README.md"), "## Kill the leader")
	var recording demo
	play := func(n *newcomer, page string, oldNew ...string) {
		for _, e := range exchangesOf(t, page) {
			recording.add(e, n.replay(exchange{strings.NewReplacer(oldNew...).Replace(e.command), e.shown}))
		}
	}
	single := makeRun(t)
	play(single, first, "localhost:8080", single.node.Addrs.HTTP)
	interrupt(t, single.node)

	n, port := makeCluster(t)
	// The benchmark is short, and tolerates the elections of a busy machine.
	play(n, others, "localhost:8080", fmt.Sprint("127.0.0.1:", port), "localhost:8081", fmt.Sprint("127.0.0.1:", port+1),
		"localhost:8082", fmt.Sprint("127.0.0.1:", port+2), "--workload put", "--workload put --duration 2s --documents 100 --allow-errors 1000000")
	n.soonSees(`cat "$HOME/log"`, "node-1 ended")
	n.soonSees("oprc-pm get versions hello", `1\.1\.0 .*hello-dev, hello-prod +oaas-1 1/1, oaas-2 1/1`)
	recording.save(t)
}

// makeCluster starts the command of the Makefile's target cluster, and returns the port of its first node.
func makeCluster(t *testing.T) (*newcomer, int) {
	t.Helper()
	n, port := newCheckout(t), freeClusterPort(t)
	log, err := os.Create(filepath.Join(n.dir, "log"))
	noError(t, err)
	defer func() { noError(t, log.Close()) }()
	script := exec.CommandContext(t.Context(), "../../../deploy/local/cluster.sh", Binary(t))
	script.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + n.dir, "DATA_DIR=" + filepath.Join(n.dir, "data"), fmt.Sprint("HTTP_PORT=", port)}
	script.Stdout, script.Stderr = log, log
	script.Cancel = func() error { return script.Process.Signal(syscall.SIGTERM) }
	noError(t, script.Start())
	t.Cleanup(func() { _ = script.Wait() }) // the signal is its error
	n.soonSees("cat log", "Three nodes are up")

	// The test's shell lacks the builtin kill.
	n.typeLine(`kill() { bash -c 'kill "$@"' - "$@"; }`)
	return n, port
}

// freeClusterPort returns an HTTP_PORT for which all ports of deploy/local/cluster.sh are free. They are below those
// of NewAddrs.
func freeClusterPort(t *testing.T) int {
	t.Helper()
	for range 100 {
		port := 3000 + rand.IntN(3000)
		isTaken := func(distance int) bool {
			l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+distance))
			return err != nil || l.Close() != nil
		}
		if !slices.ContainsFunc([]int{0, 1, 2, -1080, -1079, -1078, -134, -133, -132, 100, 101, 102}, isTaken) {
			return port
		}
	}
	t.Fatal("no ports are free for make cluster")
	return 0
}
