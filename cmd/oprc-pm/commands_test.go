package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// everyCommand calls fn for each command that help shows.
func everyCommand(cmd *cobra.Command, fn func(*cobra.Command)) {
	fn(cmd)
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() && child.Name() != "help" {
			everyCommand(child, fn)
		}
	}
}

func newRoot() *cobra.Command { return rootCommand(&cli.Env{}) }

// Every command says in one line what it does, and shows how, with examples
// whose verbs and flags exist.
func TestEveryCommandHasExamples(t *testing.T) {
	t.Parallel()
	count := 0
	everyCommand(newRoot(), func(cmd *cobra.Command) {
		count++
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: the short help is %q", cmd.CommandPath(), cmd.Short)
		}
		shown := 0
		for line := range strings.Lines(cmd.Example) {
			for _, words := range invocations(line) {
				shown++
				checkExample(t, cmd, words)
			}
		}
		if shown == 0 {
			t.Errorf("%s: there is no example that begins with oprc-pm", cmd.CommandPath())
		}
	})
	if count < 15 {
		t.Errorf("only %d commands were found", count)
	}
}

// invocations returns the words after each oprc-pm of a line, up to the next command.
func invocations(line string) [][]string {
	var found [][]string
	for command := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune("|()<>", r) }) {
		words := strings.Fields(command)
		if i := slices.Index(words, "oprc-pm"); i >= 0 {
			found = append(found, words[i+1:])
		}
	}
	return found
}

func checkExample(t *testing.T, cmd *cobra.Command, words []string) {
	t.Helper()
	found, rest, err := newRoot().Find(words)
	if err != nil {
		t.Errorf("%s: example %q: %v", cmd.CommandPath(), words, err)
		return
	}
	for _, word := range rest {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case strings.HasPrefix(word, "--") && found.Flags().Lookup(name) == nil,
			strings.HasPrefix(word, "-") && !strings.HasPrefix(word, "--") && len(word) > 1 && found.Flags().ShorthandLookup(name) == nil:
			t.Errorf("%s: example %q: there is no flag %s", cmd.CommandPath(), words, word)
		}
	}
}

// Help of every command can be shown, on stdout.
func TestHelp(t *testing.T) {
	t.Parallel()
	everyCommand(newRoot(), func(cmd *cobra.Command) {
		args := append(strings.Fields(cmd.CommandPath())[1:], "--help")
		r := oprc(t, "", "", args...).want(t, cli.ExitOK)
		contains(t, r.out, "Usage:", "Examples:")
	})
}

func TestCompletionScripts(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		r := oprc(t, "", "", "completion", shell).want(t, cli.ExitOK)
		contains(t, r.out, "oprc-pm", "__complete")
		if shell != "bash" {
			continue
		}
		check := exec.CommandContext(t.Context(), "bash", "-n")
		check.Stdin = strings.NewReader(r.out)
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("bash does not take the script: %v\n%s", err, out)
		}
	}
}

// Fault: cobra never forgets a flag that has a completion, so each command of a test would leak its tree of commands.
// Expected: Only a request for completions registers them.
func TestFlagsAreCompletedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for verb, want := range map[string]bool{"get": false, cobra.ShellCompRequestCmd: true, cobra.ShellCompNoDescRequestCmd: true} {
		got := false
		everyCommand(rootCommand(&cli.Env{Args: []string{verb}}), func(cmd *cobra.Command) {
			cmd.Flags().VisitAll(func(flag *pflag.Flag) {
				_, isRegistered := cmd.GetFlagCompletionFunc(flag.Name)
				got = got || isRegistered
			})
		})
		if got != want {
			t.Errorf("%s: got completions: %t, want %t", verb, got, want)
		}
	}
}

// What the shell asks for on Tab.
func TestCompletion(t *testing.T) { inBubble(t, testCompletion) }

func testCompletion(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "", "apply", "-f", example).want(t, cli.ExitOK)
	for line, want := range map[string]string{
		"get |":             "packages\ndeployments\nclasses\n",
		"get packages |":    "example\n",
		"get deployment/|":  "deployment/Record\n",
		"delete |":          "packages\ndeployments\nclusters\n:4\n",
		"describe class |":  "example.Record\n",
		"get packages -o |": "table\nwide\njson\nyaml\n",
		"get packages --server http://127.0.0.1:1 |": ":4\n",
		"cluster m|":   "members",
		"completion |": "bash\nzsh\nfish\npowershell\n",
	} {
		args := append([]string{"__complete"}, strings.Fields(strings.TrimSuffix(line, "|"))...)
		if strings.HasSuffix(line, " |") {
			args = append(args, "")
		}
		r := oprc(t, server, "", args...).want(t, cli.ExitOK)
		if !strings.HasPrefix(r.out, want) {
			t.Errorf("%s: got %q, want %q first", line, r.out, want)
		}
	}
}
