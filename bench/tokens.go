package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of packages", o.Documents, 1, 1_000_000),
		CheckRange("number of turns", o.Turns, 1, 1000), o.Reads.Validate(), validSize(o.Bytes))
}

// TokensGoal is the promised throughput of gets with a token, relative to a control plane that
// requires none.
const TokensGoal = 0.95

// Describe implements Experiment.
func (o TokensOptions) Describe() Run {
	return newRun("tokens, "+CountText(o.Nodes, "node")+", "+CountText(o.Reads.Clients, "client"), o.Reads, o.Turns,
		SettingsOf(map[string]any{"nodes": o.Nodes, "documents": o.Documents, "document_bytes": o.Bytes}))
}

// Measure compares linearizable reads of an open control plane and of one that requires a token, in
// turns.
func (o TokensOptions) Measure(ctx context.Context, x *Trial) error {
	open, err := x.startFilled(ctx, o.Nodes, o.Documents, o.Bytes)
	if err != nil {
		return err
	}
	guarded, err := o.startGuarded(ctx, x)
	if err != nil {
		return err
	}
	without, with := x.record(open.gets("get without a token"), o.Reads), x.record(guarded.gets("get with a token"), o.Reads)
	sides := []*recorder{without, with}
	for range o.Turns {
		if err := takeTurns(ctx, 1, sides...); err != nil {
			return err
		}
		slices.Reverse(sides) // alternate which side goes first
	}
	x.AddMedian(Figure{Name: "gets with a token, over those without", Unit: "×", Least: Bound(TokensGoal)}, Ratios(with.rates(), without.rates()))
	// Other work on the machine affects throughput more than tokens do, but hardly affects CPU per
	// operation.
	cpu := Quotient(without.report().ServerCPUMicros, with.report().ServerCPUMicros)
	x.AddFigure(Figure{Name: "server CPU of a get without a token, over one with", Value: cpu, Unit: "×"})
	return nil
}

// startGuarded starts and fills a control plane that requires a token, as will all that x starts
// later.
func (o TokensOptions) startGuarded(ctx context.Context, x *Trial) (*plane, error) {
	host, token, err := x.Host.guarded(ctx, x.Dir)
	if err != nil {
		return nil, err
	}
	x.Host = host
	p, err := x.startPlane(ctx, o.Nodes, o.Documents, o.Bytes)
	if err != nil {
		return nil, err
	}
	p.addrs = withToken(token, p.addrs)
	err = poll(ctx, host.Timeout(), 20*time.Millisecond, func() (bool, string, error) {
		err := awaitApplied(ctx, p.addrs, packagesPath, host.Timeout())
		return err == nil, fmt.Sprint("the token is not known: ", err), nil
	})
	if err != nil {
		return nil, err
	}
	return p, p.fill(ctx, o.Documents)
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
