// Command oprc-pm is the Package Manager of an Object-as-a-Service platform: a node of its
// replicated control plane (server, dev), the command line for its API (apply, get, describe, diff,
// delete, cluster) and a simulated cluster (crm-sim).
//
// This package owns the process and the tree of commands, and holds their end-to-end tests. The
// commands are in the packages of its folder internal, and it may use only those. The rules about
// packages, deployments, replication and clusters are in model, fsm, cluster and crm.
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
