package suite

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// testbed is a control plane with simulated clusters, and what the suite's experiments do to it.
type testbed struct{ *bench.Orchestration }

// startTestbed starts the clusters and the nodes of o. They run until the end of x.
func startTestbed(ctx context.Context, x *bench.Trial, o bench.OrchestrateOptions) (*testbed, error) {
	b, err := x.StartOrchestration(ctx, o)
	if err != nil {
		return nil, err
	}
	return &testbed{b}, nil
}

// command runs the command line in the folder of the trial, expects an exit code, and returns the processor time
// of the command.
func (b *testbed) command(ctx context.Context, exitCode int, args ...string) (cpu time.Duration, _ error) {
	cmd := exec.CommandContext(ctx, b.Host.Executable, append(slices.Clone(args), "--server", "http://"+b.Addr())...)
	var messages strings.Builder
	cmd.Dir = b.Dir
	cmd.Env = append(slices.Clone(b.Host.Env), "HOME="+b.Dir)
	cmd.Stderr = &messages
	// A failure has the same exit code as a difference, but it comes with a message.
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != exitCode || err != nil && messages.Len() > 0 {
		text := messages.String()
		return 0, fmt.Errorf("%s: %w: %s", args[0], bench.ExitError(err), bench.Excerpt([]byte(text[max(0, strings.LastIndex(text, "error:")):])))
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}
