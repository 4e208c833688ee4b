package serve

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"runtime/metrics"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/aside"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

const (
	// leastRehearsal and maxRehearsal limit the memory of a rehearsal that a node runs.
	leastRehearsal = 128 << 20
	maxRehearsal   = 4 << 30
)

// rehearseInChild runs oprc-pm rehearse as a child process, with a copy of a node's state and with
// its settings. The child gets no server address and no token.
func rehearseInChild(ctx context.Context, r httpapi.Rehearsal, cfg config.Config, backup func(io.Writer) error) ([]byte, error) {
	memory := memoryFor(memlimit.FromCgroup, memlimit.FromSystem)
	if memory < leastRehearsal {
		return nil, model.Errorf(model.CodeUnavailable, "this node has too little memory for a rehearsal: run oprc-pm rehearse elsewhere, or give the node more memory")
	}
	settings, err := cfg.YAML()
	if err != nil {
		return nil, err
	}
	args := []string{"rehearse", "--output", cli.OutputJSON, "--from-backup", aside.File(0), "--config", aside.File(1)}
	if len(r.Text) > 0 {
		args = append(args, "--filename", "-")
	}
	for _, name := range r.Lose {
		args = append(args, "--lose", name)
	}
	for _, reason := range r.Allowed {
		args = append(args, "--allow="+reason)
	}
	if r.Force {
		args = append(args, "--force")
	}
	if r.TakeOver {
		args = append(args, "--take-over")
	}
	result, err := aside.Run(ctx, aside.Job{Args: args, Stdin: r.Text, Memory: memory, Files: []func(io.Writer) error{
		backup,
		func(w io.Writer) error {
			_, err := w.Write(settings)
			return err
		},
	}})
	switch {
	case errors.Is(err, aside.ErrMemory):
		return nil, model.Errorf(model.CodeUnavailable, "the rehearsal was stopped: %v (%d MiB); run oprc-pm rehearse elsewhere, or give the node more memory", err, memory>>20)
	case err != nil:
		return nil, err
	case result.Code > cli.ExitFailure || !json.Valid(result.Stdout):
		return nil, model.Errorf(codeOfExit(result.Code), "the rehearsal failed: %s", lastWords(result.Stderr))
	}
	return result.Stdout, nil
}

// memoryFor returns the memory limit for a child process: half of what this process leaves free in
// its cgroup or, without a cgroup, on the machine.
func memoryFor(sources ...func() (uint64, error)) uint64 {
	own := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(own)
	for _, source := range sources {
		if all, err := source(); err == nil && all > 0 {
			return min(maxRehearsal, (all-min(all, own[0].Value.Uint64()))/2)
		}
	}
	return maxRehearsal
}

// codeOfExit maps an exit code to an API error code.
func codeOfExit(code int) model.Code {
	switch code {
	case cli.ExitUsage:
		return model.CodeInvalid
	case cli.ExitNotFound:
		return model.CodeNotFound
	case cli.ExitConflict:
		return model.CodeConflict
	}
	return model.CodeInternal
}

// lastWords returns the last lines of a process's stderr, without the program name.
func lastWords(stderr []byte) string {
	const enough = 2 << 10
	text := strings.TrimSpace(string(stderr[max(0, len(stderr)-enough):]))
	if text == "" {
		return "it printed nothing"
	}
	return strings.TrimPrefix(strings.TrimSpace(strings.ToValidUTF8(text, "")), "error: ")
}
