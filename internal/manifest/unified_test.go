package manifest

import (
	"strconv"
	"strings"
	"testing"
)

func TestDiff(t *testing.T) {
	t.Parallel()
	numbers := func(from, to int, change map[int]string) string {
		var text strings.Builder
		for i := from; i <= to; i++ {
			line, changed := change[i]
			if !changed {
				line = strconv.Itoa(i)
			}
			text.WriteString(line + "\n")
		}
		return text.String()
	}
	for name, test := range map[string]struct{ before, after, want string }{
		"equal":   {"a\n", "a\n", ""},
		"created": {"", "a\nb\n", "--- x\n+++ y\n@@ -0,0 +1,2 @@\n+a\n+b\n"},
		"removed": {"a\n", "", "--- x\n+++ y\n@@ -1,1 +0,0 @@\n-a\n"},
		"context": {numbers(1, 9, nil), numbers(1, 9, map[int]string{5: "five"}),
			"--- x\n+++ y\n@@ -2,7 +2,7 @@\n 2\n 3\n 4\n-5\n+five\n 6\n 7\n 8\n"},
		"two hunks": {numbers(1, 20, nil), numbers(1, 20, map[int]string{2: "two", 19: "nineteen"}),
			"--- x\n+++ y\n@@ -1,5 +1,5 @@\n 1\n-2\n+two\n 3\n 4\n 5\n@@ -16,5 +16,5 @@\n 16\n 17\n 18\n-19\n+nineteen\n 20\n"},
		"joined hunks": {numbers(1, 9, nil), numbers(1, 9, map[int]string{2: "two", 8: "eight"}),
			"--- x\n+++ y\n@@ -1,9 +1,9 @@\n 1\n-2\n+two\n 3\n 4\n 5\n 6\n 7\n-8\n+eight\n 9\n"},
	} {
		if got := Diff("x", "y", test.before, test.after); got != test.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, test.want)
		}
	}
}

// A release that changes the image of each function shows just those lines, however many there are.
func TestLongDifference(t *testing.T) {
	t.Parallel()
	const functions = 20_000
	text := func(tag string) string {
		var b strings.Builder
		for i := range functions {
			b.WriteString("- key: f" + strconv.Itoa(i) + "\n  function_type: CUSTOM\n  image: f:" + tag + "\n  config: {}\n")
		}
		return b.String()
	}
	patch := Diff("x", "y", text("1"), text("2"))
	if removed, added := strings.Count(patch, "\n-"), strings.Count(patch, "\n+ "); removed != functions || added != functions {
		t.Errorf("got %d removed and %d added lines, want %d of each", removed, added, functions)
	}
}
