package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/oprc/oprc-pm/internal/config"
)

// Env is one run of the command line: its input and output, and the flags that all client
// commands share. Tests run it end to end.
type Env struct {
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Environ []string
	// Args are the program's arguments, for reports.
	Args []string
	// Now is the clock used for ages in tables.
	Now func() time.Time
	// Dial, if set, opens the connections to the servers. Tests in synthetic time set it.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	Servers []string
	Timeout time.Duration
	Files   clientFiles
	// TokenFile holds the token for the servers; OwnDir is the data directory of a local node.
	TokenFile, OwnDir string
	// Project is the project that requests apply to, if any.
	Project string
	// Shown, if not "", is a token that overrides all others.
	Shown string

	// kept are the user's saved contexts; KeptErr is the error from loading them.
	kept    Contexts
	KeptErr error

	// newRoot builds the tree of all commands.
	newRoot func(*Env) *cobra.Command

	// Warned are the warnings so far.
	Warned warnings
	// warnOfToken, if set, prints a server's warning about the token.
	warnOfToken func(text string)
}

// Getenv returns a variable, or "".
func (p *Env) Getenv(name string) string { return config.EnvValue(p.Environ, name) }

// Terminal reports whether w is a terminal that can move its cursor.
func (p *Env) Terminal(w io.Writer) bool {
	if output, ok := w.(*standardOutput); ok {
		w = output.w
	}
	file, ok := Unescaping(w).(*os.File)
	if !ok || p.Getenv("TERM") == "" || p.Getenv("TERM") == "dumb" {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Printf prints text to standard output. Unlike p.Err, p.Out itself does not escape, because it
// also carries backups and archives.
func (p *Env) Printf(format string, args ...any) {
	// standardOutput records write errors.
	_, _ = fmt.Fprintf(Escaping{p.Out}, format, args...)
}

// Errorf prints a hint, a note or progress to standard error.
func (p *Env) Errorf(format string, args ...any) { _, _ = fmt.Fprintf(p.Err, format, args...) }

// Sharing returns an Env for one of several goroutines, which print whole lines in turns. It has no terminal, so
// nothing is redrawn.
func (p *Env) Sharing(turn *sync.Mutex) *Env {
	inTurn := func(w io.Writer) io.Writer {
		return WriterFunc(func(b []byte) (int, error) {
			turn.Lock()
			defer turn.Unlock()
			return w.Write(b)
		})
	}
	shared := *p
	shared.Out, shared.Err, shared.Warned = inTurn(p.Out), inTurn(p.Err), warnings{}
	return &shared
}

// Confirm asks the user to type yes. Otherwise it returns a usage error that begins with refusal.
func (p *Env) Confirm(refusal string) error {
	if !p.SaysYes() {
		return Usagef("%s; a script can confirm with --yes", refusal)
	}
	return nil
}

// SaysYes asks the user to type yes.
func (p *Env) SaysYes() bool {
	p.Errorf("Type yes to continue: ")
	var answer string
	_, err := fmt.Fscanln(p.In, &answer)
	if errors.Is(err, io.EOF) {
		p.Errorf("\n") // no line was typed
	}
	return err == nil && answer == "yes"
}

// IsInteractive reports whether a person can see a question and answer it.
func (p *Env) IsInteractive() bool {
	isTerminal := func(stream any) bool {
		file, is := stream.(*os.File)
		return is && term.IsTerminal(int(file.Fd()))
	}
	return isTerminal(p.In) && isTerminal(Unescaping(p.Err))
}
