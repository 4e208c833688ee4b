package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestNamedFilesStayWhatTheyAre writes each command's output file through a link to an existing
// file.
func TestNamedFilesStayWhatTheyAre(t *testing.T) { inBubble(t, testNamedFilesStayWhatTheyAre) }

func testNamedFilesStayWhatTheyAre(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "name: a\n", "apply", "-f", "-").want(t, cli.ExitOK)
	for begins, args := range map[string][]string{
		"# cluster": {"export", "-f"},
		"OPRCBKUP":  {"cluster", "snapshot", "save"},
	} {
		dir := t.TempDir()
		file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
		if err := writeFile(file, "old"); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink("file", link); err != nil {
			t.Fatal(err)
		}
		oprc(t, server, "", append(args, link)...).want(t, cli.ExitOK)
		data, err := os.ReadFile(file)
		if err != nil || !strings.HasPrefix(string(data), begins) {
			t.Errorf("%q: got %.20q, %v", args, data, err)
		}
		if to, err := os.Readlink(link); err != nil || to != "file" {
			t.Errorf("%q: the link leads to %q, %v", args, to, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) != 2 {
			t.Errorf("%q: left are %v, %v", args, left, err)
		}
		oprc(t, server, "", append(args, "/dev/full")...).want(t, cli.ExitFailure)
	}
}

// TestStandardOutputByName covers /dev/stdout, where a status message would corrupt the output.
func TestStandardOutputByName(t *testing.T) { inBubble(t, testStandardOutputByName) }

func testStandardOutputByName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	out, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	server := startNode(t)
	oprc(t, server, "name: a\n", "apply", "-f", "-").want(t, cli.ExitOK)
	if code := runFor(t, []string{"export", "-f", path}, strings.NewReader(""), out, os.Stderr, []string{"OPRC_SERVER=" + server}); code != cli.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	data, err := os.ReadFile(path)
	if err != nil || !strings.HasSuffix(string(data), "# end of export: 1 document\n") || !strings.HasPrefix(string(data), "# cluster") {
		t.Errorf("got %v\n%s", err, data)
	}
}

// TestCredentialsDoNotShow looks for the password of a server's URL in what commands say.
func TestCredentialsDoNotShow(t *testing.T) {
	t.Parallel()
	for _, server := range []string{"http://me:s3cret@127.0.0.1:1", "ftp://me:s3cret@a"} {
		for _, command := range []string{"get --help", "get packages --timeout 1s", "export --timeout 1s", "delete package a --timeout 1s", "cluster leave --timeout 1s"} {
			for _, how := range [][]string{nil, {"--server", server}} {
				r := oprc(t, server, "", append(strings.Fields(command), how...)...)
				if text := r.out + r.err; strings.Contains(text, "s3cret") || text == "" {
					t.Errorf("%s %q: %s", command, how, text)
				}
			}
		}
	}
}
