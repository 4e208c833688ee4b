package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// TokensOptions sets what is read with and without a token.
type TokensOptions struct {
	// Nodes of each of the two control planes.
	Nodes int
	// Documents is the number of documents to read, and Bytes the size of each.
	Documents, Bytes int
	Reads            Load
	Turns            int
}

// DefaultTokensOptions returns options for a run of half a minute.
func DefaultTokensOptions() TokensOptions {
	return TokensOptions{
		Nodes: 3, Documents: 1000, Bytes: 2 << 10, Turns: 5,
		Reads: Load{Clients: 64, Warmup: 300 * time.Millisecond, Duration: 2 * time.Second},
	}
}

// SmokeTokensOptions returns options for a run of a few seconds.
func SmokeTokensOptions() TokensOptions {
	o := DefaultTokensOptions()
	o.Nodes, o.Documents, o.Turns = 1, 20, 1
	o.Reads = Load{Clients: 4, Warmup: 20 * time.Millisecond, Duration: 200 * time.Millisecond}
	return o
}

// Validate implements Experiment.
func (o TokensOptions) Validate() error {
	_, err := newTemplate("p", o.Bytes)
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of packages", o.Documents, 1, 1_000_000),
		within("number of turns", o.Turns, 1, 1000), o.Reads.Validate(), err)
}

// tokensPromise is the promised throughput of gets with a token, relative to a control plane that
// requires none.
const tokensPromise = 0.95

// Run compares linearizable reads of an open control plane and of one that requires a token, in
// turns.
func (o TokensOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name:    "tokens, " + countText(o.Nodes, "node") + ", " + countText(o.Reads.Clients, "client"),
		Clients: o.Reads.Clients, Turns: o.Turns, WarmupSeconds: o.Reads.Warmup.Seconds(), TurnSeconds: o.Reads.Duration.Seconds(),
		Settings: map[string]string{
			"nodes": strconv.Itoa(o.Nodes), "documents": strconv.Itoa(o.Documents), "document_bytes": strconv.Itoa(o.Bytes),
		},
	}
	return h.perform(ctx, run, o.run)
}

func (o TokensOptions) run(ctx context.Context, x *experiment) (err error) {
	var sides []*recorder
	for _, guarded := range []bool{false, true} {
		name, host, token := "get without a token", x.host, ""
		dir := filepath.Join(x.dir, "open")
		if guarded {
			name, dir = "get with a token", filepath.Join(x.dir, "guarded")
			if host, token, err = host.guarded(ctx, x.dir); err != nil {
				return err
			}
		}
		local, err := host.startLocal(ctx, o.Nodes, dir)
		if err != nil {
			return err
		}
		defer closing(&err, local.Close)
		addrs := withToken(token, local.Addrs())
		if err := admitted(ctx, addrs, host.opTimeout()); err != nil {
			return err
		}
		docs, err := newBulk(newPrefix(), o.Documents, o.Bytes)
		if err != nil {
			return err
		}
		if err := docs.fill(ctx, &host, addrs, 0, o.Documents); err != nil {
			return err
		}
		sides = append(sides, &recorder{subject: docs.gets(o.Documents).Subject(name, addrs, host.opTimeout(), local.Processes())})
	}
	var ratios []float64
	for turn := range o.Turns {
		var speeds [2]float64
		for i := range sides {
			side := (i + turn) % len(sides) // alternate which side goes first
			t, err := x.turn(ctx, sides[side], o.Reads, turn+1, o.Turns)
			if err != nil {
				return err
			}
			speeds[side] = t.OpsPerSecond
		}
		ratios = append(ratios, over(speeds[1], speeds[0]))
	}
	for _, side := range sides {
		x.run.Subjects = append(x.run.Subjects, side.report())
	}
	x.median(Figure{Name: "gets with a token, over those without", Unit: "×", Least: promised(tokensPromise)}, ratios)
	// Other work on the machine affects throughput more than tokens do, but hardly affects CPU per
	// operation.
	open, guarded := x.run.Subjects[0], x.run.Subjects[1]
	x.figure(Figure{Name: "server CPU of a get without a token, over one with", Value: over(open.ServerCPUMicros, guarded.ServerCPUMicros), Unit: "×"})
	return nil
}

// guarded creates a token and returns a host whose nodes require it.
func (h Host) guarded(ctx context.Context, dir string) (Host, string, error) {
	grants := filepath.Join(dir, "grants.yaml")
	cmd := exec.CommandContext(ctx, h.Executable, "token", "create", "bench", "--role", "developer", "--grants-file", grants)
	cmd.Env = h.Env
	token, err := cmd.Output()
	if err != nil {
		return h, "", fmt.Errorf("make a token: %w", err)
	}
	if h.CPUProfileDir != "" { // don't overwrite the profiles of the nodes without a token
		h.CPUProfileDir = filepath.Join(h.CPUProfileDir, "guarded")
		if err := os.MkdirAll(h.CPUProfileDir, 0o755); err != nil {
			return h, "", fmt.Errorf("make profile folder: %w", err)
		}
	}
	h.ServerArgs = append(slices.Clone(h.ServerArgs), "--auth-mode", "enforce")
	h.Env = append(slices.Clone(h.Env), "OPRC_AUTH_GRANTS_FILE="+grants)
	return h, strings.TrimSpace(string(token)), nil
}

// admitted waits until all nodes know the token.
func admitted(ctx context.Context, addrs []string, timeout time.Duration) error {
	return poll(ctx, timeout, 20*time.Millisecond, func() (bool, string, error) {
		err := awaitApplied(ctx, addrs, packagesPath, timeout)
		return err == nil, fmt.Sprint("the token is not known: ", err), nil
	})
}
