package benchcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/namedfile"
)

// benchFlags are the flags shared by the commands that measure.
type benchFlags struct {
	output string
	out    string
	host   bench.Host
}

const benchLong = `bench puts load on a control plane and reports how fast the responses were, whether
they were correct, and what resources they used. It loads the nodes given by --server,
or starts its own nodes with --local.

--vs adds a baseline. The control plane and the baselines are measured in turns:

  etcd   an etcd of the same size, which reads and writes the same documents
  plain  a plain HTTP server that serves the same responses from memory: the limit
         of HTTP on this machine
  fsync  records of the same size, appended to a file and synced in groups: the
         limit of the disk

A run fails if it completes no operation or gets a wrong response. The documents that
bench stores are named bench-… and are removed at the end.`

func (p commands) benchCommand() *cobra.Command {
	var flags benchFlags
	o := bench.DefaultOptions()
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure a control plane under load",
		Long:  benchLong,
		Example: `  oprc-pm bench --local 1 --vs plain
  oprc-pm bench --local 3 --workload put --clients 256 --via leader --vs etcd,fsync
  oprc-pm bench --local 3 --workload get --rate 5000
  oprc-pm bench --local 1 --workload list --documents 10000 --tag tenth
  oprc-pm bench --target etcd --server http://10.0.0.1:2379 --workload put
  oprc-pm bench --server http://10.0.0.1:8080,http://10.0.0.2:8080 --workload mixed
  oprc-pm bench compare before.json after.json`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Local == 0 && len(o.Servers) == 0 && o.Target != bench.FsyncName {
				if o.Target != bench.OprcName {
					return cli.Usagef("--target %s: say which to load with --server, or how many to start with --local", o.Target)
				}
				o.Servers = strings.Split(cmp.Or(p.Getenv("OPRC_SERVER"), cli.DefaultServer), ",")
			}
			if err := p.prepareBench(&flags, o); err != nil {
				return err
			}
			if o.Local == 0 && o.Target == bench.OprcName {
				token, err := p.Token()
				if err != nil {
					return err
				}
				flags.host.Token = token
			}
			report, err := bench.Measure(cmd.Context(), flags.host, o)
			return p.finishBench(&flags, report, err)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Target, "target", bench.OprcName, "what to load: "+strings.Join(bench.Targets, ", "))
	f.StringSliceVar(&o.Servers, "server", nil, "`URL` of the node to load, or several (OPRC_SERVER)")
	f.StringVar(&p.TokenFile, "token-file", "", "`FILE` with the token to send to the node (OPRC_TOKEN, OPRC_TOKEN_FILE)")
	f.IntVar(&o.Local, "local", 0, "start this many nodes on loopback and load them")
	f.StringSliceVar(&o.Vs, "vs", nil, "baselines to measure in turns with the target: "+strings.Join(bench.Others, ", ")+"; ratios refer to the first")
	f.StringVar(&o.Workload, "workload", o.Workload, strings.Join(bench.Workloads, ", "))
	f.StringSliceVar(&o.Consistencies, "consistency", o.Consistencies, "read consistency: "+strings.Join(bench.Consistencies, ", ")+"; several are measured in turns")
	f.StringVar(&o.Via, "via", o.Via, "which nodes to load: "+strings.Join(bench.Vias, ", "))
	f.IntVar(&o.Load.Clients, "clients", o.Load.Clients, "number of connections, each with one request in flight")
	f.Float64Var(&o.Load.Rate, "rate", 0, "operations started per second by all clients together, regardless of responses; latency counts from\nthe scheduled start (0: each client sends its next request when it has the previous response)")
	f.DurationVar(&o.Load.Duration, "duration", o.Load.Duration, "measured time of each turn")
	f.DurationVar(&o.Load.Warmup, "warmup", o.Load.Warmup, "unmeasured time before each turn")
	f.IntVar(&o.Turns, "turns", o.Turns, "number of turns to measure")
	f.IntVar(&o.Documents, "documents", o.Documents, "number of packages to store and to choose from")
	f.IntVar(&o.DocumentBytes, "size", o.DocumentBytes, "size of a package in bytes")
	f.IntVar(&o.Page, "page", o.Page, "packages per list request")
	f.StringVar(&o.Tag, "tag", "", "list only packages with this tag: bench matches all, tenth matches one in ten")
	f.IntVar(&o.FsyncGroup, "fsync-group", 0, "records that fsync writes together (default: half of the clients)")
	f.IntVar(&o.WritePercent, "writes", o.WritePercent, "percentage of writes in mixed")
	f.Uint64Var(&o.AllowedErrors, "allow-errors", 0, "number of failed operations to tolerate per turn")
	f.BoolVar(&o.Keep, "keep", false, "leave the packages on the servers")
	f.DurationVar(&flags.host.OpTimeout, "timeout", bench.DefaultOpTimeout, "timeout of one operation")
	p.benchOutputFlags(cmd, &flags, "")
	cmd.AddCommand(p.benchSuiteCommand(), p.benchOrchestrateCommand(), p.benchRestartCommand(), p.benchCompareCommand(), p.benchReportCommand(), p.benchPlainServerCommand(), p.benchProfileCommand())
	cmd.AddCommand(p.benchExperimentCommands()...)
	return cmd
}

// benchOutputFlags adds the flags that all measuring commands share.
func (p commands) benchOutputFlags(cmd *cobra.Command, flags *benchFlags, out string) {
	f := cmd.Flags()
	f.StringVarP(&flags.output, "output", "o", cli.OutputTable, "table or json")
	f.StringVar(&flags.out, "out", out, "also write the report as JSON to this `FILE`, with an HTML page next to it (.html)")
	f.StringVar(&flags.host.Dir, "dir", "", "where local nodes keep their data while they run (default: the system's temporary folder)")
	f.StringVar(&flags.host.EtcdBinary, "etcd-binary", p.Getenv("OPRC_ETCD_BINARY"), "`FILE` with the etcd binary to start (OPRC_ETCD_BINARY; default: etcd in PATH, or the one built by make bench-etcd)")
	f.StringArrayVar(&flags.host.ServerArgs, "server-arg", nil, "argument for local nodes, may be repeated")
	f.StringVar(&flags.host.CPUProfileDir, "cpuprofile", "", "write a CPU profile of each local node to this `DIR`")
	_ = f.MarkHidden("cpuprofile")
}

// prepareBench validates the options and the flags, and sets how child processes are started.
func (p commands) prepareBench(flags *benchFlags, options interface{ Validate() error }) error {
	if err := options.Validate(); err != nil {
		return cli.Usagef("%v", err)
	}
	if err := checkOutput(flags.output); err != nil {
		return err
	}
	if flags.out != "" {
		if err := cmp.Or(os.MkdirAll(filepath.Dir(flags.out), 0o755), namedfile.CheckWritable(flags.out)); err != nil {
			return fmt.Errorf("write report: %w", err)
		}
	}
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	flags.host.Version = cli.Version()
	flags.host.Executable = executable
	flags.host.PlainVerb = []string{"bench", "plain-server"}
	flags.host.ProfileVerb = []string{"bench", "profile"}
	flags.host.SimVerb = []string{"crm-sim"}
	flags.host.Env = p.benchEnv()
	flags.host.Progress = func(format string, args ...any) {
		_, _ = fmt.Fprintf(p.Err, format+"\n", args...)
	}
	return nil
}

// benchEnv returns the environment of child processes. It omits node settings, so that measured
// nodes use the defaults.
func (p commands) benchEnv() []string {
	env := []string{}
	for _, entry := range p.Environ {
		name, _, _ := strings.Cut(entry, "=")
		switch name {
		case "PATH", "HOME", "TMPDIR", "GOMAXPROCS", "GOGC", "GOMEMLIMIT", "GODEBUG":
			env = append(env, entry)
		}
	}
	return env
}

func (p commands) benchOrchestrateCommand() *cobra.Command {
	var flags benchFlags
	var smoke bool
	o := bench.DefaultOrchestrateOptions()
	cmd := &cobra.Command{
		Use:   "orchestrate",
		Short: "Measure many deployments in many simulated clusters",
		Long: `orchestrate starts its own nodes and simulated clusters, registers the clusters,
creates deployments and measures how long it takes until all are running. Then it
measures the idle cost: CPU of the leader, Raft writes (there should be none) and calls
to the CRMs. Finally it measures how long it takes to plan one more deployment.

It fails if the units in the clusters differ from the recorded units.`,
		Example: `  oprc-pm bench orchestrate --out bench/results/orchestrate.json
  oprc-pm bench orchestrate --nodes 3 --clusters 100 --deployments 1000
  oprc-pm bench orchestrate --smoke`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if smoke {
				chosen := o
				o = bench.SmokeOrchestrateOptions()
				o.Nodes = chosen.Nodes
			}
			if err := p.prepareBench(&flags, o); err != nil {
				return err
			}
			report, err := bench.Orchestrate(cmd.Context(), flags.host, o)
			return p.finishBench(&flags, report, err)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
	f.IntVar(&o.Clusters, "clusters", o.Clusters, "simulated clusters")
	f.IntVar(&o.Deployments, "deployments", o.Deployments, "deployments")
	f.IntVar(&o.UnitsEach, "units-each", o.UnitsEach, "clusters in which each deployment runs")
	f.DurationVar(&o.TimeToRunning, "time-to-running", o.TimeToRunning, "time that a cluster needs to start a unit")
	f.DurationVar(&o.Quiet, "quiet", o.Quiet, "how long to measure while nothing changes")
	f.DurationVar(&o.Limit, "limit", o.Limit, "how long to wait for convergence before failing")
	f.BoolVar(&smoke, "smoke", false, "quick check with 20 clusters and 100 deployments; the results are not meaningful")
	p.benchOutputFlags(cmd, &flags, "")
	return cmd
}

// benchPlainServerCommand is the server that bench starts as a baseline. It can also be loaded with
// --target plain.
func (p commands) benchPlainServerCommand() *cobra.Command {
	var listen, answers, readyFile string
	cmd := &cobra.Command{
		Use:   "plain-server",
		Short: "Serve documents from memory, as a baseline for benchmarks",
		Long: `plain-server is an HTTP server that keeps documents in memory and serves them with the
headers that a node would send. It validates nothing and loses all data when it stops.
Load it with: oprc-pm bench --target plain --server URL.`,
		Example: `  oprc-pm bench plain-server --listen :9000`,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return bench.ServePlain(cmd.Context(), listen, answers, readyFile)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:9000", "where to listen, `HOST:PORT`")
	cmd.Flags().StringVar(&answers, "answers", "", "`FILE` with additional responses to serve")
	cmd.Flags().StringVar(&readyFile, "ready-file", "", "`FILE` to write when listening")
	_ = cmd.Flags().MarkHidden("answers") // The flag exists: it was declared above.
	return cmd
}

// benchProfileCommand runs another command of this program and writes a profile of the whole
// process when it exits.
func (p commands) benchProfileCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:    "profile --out FILE -- VERB ...",
		Short:  "Run a command and write its CPU profile",
		Hidden: true,
		Args:   cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			written := namedfile.Write(file, 0o666, func(profile io.Writer) error {
				if err := pprof.StartCPUProfile(profile); err != nil {
					return fmt.Errorf("start profile: %w", err)
				}
				defer pprof.StopCPUProfile()
				err = p.RunAnother(cmd.Context(), args)
				return nil // the profile is still useful
			})
			return errors.Join(err, written)
		},
	}
	cmd.Flags().StringVar(&file, "out", "", "`FILE` to write")
	_ = cmd.MarkFlagRequired("out") // The flag exists: it was declared above.
	return cmd
}
