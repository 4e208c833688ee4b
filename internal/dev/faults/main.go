//go:build linux

// Command faults runs a control plane under random faults and checks its behavior. Run it with make
// faults.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/campaign"
	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/dev/faults/instrument"
)

const usage = `Usage: make faults FAULTSFLAGS='--minutes 60 --seed N'

Runs control planes of three and five nodes, each node on a host and a disk of its own,
under load and random faults, and judges everything that was promised.

`

type options struct {
	minutes    float64
	round      time.Duration
	seed       uint64
	only       string
	without    string
	plant      string
	release    string
	keep       string
	list       bool
	verbose    bool
	program    string
	failpoints string
	earlier    string
	etcd       bool
	etcdPath   string
}

func main() {
	code, err := run(os.Args[1:], os.Stdout)
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "faults:", err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("faults", flag.ContinueOnError)
	flags.Usage = func() {
		_, _ = io.WriteString(flags.Output(), usage)
		flags.PrintDefaults()
	}
	flags.Float64Var(&o.minutes, "minutes", 10, "how long, without the build")
	flags.DurationVar(&o.round, "round", 2*time.Minute, "how long each control plane lasts")
	flags.Uint64Var(&o.seed, "seed", uint64(time.Now().Unix()), "seed of the first round; each round adds 1")
	flags.StringVar(&o.only, "only", "", "the kinds of faults that may strike, with commas")
	flags.StringVar(&o.without, "without", "", "the kinds of faults that may not strike, with commas")
	flags.StringVar(&o.plant, "plant", "", "a fault to put into the program on purpose, which must be found; \"all\" for each in turn")
	flags.StringVar(&o.release, "release", "", "the commit of an earlier release; every second round starts with it and upgrades")
	flags.BoolVar(&o.etcd, "etcd", false, "the documents are in an etcd, whose members fail")
	flags.StringVar(&o.keep, "keep", "", "an empty folder for logs and data; default: a temporary one, which stays when something was found")
	flags.BoolVar(&o.list, "list", false, "only list the kinds of faults, and those that can be planted")
	flags.BoolVar(&o.verbose, "v", false, "print each fault")
	// The remaining flags are internal. This command starts itself again in isolated Linux namespaces, where it cannot
	// build programs, so it builds them first and passes the results in these flags.
	flags.StringVar(&o.program, "program", "", "a program that was built for this before")
	flags.StringVar(&o.failpoints, "failpoints", "", "its failpoints, with commas")
	flags.StringVar(&o.earlier, "earlier", "", "the program of that release")
	flags.StringVar(&o.etcdPath, "etcd-program", "", "the program of that etcd")
	err = flags.Parse(args)
	return o, err
}

func run(args []string, out io.Writer) (code int, err error) {
	o, err := parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0, nil
	case err != nil:
		return 2, errors.New("see --help")
	case o.list:
		return 0, list(out)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.program != "" {
		return runRounds(ctx, o, out)
	}
	dir, err := os.MkdirTemp("", "oprc-pm-faults-")
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if o.release != "" {
		args = append(slices.Clone(args), "--earlier", filepath.Join(dir, "earlier"))
		if err := instrument.BuildRelease(ctx, filepath.Join(dir, "earlier"), o.release); err != nil {
			return 1, err
		}
	}
	if o.etcd {
		args = append(slices.Clone(args), "--etcd-program", filepath.Join(dir, "etcd"))
		if err := instrument.BuildEtcd(ctx, filepath.Join(dir, "etcd")); err != nil {
			return 1, err
		}
	}
	plants := []string{o.plant}
	if o.plant == "all" {
		plants = nil
		for _, p := range instrument.PlantedBugs() {
			plants = append(plants, p.Name)
		}
	}
	for _, plant := range plants {
		begun := time.Now()
		program := filepath.Join(dir, "oprc-pm")
		points, err := instrument.Build(ctx, program, instrument.Options{Clock: true, PlantedBug: plant})
		if err != nil {
			return 1, err
		}
		_, _ = fmt.Fprintf(out, "built with %d failpoints in %v\n", len(points), time.Since(begun).Round(time.Second))
		inner := append(slices.Clone(args), "--seed", fmt.Sprint(o.seed), "--program", program, "--failpoints", strings.Join(points, ","))
		if code, err = fabric.Isolate(inner...); err != nil {
			return 1, err
		}
		if plant == "" {
			return code, nil
		}
		if ctx.Err() != nil {
			return 1, errors.New("interrupted")
		}
		if code != foundCode {
			return 1, fmt.Errorf("the planted fault %s was not found", plant)
		}
		_, _ = fmt.Fprintf(out, "the planted fault %s was found after %v\n", plant, time.Since(begun).Round(time.Second))
	}
	return 0, nil
}

// foundCode is the exit code when the test has found that the control plane violates one of its guarantees.
const foundCode = 3

// list prints the available faults.
func list(out io.Writer) error {
	var text strings.Builder
	for _, k := range campaign.Kinds() {
		fmt.Fprintf(&text, "%-18s %s\n", k.Name, k.Description)
	}
	text.WriteString("\nTo be planted:\n")
	for _, p := range instrument.PlantedBugs() {
		fmt.Fprintf(&text, "%-18s %s\n", p.Name, p.Description)
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// runRounds runs test rounds, each with a new control plane, until the time is up or a guarantee is violated.
func runRounds(ctx context.Context, o options, out io.Writer) (code int, err error) {
	keep := o.keep
	if keep == "" {
		if keep, err = os.MkdirTemp("", "oprc-pm-faults-found-"); err != nil {
			return 1, err
		}
	}
	level := slog.LevelInfo
	if o.verbose {
		level = slog.LevelDebug
	}
	points := listOf(o.failpoints)
	total := campaign.Result{FaultCounts: map[string]int{}}
	begun := time.Now()
	length := time.Duration(o.minutes * float64(time.Minute))
	rounds, idle := 0, 0
	for ; time.Since(begun) < length; rounds++ {
		seed := o.seed + uint64(rounds)
		dir := filepath.Join(keep, fmt.Sprint("round-", seed))
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return 1, err
		}
		earlier := o.earlier
		if rounds%2 == 1 {
			earlier = ""
		}
		result, err := campaign.Run(ctx, campaign.Options{
			Dir: dir, EarlierProgram: earlier, Etcd: o.etcdPath, Program: o.program, Failpoints: points, Seed: seed, Only: listOf(o.only), Without: listOf(o.without),
			Duration: min(o.round, length-time.Since(begun)),
			Log:      slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level})),
		})
		if ctx.Err() != nil {
			return 1, errors.New("interrupted")
		}
		if errors.Is(err, campaign.ErrInconclusive) {
			_, _ = fmt.Fprintf(out, "not counted: %v\n", err)
			idle++
		} else {
			total.Add(result)
		}
		if err != nil && !errors.Is(err, campaign.ErrInconclusive) {
			verdict := fmt.Sprintf("%s\n\nFOUND in round %d, after %v:\n  %s\n\nLogs and data: %s\nAgain: make faults FAULTSFLAGS='--seed %d --minutes %.0f%s'\n",
				total, rounds+1, time.Since(begun).Round(time.Second), campaign.FormatError(err), dir, seed, max(1, o.round.Minutes()), repeated(o))
			return foundCode, report(out, dir, verdict)
		}
		if err := os.RemoveAll(dir); err != nil {
			return 1, err
		}
	}
	_, _ = fmt.Fprintf(out, "%d rounds in %v: %s\n", rounds-idle, time.Since(begun).Round(time.Second), total)
	if idle > 0 {
		// Some rounds checked too few operations to be conclusive, so the run fails although it found no violation.
		return 1, errors.Join(fmt.Errorf("%d rounds had too little load: this machine is too busy for them", idle), os.RemoveAll(keep))
	}
	return 0, os.RemoveAll(keep)
}

// report prints the verdict of a failed round, and saves it beside the round's logs.
func report(out io.Writer, dir, verdict string) error {
	_, _ = fmt.Fprint(out, "\n", verdict)
	return os.WriteFile(filepath.Join(dir, "verdict.txt"), []byte(verdict), 0o600)
}

// listOf parses a comma-separated list.
func listOf(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// repeated returns the flags that are needed to reproduce a failure.
func repeated(o options) string {
	var text string
	if o.only != "" {
		text += " --only " + o.only
	}
	if o.without != "" {
		text += " --without " + o.without
	}
	if o.plant != "" {
		text += " --plant " + o.plant
	}
	if o.release != "" {
		text += " --release " + o.release
	}
	if o.etcd {
		text += " --etcd"
	}
	return text
}
