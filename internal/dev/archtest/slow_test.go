package archtest

import (
	"os"
	"path/filepath"
	"regexp"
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
		fields := strings.Fields(line)
		known := len(fields) == 3 && (slices.ContainsFunc(tests[fields[0]], func(f testFunc) bool { return f.dir == fields[1] }) ||
			fields[0] == "*" && slices.ContainsFunc(workingCopy(t).files, func(f *sourceFile) bool { return f.dir() == fields[1] }))
		if !known {
			t.Errorf("%q is not a test, or * for all, its package and its seconds", strings.TrimSpace(line))
		}
	}
}

// TestWithoutRaceNamesTests: a pattern that matches nothing would hide that a test has a new name, and
// runs slowly again.
func TestWithoutRaceNamesTests(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile(filepath.Join(root(t), ".ci", "without-race"))
	if err != nil {
		t.Fatal(err)
	}
	tests := testFuncs(workingCopy(t))
	for line := range strings.Lines(string(list)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		dir, pattern, _ := strings.Cut(line, " ")
		for _, name := range regexp.MustCompile(`[A-Z]\w+`).FindAllString(strings.ReplaceAll(pattern, "^Test", ""), -1) {
			if !slices.ContainsFunc(tests["Test"+name], func(f testFunc) bool { return f.dir == dir }) {
				t.Errorf("%s has no Test%s", dir, name)
			}
		}
	}
}
