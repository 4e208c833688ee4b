package main

import (
	"os"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: a user repeats export, change and import after the change has emptied the deployment.
// Expected: the export fails, and the file keeps the objects. Any other file is replaced.
func TestAnEmptyExportReplacesNoObjects(t *testing.T) {
	t.Parallel()
	empty, saved := asExport("d", `"c"`, ""), asExport("d", `"c"`, numbered(2))
	for _, c := range []struct {
		before, answer, after string
		code                  int
	}{
		{saved, empty, saved, cli.ExitFailure}, {empty, empty, empty, cli.ExitOK}, {"other", empty, empty, cli.ExitOK},
		{asExport("d", `"c"`, numbered(3)), saved, saved, cli.ExitOK},
	} {
		file := tempFile(t, "d.jsonl", c.before)
		oprc(t, answering(t, c.answer), "", "objects", "export", "d", "-f", file).want(t, c.code)
		if got, err := os.ReadFile(file); err != nil || string(got) != c.after {
			t.Errorf("got %s, %v after %s", got, err, c.before)
		}
	}
}
