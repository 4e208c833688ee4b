package archtest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestSlowTestsExist: make test skips the tests named in .ci/slow-tests, so every name there must
// still be a test.
func TestSlowTestsExist(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile(filepath.Join(root(t), ".ci", "slow-tests"))
	if err != nil {
		t.Fatal(err)
	}
	tests := testFuncs(workingCopy(t))
	for line := range strings.Lines(string(list)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(strings.TrimSuffix(line, " plain\n"))
		known := len(fields) == 3 && (slices.ContainsFunc(tests[fields[0]], func(f testFunc) bool { return f.dir == fields[1] }) ||
			fields[0] == "*" && slices.ContainsFunc(workingCopy(t).files, func(f *sourceFile) bool { return f.dir() == fields[1] }))
		if !known {
			t.Errorf("%q is not a test, or * for all, its package and its seconds", strings.TrimSpace(line))
		}
	}
}
