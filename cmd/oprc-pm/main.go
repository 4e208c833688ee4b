// Command oprc-pm is the Package Manager of an Object-as-a-Service platform: a node of its
// replicated control plane (server, dev), the command line for its API (apply, get, describe, diff,
// delete, cluster) and a simulated cluster (crm-sim).
//
// This package is the composition root. It builds a configuration from flags, environment and file,
// and owns the process: signals, exit codes and the tuning of the runtime. internal/node assembles
// a node from that configuration. The rules about packages, deployments, replication and clusters
// are in model, fsm, cluster and crm. Each command has its own file.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// buildVersion is set by the linker (make build).
var buildVersion string

func main() {
	cli.LinkedVersion = buildVersion
	os.Exit(mainWithSignals())
}

// mainWithSignals cancels the program's context on the first signal. It then restores the default
// handling, so that a second signal kills the process at once.
func mainWithSignals() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	return run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Environ())
}
