package serve

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"runtime/debug"
	"slices"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/edge/guard"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// The control plane puts these commands into the pods of data grids, see crm/kube/guard.go.

// guardGCPercent keeps the heap of a guard small, because a site has one guard for each class.
const guardGCPercent = 25

// workerGCPercent does the same for its worker, whose heap is mostly an index that is cheap to collect.
const workerGCPercent = 40

// firstCollection applies before that, and lets the worker's heap reach 16 MiB. A read of changes ends below it.
const firstCollection = "GOGC=400"

func (p commands) awaitCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "await URL...",
		Short:   "Wait until an agent serves these modules; data grids run this before they start",
		Example: `  oprc-pm agent await http://oprc-pm-agent-edge-1.oaas.svc/oprc-pm/modules/ID`,
		Args:    cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE:    func(cmd *cobra.Command, urls []string) error { return p.awaitModules(cmd.Context(), urls) },
	}
}

func (p commands) awaitModules(ctx context.Context, urls []string) error {
	for _, url := range urls {
		if err := agent.WaitForModule(ctx, url, p.textLogger()); err != nil {
			return err
		}
	}
	return nil
}

func (p commands) guardCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "guard prepare|watch|objects|work|unspool always|periodic DIR [URL...]",
		Short: "Protect the writes on a volume; the pods of data grids run this",
		Long: `The control plane puts this command into the pod of each data grid on a volume.
You never need to run it.

prepare marks the files in DIR as synchronous, or clears the marks for periodic. It then
waits for the router in OPRC_ZENOH_PEERS, and for the modules at the URLs.

watch syncs unmarked journals every second, and restarts the data grid when its full
volume has room again. It reports a data grid that hangs. It also serves the objects in
DIR to the control plane, and objects does only that. Both start work for it, as a
child process.

unspool is a step of a restore. It adds the objects that no call can write to the files.`,
		Example: `  oprc-pm agent guard prepare always /data
  oprc-pm agent guard watch always /data`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(3)),
		RunE: func(cmd *cobra.Command, args []string) error {
			self, _ := os.Executable() // the start of the worker then fails, and the watch must go on
			cfg := guard.Config{Sync: model.VolumeSync(args[1]), Dir: args[2], Logger: p.textLogger(), WorkerCommand: []string{self, "agent", "guard", "work", args[1], args[2]}}
			cfg.WorkerEnviron = append(slices.Clone(p.Environ), firstCollection)
			cfg.Probe = func(ctx context.Context) { kube.ProbeLocalShard(ctx, p.Getenv(kube.ProbeShardEnvVar)) }
			run := map[string]func(context.Context, guard.Config, string){"watch": guard.Run, "objects": guard.ServeObjects}[args[0]]
			switch {
			case cfg.Sync != model.SyncAlways && cfg.Sync != model.SyncPeriodic:
				return cli.Usagef("the second argument must be always or periodic, got %q", args[1])
			case cfg.Dir == "":
				return cli.Usagef("DIR must not be empty")
			case args[0] == "prepare":
				guard.Prepare(cmd.Context(), cfg, p.Getenv("OPRC_ZENOH_PEERS"))
				return p.awaitModules(cmd.Context(), args[3:])
			case args[0] == "unspool":
				guard.ImportSpooledObjects(cmd.Context(), cfg)
				return nil
			case args[0] == "work":
				return work(cmd.Context(), cfg.Dir)
			case run != nil:
				debug.SetGCPercent(guardGCPercent)
				run(cmd.Context(), cfg, fmt.Sprint("127.0.0.1:", tunnel.GuardPort))
				return nil
			}
			return cli.Usagef("the first argument must be prepare, watch, objects, work or unspool, got %q", args[0])
		},
	}
}

// work runs the child process of a guard. It leaves a third of the container's memory to its parent and to the kernel.
func work(ctx context.Context, dir string) error {
	listener, err := net.FileListener(os.Stdin)
	if err != nil {
		return cli.Usagef("only a guard can start work, because its standard input must be a listening socket")
	}
	go func() {
		<-nextCollection()
		debug.SetGCPercent(workerGCPercent)
	}()
	if most, err := memlimit.FromCgroup(); err == nil {
		debug.SetMemoryLimit(int64(min(most, math.MaxInt64) / 3 * 2))
	}
	guard.RunWorker(ctx, dir, debug.SetMemoryLimit(-1), listener)
	return nil
}
