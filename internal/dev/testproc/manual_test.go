package testproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// newcomer has typed make run in a checkout, and has another terminal there.
type newcomer struct {
	t     *testing.T
	dir   string
	args  []string
	node  *Node
	shell *shell
}

func readTop(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// newCheckout returns a newcomer whose directory has the examples and the built program.
func newCheckout(t *testing.T) *newcomer {
	t.Helper()
	n := &newcomer{t: t, dir: dataDir(t)}
	if err := errors.Join(
		os.CopyFS(filepath.Join(n.dir, "deploy/examples"), os.DirFS("../../../deploy/examples")),
		os.Mkdir(filepath.Join(n.dir, "bin"), 0o700), os.Symlink(Binary(t), filepath.Join(n.dir, "bin/oprc-pm")),
	); err != nil {
		t.Fatal(err)
	}
	n.shell = newShell(t, n.dir)
	n.typeLine("set -o pipefail")
	return n
}

// makeRun starts the command of the Makefile's target run, with its own port and directory.
func makeRun(t *testing.T) *newcomer {
	t.Helper()
	makefile := readTop(t, "Makefile")
	command := regexp.MustCompile(`(?m)^run:.*\n\t@\$\(BIN\) (.*)`).FindStringSubmatch(makefile)
	example := regexp.MustCompile(`(?m)^EXAMPLE +\?= (.*)`).FindStringSubmatch(makefile)
	if command == nil || example == nil {
		t.Fatal("the Makefile has no command for run, or no EXAMPLE")
	}
	n := newCheckout(t)
	n.node = &Node{Name: "dev", Addrs: NewAddrs(t)}
	n.args = append(strings.Fields(command[1]), "--http-addr", n.node.Addrs.HTTP, "--data-dir", filepath.Join(n.dir, "data/platform"))
	n.args[slices.Index(n.args, "$(EXAMPLE)")] = filepath.Join(n.dir, example[1])
	n.typeLine("export OPRC_SERVER=" + n.node.URL(""))
	n.start()
	return n
}

func (n *newcomer) start() {
	n.t.Helper()
	const up = "To take its disk away" // the last hint
	before := 0
	if n.node.Process != nil {
		before = strings.Count(n.node.Log(), up)
	}
	n.node.Process = Start(n.t, "dev", n.dir, n.args...)
	waitFor(n.t, 2*time.Minute, "make run", func() error {
		if log := n.node.Log(); strings.Count(log, up) == before {
			return fmt.Errorf("it printed: %s", log)
		}
		return nil
	})
}

// typeLine runs a line, which must succeed, and returns its output.
func (n *newcomer) typeLine(line string) string {
	n.t.Helper()
	want := "exit 0"
	fails := strings.HasPrefix(line, "bin/oprc-pm diff ") || strings.HasPrefix(line, "bin/oprc-pm rehearse ") || strings.Contains(line, ":throws")
	if fails { // the pages say so
		want = "exit 1"
	}
	if strings.Contains(line, "/till:2/") { // the retail example waits for its window
		want = "exit 5"
	}
	said, err := n.shell.run(n.t.Context(), line+"\necho \"exit $?\"")
	said, ended := strings.CutSuffix(said, want)
	if err != nil || !ended {
		n.t.Fatalf("%s: %v\ngot %s\nwant %s", line, err, said, want)
	}
	if strings.Contains(line, "--strict") && strings.Contains(said, "warning") {
		n.t.Errorf("%s warns:\n%s", line, said)
	}
	return said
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

// sees fails unless the output of each command in want contains its text.
func (n *newcomer) sees(printed, want map[string]string) {
	n.t.Helper()
	for line, text := range want {
		if !strings.Contains(printed[line], text) {
			n.t.Errorf("%s: got\n%s\nwant %q", line, printed[line], text)
		}
	}
}

// seesExcerpt fails unless the output has each line of an excerpt. In the excerpt, … stands for any
// text, and the number of spaces does not matter.
func (n *newcomer) seesExcerpt(output, excerpt string) {
	n.t.Helper()
	for line := range strings.SplitSeq(excerpt, "\n") {
		pattern := strings.ReplaceAll(strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +"), "…", ".*")
		if !regexp.MustCompile("(?m)^" + pattern + " *$").MatchString(output) {
			n.t.Errorf("the page shows %q, but its commands print\n%s", line, output)
		}
	}
}

// follow saves the files of a page, types its commands, and compares their output. It returns that output by command.
func (n *newcomer) follow(page string) map[string]string {
	printed := map[string]string{}
	output := "" // of the last block of commands
	for _, block := range regexp.MustCompile("(?s)(?:Save this as `([^`]+)`:\n\n)?```(\\w*)\n(.*?)\n```").FindAllStringSubmatch(page, -1) {
		switch file, language, text := block[1], block[2], block[3]; {
		case file != "":
			if err := os.WriteFile(filepath.Join(n.dir, file), []byte(text+"\n"), 0o600); err != nil {
				n.t.Fatal(err)
			}
		case language == "text":
			n.seesExcerpt(output, text)
		default:
			output = ""
			for line := range strings.SplitSeq(text, "\n") {
				said := n.typeLine(line)
				printed[strings.TrimPrefix(line, "bin/oprc-pm ")], output = said, output+said+"\n"
			}
		}
	}
	return printed
}

// TestTutorial saves the files, types the commands and compares the output of the tutorial.
// Then it stops make run, with ^C and with kill -9.
//
// Expected: each next run has the same pods and objects, and records only that the agents have connected.
func TestTutorial(t *testing.T) {
	t.Parallel()
	n := makeRun(t)
	printed := n.follow(readTop(t, "docs/tutorial.md"))
	const call = "invoke disk plus --object c1 --data 5"
	if got := printed["describe deployment Record"]; strings.Count(got, "\n") > 24 || strings.Contains(got, "null") || strings.Contains(got, "export") {
		t.Errorf("describe of the healthy example needs more than one screen, has a null, or has advice on objects:\n%s", got)
	}
	n.sees(printed, map[string]string{
		"logs hello": `invoked "greet"`, "get deployments": "volume", "describe deployment memory": "ObjectsAtStake",
		call: `"calls":2`, "invoke memory plus --object c1 --data 5": `"calls":2`,
		"objects list memory": "logo", "objects get memory ann": `"name":"Ann"`,
	})

	// The restore has lost the unit of hello, which comes back with events.
	waitFor(t, time.Minute, "hello runs again", func() error {
		said, err := n.shell.run(t.Context(), `bin/oprc-pm invoke hello greet && bin/oprc-pm rollout status hello && echo done`)
		if err == nil && !strings.HasSuffix(said, "done") {
			err = errors.New(said)
		}
		return err
	})
	for i, stop := range []func(){func() { interrupt(t, n.node) }, n.killOnceSaved} {
		before := n.state()
		stop()
		n.start()
		for _, key := range []string{"disk", "memory"} {
			want := fmt.Sprintf(`"calls":%d`, i+map[string]int{"disk": 3, "memory": 3}[key])
			if got := n.typeLine("bin/oprc-pm invoke " + key + " plus --object c1"); !strings.Contains(got, want) {
				t.Errorf("restart %d, %s: got %s, want %s", i+1, key, got, want)
			}
		}
		if got := n.state(); got != before {
			t.Errorf("restart %d: got\n%s\nwant\n%s", i+1, got, before)
		}
	}
}

// state returns the events, the first log line of some pods, which names the pod, and the objects of a shop.
func (n *newcomer) state() string {
	n.t.Helper()
	return n.typeLine(`curl "$OPRC_SERVER/api/v1/events?limit=1000" | jq -c '.[] | select(.reason != "AgentConnected")'`) +
		n.typeLine("for key in Record disk memory; do bin/oprc-pm logs $key | grep starts | sort; done") +
		n.typeLine("bin/oprc-pm objects export till --cluster shop-1 2>/dev/null")
}

// killOnceSaved kills the node as soon as the simulator has saved one more call.
func (n *newcomer) killOnceSaved() {
	n.t.Helper()
	n.typeLine("bin/oprc-pm invoke memory plus --object the-last-one")
	waitFor(n.t, minWaitTimeout, "the simulator saves", func() error {
		saved, err := os.ReadFile(filepath.Join(n.dir, "data/platform/platform-clusters/platform.json"))
		if err == nil && !strings.Contains(string(saved), "the-last-one") {
			err = errors.New("the last object is not in its file")
		}
		return err
	})
	n.node.Kill()
}
