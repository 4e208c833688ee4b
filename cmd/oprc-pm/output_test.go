package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

func TestEqualWarningsAreFolded(t *testing.T) {
	t.Parallel()
	var files strings.Builder
	for i := range 300 {
		fmt.Fprintf(&files, "---\nname: p%d\nsalt: 1\n", i)
	}
	r := oprc(t, "", files.String()+"---\nname: q\npepper: 1\n---\nname: r\npepper: 1\n", "apply", "--dry-run=client", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.err, `warning: standard input: document 1: salt: is not a known field and is ignored
warning: standard input: document 301: pepper: is not a known field and is ignored
warning: 299 more (standard input: document 2, standard input: document 3, standard input: document 4, …): salt: is not a known field and is ignored
warning: standard input: document 302: pepper: is not a known field and is ignored
`)
}

// TestPasswordsInURLsNeverShow covers unescaped passwords with characters that normally end a URL
// or a string.
func TestPasswordsInURLsNeverShow(t *testing.T) {
	t.Parallel()
	for _, between := range []string{`"`, `'`, "`", " ", "/", `\`, "<", "%", "?", "#", ":", "@", "://", `""`} {
		url := "http://me:zqx" + between + "qzy@[::1" // which is no address, so nobody is asked
		for _, line := range []struct {
			environ string
			args    []string
		}{
			{"", []string{"get", "packages", "--server", url}},
			{"", []string{"get", "packages", "--timeout", url}},
			{"", []string{"bench", "--server", url}},
			{"", []string{"apply", "-f", url}},
			{"", []string{"create", "cluster", "c", "--url", url, "--server", url}},
			{"", []string{"version", url}},
			{"OPRC_SERVER=" + url, []string{"get", "packages"}},
			{"OPRC_SERVER=" + url, []string{"get", "--help"}},
			{"ETCD_ENDPOINTS=" + url, []string{"server", "--print-config"}},
			{"CRM_DEFAULT_URL=" + url, []string{"server", "--print-config"}},
		} {
			r := runIn(t.Context(), []string{line.environ}, "", line.args...)
			if shown := r.out + r.err; strings.Contains(shown, "zqx") || strings.Contains(shown, "qzy") {
				t.Errorf("%q %q shows a part of the password:\n%.500s", line.environ, line.args, shown)
			}
		}
	}
}
