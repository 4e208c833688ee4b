package testproc

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"
)

// exchange is a command that a page shows in a console block, with the output below it.
type exchange struct{ command, shown string }

var consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")

// exchangesOf returns the commands of all console blocks. A command goes on for as many lines as the shell needs.
func exchangesOf(t *testing.T, page string) (all []exchange) {
	t.Helper()
	for _, block := range consoleBlock.FindAllStringSubmatch(page, -1) {
		for _, text := range regexp.MustCompile(`(?m)^\$ `).Split(block[1], -1)[1:] {
			command, shown, _ := strings.Cut(text, "\n")
			for shown != "" && isIncomplete(command) {
				line, rest, _ := strings.Cut(shown, "\n")
				command, shown = command+"\n"+line, rest
			}
			all = append(all, exchange{command, strings.TrimSpace(shown)})
		}
	}
	if len(all) == 0 {
		t.Fatal("the page has no commands")
	}
	return all
}

func isIncomplete(command string) bool {
	_, err := syntax.NewParser().Parse(strings.NewReader(command), "")
	return syntax.IsIncomplete(err)
}

// patternOf matches the whole output that a page shows. … stands for any text, and the page may space and wrap its
// lines differently.
func patternOf(shown string) *regexp.Regexp {
	words := strings.Join(strings.Fields(regexp.QuoteMeta(shown)), `\s*`)
	return regexp.MustCompile(`(?s)^\s*` + strings.ReplaceAll(words, "…", ".*") + `\s*$`)
}

// replay types a command, and returns its output, which must be what the page shows. The command must fail if the page
// shows an error line, and otherwise succeed. If the page ends the output with ^C, it must still be running then.
func (n *newcomer) replay(e exchange) string {
	n.t.Helper()
	if shown, isEndless := strings.CutSuffix(e.shown, "^C"); isEndless {
		return n.interruptAfter(e.command, patternOf(shown))
	}
	said, err := n.shell.run(n.t.Context(), e.command+"\necho \"exit $?\"")
	noError(n.t, err)
	end := strings.LastIndex(said, "exit ")
	said, hasFailed := said[:end], said[end:] != "exit 0"
	if !patternOf(e.shown).MatchString(said) || hasFailed != regexp.MustCompile(`(?m)^error: `).MatchString(e.shown) {
		n.t.Errorf("$ %s\nfailed: %t, and printed\n%s\nbut the page shows\n%s", e.command, hasFailed, said, e.shown)
	}
	return said
}

// interruptAfter runs a command that does not end by itself, until it has printed what is wanted.
func (n *newcomer) interruptAfter(command string, want *regexp.Regexp) (said string) {
	n.t.Helper()
	file, err := syntax.NewParser().Parse(strings.NewReader(command), "")
	noError(n.t, err)
	ctx, interrupt := context.WithCancel(n.t.Context())
	ended, runner := make(chan error, 1), n.shell.runner.Subshell()
	go func() { ended <- runner.Run(ctx, file) }()
	defer func() {
		interrupt()
		if <-ended == nil {
			n.t.Errorf("%s has ended by itself", command)
		}
		n.shell.screen.take()
	}()
	waitFor(n.t, minWaitTimeout, command, func() error {
		if said = n.shell.screen.peek(); !want.MatchString(said) {
			return errors.New(said)
		}
		return nil
	})
	return said
}

func TestPatternOf(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]bool{
		"{\"a\":1,\"b\":2}\nlast\n":         true,
		"{\"a\":1,\"b\":2}\nmore\nlast":     false,
		"{\"a\":1,\"c\":2}\nlast":           false,
		"{\"a\":1,\"b\":2}\nlast\nwarning:": false,
	} {
		if got := patternOf("{\"a\":…,\n\"b\":2}\nlast").MatchString(output); got != want {
			t.Errorf("%q: got %t, want %t", output, got, want)
		}
	}
}
