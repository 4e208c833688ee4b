package aside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"time"
)

// Job describes a process to run.
type Job struct {
	// Args are the program's arguments. File(n) in them refers to the output of the nth of Files.
	Args  []string
	Stdin []byte
	Files []func(w io.Writer) error
	// Memory is the memory limit of the process, in bytes.
	Memory uint64
}

// Result is what a process printed, and its exit code.
type Result struct {
	Stdout, Stderr []byte
	Code           int
}

// Variable is set in the environment of the process. It tells the program that its input comes from
// a client of the node, and not from a user of this machine.
const Variable = "RUNS_BESIDE_NODE"

// ErrMemory means that the process exceeded its memory limit.
var ErrMemory = errors.New("it needs more memory than the node can spare")

const (
	// maxOutput limits how much of each output is kept.
	maxOutput = 64 << 20
	// firstFile is the descriptor of the first of Files. Lower ones are the standard streams.
	firstFile = 3
	// lastWords is how long pipes may stay open after the process has ended.
	lastWords = 2 * time.Second
	// ownShare is the percentage of the memory limit that the process aims to stay within. The rest
	// is for memory that its runtime does not count.
	ownShare = 85
)

// File returns the path from which the process reads the output of the nth of Job.Files.
func File(n int) string { return "/dev/fd/" + strconv.Itoa(firstFile+n) }

// Run runs a job to completion. If ctx ends first, it returns the context's cause. A process that
// exits by itself is not an error, whatever its exit code.
func Run(ctx context.Context, job Job) (Result, error) {
	cmd := exec.CommandContext(ctx, self(), job.Args...)
	cmd.Env = []string{
		Variable + "=1",
		"GOMEMLIMIT=" + strconv.FormatUint(job.Memory/100*ownShare, 10),
		"GOMAXPROCS=" + strconv.Itoa(max(1, runtime.GOMAXPROCS(0)/2)),
	}
	cmd.Stdin = bytes.NewReader(job.Stdin)
	stdout, stderr := &bounded{}, &bounded{}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, stderr, lastWords
	var writing sync.WaitGroup
	defer writing.Wait()
	// The writers stop when the process exits.
	pipes := make([]*os.File, 0, len(job.Files))
	defer func() {
		for _, w := range pipes {
			_ = w.Close()
		}
	}()
	for range job.Files {
		r, w, err := os.Pipe()
		if err != nil {
			return Result{}, fmt.Errorf("create a pipe: %w", err)
		}
		defer func() { _ = r.Close() }()
		cmd.ExtraFiles, pipes = append(cmd.ExtraFiles, r), append(pipes, w)
	}
	failures := make([]error, len(job.Files))
	err := inBackground(cmd, job.Memory, func() {
		for i, write := range job.Files {
			_ = cmd.ExtraFiles[i].Close() // only the child keeps this end open
			writing.Go(func() { failures[i] = errors.Join(write(pipes[i]), pipes[i].Close()) })
		}
	})
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	}
	if errors.Is(err, ErrMemory) {
		return Result{}, err
	}
	if _, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		return Result{}, fmt.Errorf("run %s: %w", cmd.Path, err)
	}
	result := Result{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), Code: cmd.ProcessState.ExitCode()}
	if result.Code < 0 { // killed by a signal: the system is out of memory
		return result, ErrMemory
	}
	writing.Wait()
	if result.Code != 0 {
		return result, nil // a process that refuses its input stops reading
	}
	return result, errors.Join(failures...)
}

// bounded buffers what is written, up to a limit.
type bounded struct{ bytes.Buffer }

func (b *bounded) Write(p []byte) (int, error) {
	if b.Len()+len(p) > maxOutput {
		return 0, fmt.Errorf("it printed more than %d MiB", maxOutput>>20)
	}
	return b.Buffer.Write(p)
}
