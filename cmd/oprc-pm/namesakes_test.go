package main

import (
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: of several documents with one name, describe and get -o json showed one, without a word.
// Expected: describe shows all. get keeps the shape of its output, and says that there are more.
func TestNamesakes(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	oprc(t, server, `name: a
classes: [{key: b.C, description: first}]
functions: [{key: F, description: first}, {key: G}]
---
name: a.b
classes: [{key: C, description: second}]
functions: [{key: F, description: second}]
`, "apply", "-f", "-", "--image", "img:1").want(t, cli.ExitOK)
	for _, name := range []string{"function/F", "class/a.b.C"} {
		r := oprc(t, server, "", "describe", name).want(t, cli.ExitOK)
		contains(t, r.out, "description: first\n", "\n---\n", "description: second\n")
		equal(t, r.err, "warning: "+name+": is in 2 packages: a, a.b\n")
		for _, format := range []string{cli.OutputJSON, cli.OutputYAML} {
			r = oprc(t, server, "", "get", name, "-o", format).want(t, cli.ExitOK)
			contains(t, r.out, "first")
			equal(t, r.err, "warning: "+name+": is in 2 packages: a, a.b; only the first is shown, and --package chooses one\n")
		}
		r = oprc(t, server, "", "get", name, "-o", "json", "--package", "a.b").want(t, cli.ExitOK)
		contains(t, r.out, "second")
		equal(t, r.err, "")
	}
	equal(t, oprc(t, server, "", "describe", "function", "G").want(t, cli.ExitOK).err, "")
}
