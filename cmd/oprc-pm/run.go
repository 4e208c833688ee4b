package main

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// execute runs the command of newRoot that args name, and returns the exit code. args exclude the
// program's name, and environ has the format of os.Environ. ctx is canceled when the program must
// stop.
func execute(ctx context.Context, newRoot func(*program) *cobra.Command, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	p := &program{in: in, err: escaping{errOut}, environ: environ, args: args, now: time.Now, newRoot: newRoot}
	p.kept, p.keptErr = readContexts(p.contextsFile())
	root, args := newRoot(p), p.withVerb(args)
	root.SetArgs(args)
	cmd, words, err := root.Find(args)
	if err := checkEmptyValues(cmd, words); err != nil {
		return p.finish(ctx, err)
	}
	if err != nil || cmd.Name() != serverVerb {
		var done context.CancelFunc
		ctx, done = endsWithHangup(ctx)
		defer done()
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	output := &standardOutput{w: out, stop: stop}
	p.out = output
	root.SetIn(in)
	root.SetOut(output)
	root.SetErr(p.err)
	err = root.ExecuteContext(running)
	p.endWarnings()
	if lost := output.finish(); lost != nil {
		err = outputLost(ctx, err, lost)
	}
	return p.finish(ctx, err)
}

// withVerb prepends OPRC_COMMAND to arguments that name no command. The container image sets it, so
// that a container without a command runs a node.
func (p *program) withVerb(args []string) []string {
	verb := strings.Fields(p.getenv("OPRC_COMMAND"))
	if len(args) > 0 && (!strings.HasPrefix(args[0], "-") || slices.Contains(rootFlags, args[0])) {
		return args
	}
	return append(verb, args...)
}

// rootFlags are the flags that work without a command.
var rootFlags = []string{"-h", "--help", "-v", "--version"}

// serverVerb is the only command that reloads settings.
const serverVerb = "server"

// runAnother runs another command of this program in this process, with flags of its own.
func (p *program) runAnother(ctx context.Context, args []string) error {
	root := p.newRoot(&program{in: p.in, out: p.out, err: p.err, environ: p.environ, now: p.now, newRoot: p.newRoot})
	root.SetArgs(args)
	return root.ExecuteContext(ctx)
}
