package archtest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// listedTest is a line of .ci/slow-tests or .ci/plain-tests. The name * stands for all tests of the folder.
type listedTest struct{ name, dir string }

// listedTests reads one of those lists, and fails for each line that names no test.
func listedTests(t *testing.T, file string) (listed []listedTest) {
	t.Helper()
	list, err := os.ReadFile(filepath.Join(root(t), ".ci", file))
	if err != nil {
		t.Fatal(err)
	}
	tr := workingCopy(t)
	tests := testFuncs(tr)
	exists := func(l listedTest) bool {
		if l.name == "*" {
			return slices.ContainsFunc(tr.files, func(f *sourceFile) bool { return f.dir() == l.dir })
		}
		return slices.ContainsFunc(tests[l.name], func(f testFunc) bool { return f.dir == l.dir })
	}
	for line := range strings.Lines(string(list)) {
		fields := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "#"):
		case len(fields) == 3 && exists(listedTest{fields[0], fields[1]}):
			listed = append(listed, listedTest{fields[0], fields[1]})
		default:
			t.Errorf(".ci/%s: %q is not a test, its package and its seconds", file, strings.TrimSpace(line))
		}
	}
	return listed
}

// TestSlowTestsExist: make test skips the tests named in .ci/slow-tests, so every name there must
// still be a test.
func TestSlowTestsExist(t *testing.T) {
	t.Parallel()
	listedTests(t, "slow-tests")
}

// alwaysWithRaceDetector has the packages of Raft, storage, the API and the tunnel.
var alwaysWithRaceDetector = []string{"cluster/...", "fsm/...", "storage/...", "httpapi/...", "internal/edge/agent/...", "internal/edge/hub/...", "internal/edge/tunnel/..."}

// TestTheGateKeepsTheRaceDetector: .ci/plain-tests must name no test of those packages, and never all tests of another.
func TestTheGateKeepsTheRaceDetector(t *testing.T) {
	t.Parallel()
	plain := listedTests(t, "plain-tests")
	keepsOne := map[string]bool{}
	for name, funcs := range testFuncs(workingCopy(t)) {
		for _, f := range funcs {
			isTest := strings.HasPrefix(name, "Test") && name != "TestMain"
			if isTest && !slices.Contains(plain, listedTest{name, f.dir}) {
				keepsOne[f.dir] = true
			}
		}
	}
	for _, l := range plain {
		switch {
		case anyCovers(alwaysWithRaceDetector, l.dir):
			t.Errorf(".ci/plain-tests names %s, but all tests of %s must run with the race detector", l.name, l.dir)
		case l.name == "*" || !keepsOne[l.dir]:
			t.Errorf(".ci/plain-tests leaves %s no test with the race detector", l.dir)
		}
	}
}
