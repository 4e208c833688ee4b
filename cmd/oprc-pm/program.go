package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/config"
)

// program is one run of the command line: its input and output, and the flags that all client
// commands share. Tests run it end to end.
type program struct {
	in      io.Reader
	out     io.Writer
	err     io.Writer
	environ []string
	// args are the program's arguments, for reports.
	args []string
	// now is the clock used for ages in tables.
	now func() time.Time

	servers []string
	timeout time.Duration
	files   clientFiles
	// tokenFile holds the token for the servers; ownDir is the data directory of a local node.
	tokenFile, ownDir string
	// project is the project that requests apply to, if any.
	project string
	// shown, if not "", is a token that overrides all others.
	shown string

	// kept are the user's saved contexts; keptErr is the error from loading them.
	kept    contexts
	keptErr error

	// newRoot builds the tree of all commands.
	newRoot func(*program) *cobra.Command

	// warned are the warnings so far.
	warned warnings
}

// getenv returns a variable, or "".
func (p *program) getenv(name string) string { return config.Variable(p.environ, name) }

// terminal reports whether w is a terminal that can move its cursor.
func (p *program) terminal(w io.Writer) bool {
	if output, ok := w.(*standardOutput); ok {
		w = output.w
	}
	file, ok := unescaping(w).(*os.File)
	if !ok || p.getenv("TERM") == "" || p.getenv("TERM") == "dumb" {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// printf prints text to standard output. Unlike p.err, p.out itself does not escape, because it
// also carries backups and archives.
func (p *program) printf(format string, args ...any) {
	// standardOutput records write errors.
	_, _ = fmt.Fprintf(escaping{p.out}, format, args...)
}

func (p *program) errorf(format string, args ...any) { _, _ = fmt.Fprintf(p.err, format, args...) }
