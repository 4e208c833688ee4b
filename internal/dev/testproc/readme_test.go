package testproc

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// readmeCommands returns the lines of one of the README's two blocks, with pairs of old and new text replaced.
func readmeCommands(t *testing.T, block int, oldNew ...string) []string {
	t.Helper()
	blocks := regexp.MustCompile("(?s)```\\w*\n(.*?)\n```").FindAllStringSubmatch(readTop(t, "README.md"), -1)
	if len(blocks) != 2 {
		t.Fatalf("the README has %d blocks of commands, and the tests know 2", len(blocks))
	}
	return regexp.MustCompile(`(?m)^[^#].*`).FindAllString(strings.NewReplacer(oldNew...).Replace(blocks[block][1]), -1)
}

// soonSees repeats a line until its output matches a pattern.
func (n *newcomer) soonSees(line, pattern string) {
	n.t.Helper()
	waitFor(n.t, minWaitTimeout, line+" prints "+pattern, func() error {
		said, err := n.shell.run(n.t.Context(), line)
		if err == nil && !regexp.MustCompile(pattern).MatchString(said) {
			err = errors.New(said)
		}
		return err
	})
}

// TestReadme types the README's commands after make run, and checks what its comments promise.
func TestReadme(t *testing.T) {
	t.Parallel()
	n := makeRun(t)
	control := regexp.MustCompile(`(http://\S+)/shop-6/uplink`).FindStringSubmatch(n.node.Log())
	if control == nil || strings.Contains(n.node.Log(), "warning") {
		t.Fatalf("make run names no uplink, or warns:\n%s", n.node.Log())
	}
	lines := readmeCommands(t, 0, "127.0.0.1:8080", n.node.URL(""), "127.0.0.1:8180", control[1])
	// Each line prints one of these patterns: at once, or soon.
	promises := []struct{ atOnce, soon string }{
		{soon: `"condition":"RUNNING"`},
		{atOnce: `"calls":1`},
		{atOnce: "shop-6 has no uplink"},
		{atOnce: "1 changed"},
		{atOnce: "5 of 6 sites; 1 offline"},
		{atOnce: "shop-6 has its uplink"},
		{soon: `"price":379`},
		{soon: `"image":"till:2"`},
		{atOnce: "(?s)p-coffee from 379 to 349.*is at 6 of 6 sites"},
		{atOnce: "is being rolled back.* the check failed in shop-1"},
		{soon: `"site":"shop-3".*"whole":false`},
		{atOnce: "shop-3 has lost its objects"},
		{soon: "objects lost(?s).*oprc-pm objects restore till --cluster shop-3 --from-backup lost"},
		{atOnce: "shop-3 got the 9 objects"},
		{atOnce: "(?s)p-coffee.*r-1.*r-6"},
	}
	if len(lines) != len(promises) {
		t.Fatalf("the README has %d commands, and the test knows %d", len(lines), len(promises))
	}
	for i, line := range lines {
		if want := promises[i]; want.soon != "" {
			n.soonSees(line, want.soon)
		} else if got := n.typeLine(line); !regexp.MustCompile(want.atOnce).MatchString(got) {
			t.Errorf("%s: got\n%s\nwant %s", line, got, want.atOnce)
		}
	}
	if got := n.typeLine("bin/oprc-pm get events | grep -o 'revision 3 goes to .*'"); got != "revision 3 goes to shop-1\n" {
		t.Errorf("the bad release did not stop at the first shop:\n%s", got)
	}
	n.soonSees("bin/oprc-pm invoke till ping --cluster shop-1", `"image":"till:2"`)

	// Without a restore, a new disk gets only the three prices.
	n.typeLine("curl -X DELETE " + control[1] + "/shop-4/disk")
	n.soonSees("bin/oprc-pm objects export till --cluster shop-4", `"count":3`)
	n.soonSees("bin/oprc-pm get events --cluster shop-4", "DataGridStartedEmpty")
}

// TestReadmesThreeNodes types the README's commands after make cluster.
func TestReadmesThreeNodes(t *testing.T) {
	t.Parallel()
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
	said := ""
	for _, line := range readmeCommands(t, 1, "8080", fmt.Sprint(port), "8081", fmt.Sprint(port+1), "8082", fmt.Sprint(port+2)) {
		said = n.typeLine(line)
	}
	n.seesExcerpt(said, "deployment/Record RUNNING …")
	n.soonSees("cat log", n.typeLine(`printf %s "$leader"`)+" ended")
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
