package manifest

import (
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// Diff compares two texts line by line, in the form that diff -u and patch use. Equal texts give "".
func Diff(nameBefore, nameAfter, before, after string) string {
	patch := diff.Diff(nameBefore, []byte(before), nameAfter, []byte(after))
	return strings.TrimPrefix(string(patch), "diff "+nameBefore+" "+nameAfter+"\n")
}
