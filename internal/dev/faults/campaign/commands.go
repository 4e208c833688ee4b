//go:build linux

package campaign

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// outcome is how a command of the command line has ended.
type outcome struct {
	code           int
	stdout, stderr string
}

func (o outcome) String() string {
	return fmt.Sprintf("exit code %d after\n%s%s", o.code, o.stdout, o.stderr)
}

// command runs the command line as a user who knows the given servers. It is killed when ctx ends.
func (c *cluster) command(ctx context.Context, servers []*server, args ...string) outcome {
	var urls []string
	for _, s := range servers {
		urls = append(urls, "http://"+s.address(apiPort))
	}
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.program, args...)
	cmd.Env = []string{"HOME=" + c.dir, "OPRC_SERVER=" + strings.Join(urls, ",")}
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		return outcome{code: -1, stderr: err.Error()}
	}
	return outcome{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}
