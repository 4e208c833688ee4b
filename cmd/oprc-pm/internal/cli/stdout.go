package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/spf13/cobra"
)

// stopWithOutput lists the commands that may stop when their output fails: they change nothing, or print only when they
// are done, or would run for ever. Any other command goes on, so that it leaves no change half done.
var stopWithOutput = []string{
	"access list", "audit", "bench", "check", "cluster health", "cluster members", "cluster snapshot inspect", "cluster snapshot list",
	"cluster snapshot save", "clusters access", "completion", "crm-sim", "debug", "describe", "dev", "diff", "explain", "export", "get",
	"invoke", "logs", "objects backups", "objects export", "objects get", "objects list", "plan", "project list", "rehearse",
	"rollout history", "rollout status", "server", "takeover plan", "tls inspect", "token list", "tree", "version", "webhook list",
}

// stopsWithOutput reports whether cmd is in stopWithOutput, or only prints its help. words are its flags and arguments.
func stopsWithOutput(cmd *cobra.Command, words []string) bool {
	return cmd.HasSubCommands() || slices.Contains(words, "--help") || slices.Contains(words, "-h") || IsAmong(cmd, stopWithOutput)
}

// standardOutput is where a run writes its results. It records the first failed write and cancels
// the run, which then exits with that error, so no command needs to check its writes. A closed pipe
// kills the process (SIGPIPE), as with other tools, unless the parent process ignores that signal.
// After OutliveOutput, the run goes on in both cases, and reports the error at its end.
type standardOutput struct {
	w io.Writer
	// stop cancels the run.
	stop func()

	// mu guards the fields below it.
	mu         sync.Mutex
	wrote      bool
	isOutlived bool
	err        error
}

// OutliveOutput lets the run finish its work even if its output fails, as it does when it is piped into head.
func (p *Env) OutliveOutput() {
	OutliveReaders()
	if output, ok := p.Out.(*standardOutput); ok {
		output.mu.Lock()
		defer output.mu.Unlock()
		output.isOutlived = true
	}
}

// Write implements io.Writer.
func (o *standardOutput) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return 0, o.err
	}
	o.wrote = o.wrote || len(b) > 0
	n, err := o.w.Write(b)
	if err != nil {
		o.err = fmt.Errorf("the output is not complete: %w", err)
		if !o.isOutlived {
			o.stop()
		}
		return n, o.err
	}
	return n, nil
}

// finish returns the output's error, if any. Some file systems report a full disk only when the
// file is closed.
func (o *standardOutput) finish() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if file, ok := o.w.(*os.File); ok && o.wrote && o.err == nil {
		if err := file.Close(); err != nil {
			o.err = fmt.Errorf("the output is not complete: %w", err)
		}
	}
	if o.err != nil && o.isOutlived {
		return fmt.Errorf("%w\nthat has not stopped the command", o.err)
	}
	return o.err
}

// Buffered calls report with a buffer before standard output, because a system call for each line would be a large part
// of the cost of a long report. It must write nothing to standard error, which would overtake the report.
func (p *Env) Buffered(report func()) {
	out, buffer := p.Out, bufio.NewWriterSize(p.Out, 64<<10)
	p.Out = buffer
	report()
	p.Out = out
	_ = buffer.Flush() // standardOutput records write errors
}

// IsOutput reports whether a file name from the user means standard output: -, or another name of
// the same file, such as /dev/stdout.
func (p *Env) IsOutput(name string) bool {
	if name == "-" {
		return true
	}
	ours, isFile := p.OutputFile()
	named, err := os.Stat(name)
	return isFile && err == nil && os.SameFile(ours, named)
}

// WritesToDevice reports whether standard output may be a terminal. Unlike terminal, it does not
// depend on TERM, because a terminal obeys control characters whatever that variable says.
func (p *Env) WritesToDevice() bool {
	info, isFile := p.OutputFile()
	return isFile && info.Mode()&os.ModeCharDevice != 0
}

// OutputFile describes the open file behind standard output, if there is one.
func (p *Env) OutputFile() (info os.FileInfo, isFile bool) {
	output, ok := p.Out.(*standardOutput)
	if !ok {
		return nil, false
	}
	file, ok := output.w.(*os.File)
	if !ok {
		return nil, false
	}
	info, err := file.Stat()
	return info, err == nil
}

// IsDescriptor reports whether a path names an open file, as /dev/stdin does, and no file in a
// directory.
func IsDescriptor(path string) bool {
	return slices.Contains([]string{"/dev", "/dev/fd", "/proc/self/fd"}, filepath.Dir(path))
}
