package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// OrchestrateOptions sets the size of the orchestration experiment.
type OrchestrateOptions struct {
	// The number of control plane Nodes, simulated Clusters and Deployments. Each deployment has
	// UnitsEach units, in clusters that the control plane chooses.
	Nodes, Clusters, Deployments, UnitsEach int
	// TimeToRunning is the time from when a cluster accepts a unit until the unit is running.
	TimeToRunning time.Duration
	// Limit is how long clusters may take to become healthy, and deployments to start running.
	Limit time.Duration
	// Settle is how long there must be no writes before the quiet period starts. Quiet is how long
	// that period is measured.
	Settle, Quiet time.Duration
	// Plan is the load of dry runs, PlanTurns how often it is measured.
	Plan      Load
	PlanTurns int
	// PlatformSecond, if set, makes the clusters of the platform's kind. It is the real duration of
	// one of their seconds.
	PlatformSecond time.Duration
}

// DefaultOrchestrateOptions returns options for a run of a few minutes.
func DefaultOrchestrateOptions() OrchestrateOptions {
	return OrchestrateOptions{
		Nodes: 1, Clusters: 1000, Deployments: 10_000, UnitsEach: 2,
		TimeToRunning: 50 * time.Millisecond, Limit: 10 * time.Minute,
		// The leader writes runtime states every 8 to 12 s, and the last round still belongs to the convergence.
		Settle: 15 * time.Second, Quiet: 30 * time.Second,
		Plan: Load{Clients: 1, Warmup: 500 * time.Millisecond, Duration: 5 * time.Second}, PlanTurns: 3,
	}
}

// SmokeOrchestrateOptions returns options for a run of a few seconds, enough to see that everything
// works.
func SmokeOrchestrateOptions() OrchestrateOptions {
	o := DefaultOrchestrateOptions()
	o.Clusters, o.Deployments = 20, 100
	o.Limit, o.Settle, o.Quiet = time.Minute, time.Second, 2*time.Second
	o.Plan.Warmup, o.Plan.Duration, o.PlanTurns = 20*time.Millisecond, 200*time.Millisecond, 2
	return o
}

// Validate returns what is wrong with o.
func (o OrchestrateOptions) Validate() error {
	var err error
	if o.Limit <= 0 || o.Quiet <= 0 || o.Settle < 0 || o.TimeToRunning < 0 {
		err = errors.New("limit and quiet must be positive, settle and time to running not negative")
	}
	return cmp.Or(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of clusters", o.Clusters, 1, 10_000),
		CheckRange("number of deployments", o.Deployments, 1, 1_000_000), CheckRange("number of units of each deployment", o.UnitsEach, 1, o.Clusters),
		CheckRange("number of turns", o.PlanTurns, 1, 1000), err, o.Plan.Validate())
}

// Describe returns the head of a run that orchestrates this fleet.
func (o OrchestrateOptions) Describe(name string, turns int) Run {
	return Run{
		Name: name + ", " + CountText(o.Nodes, "node"), Clients: preparers, Turns: turns,
		Settings: SettingsOf(map[string]any{"clusters": o.Clusters, "deployments": o.Deployments, "units_each": o.UnitsEach}),
	}
}

// Units returns the number of units when all deployments are running.
func (o OrchestrateOptions) Units() int { return o.Deployments * o.UnitsEach }

// The promised maximums: the 99th percentile of a plan for a thousand clusters, in microseconds as
// a client sees it, and the writes per second while nothing changes.
const (
	planGoal   = 10_000
	WritesGoal = 0
)

// Orchestrate measures how fast a control plane brings many deployments to many clusters, what it
// costs to keep them there, and how long a plan takes. It fails if the clusters do not hold exactly
// what is recorded, but never because something is slow. After an error, the report holds what was
// measured so far.
func Orchestrate(ctx context.Context, h Host, o OrchestrateOptions) (*Report, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	report := NewReport(h.Version, time.Now())
	var plans Run
	run, err := h.Conduct(o.Describe("orchestrate", 1), func(x *Trial) error {
		b, err := x.StartOrchestration(ctx, o)
		if err != nil {
			return err
		}
		if err := InOrder(ctx, b.Deploy, b.MeasureRest); err != nil {
			return err
		}
		plans, err = b.MeasurePlans(ctx)
		return err
	})
	report.Add(run)
	report.Add(plans)
	return report, err
}

// Orchestration is a control plane with simulated clusters.
type Orchestration struct {
	*Trial
	Options OrchestrateOptions
	Farm    *Farm
	// Local holds the nodes that the trial has started. It is nil if they were already running.
	Local   *Local
	running *servers
	// Secrets is the nodes' crm.secrets_dir on a platform.
	Secrets string
	// named counts the deployments with named targets, which come on top of those of Options.
	named int
	// RestingCPU is the share of a core that all nodes together took while nothing changed.
	RestingCPU float64
}

// StartOrchestration starts the simulated clusters and the nodes of o, which run until the end of
// the trial. It does not register the clusters.
func (x *Trial) StartOrchestration(ctx context.Context, o OrchestrateOptions) (*Orchestration, error) {
	farm, err := x.startFarm(ctx, o)
	if err != nil {
		return nil, err
	}
	host, secrets := x.Host, ""
	if o.PlatformSecond > 0 {
		if secrets, err = farm.writeKubeconfigs(x.Dir, o.Clusters); err != nil {
			return nil, fmt.Errorf("write kubeconfigs: %w", err)
		}
		host.Env = append(slices.Clone(host.Env), "CRM_SECRETS_DIR="+secrets)
	}
	local, err := x.Start(ctx, host.StartLocal, o.Nodes)
	if err != nil {
		return nil, err
	}
	b, own := &Orchestration{Trial: x, Options: o, Farm: farm, Local: local, Secrets: secrets}, SelfCPU()
	x.AtEnd(func() error {
		b.reportShares(own)
		return nil
	})
	return b, nil
}

// reportShares says how the processes have shared the machine, because a busy simulator makes the nodes look slow. own is
// the processor time of this process at the start.
func (b *Orchestration) reportShares(own time.Duration) {
	sample := sampleUsage(append(b.processes(), b.Farm.child.process()))
	all := sample.self - own
	shares := []string{fmt.Sprintf("load and agents %.1f s", all.Seconds())}
	for _, p := range sample.processes {
		all += p.cpu
		shares = append(shares, fmt.Sprintf("%s %.1f s and %d MiB", p.name, p.cpu.Seconds(), p.anon>>20))
	}
	note := strings.Join(shares, ", ")
	b.Host.Logf("processor time with %s: %s", CountText(b.Options.Clusters, "cluster"), note)
	b.AddFigure(Figure{Name: "processor time of all processes, " + CountText(b.Options.Clusters, "cluster"), Value: all.Seconds(), Unit: "s", Note: note})
}

// Deploy registers the clusters, creates the deployments, and checks that they run there.
func (b *Orchestration) Deploy(ctx context.Context) error {
	return InOrder(ctx, b.RegisterClusters, b.Converge, b.CheckUnits)
}

// addrs returns the addresses of the nodes.
func (b *Orchestration) addrs() []string {
	if b.running != nil {
		return b.running.addrs
	}
	return b.Local.Addrs()
}

// processes returns the processes of the nodes.
func (b *Orchestration) processes() []Process {
	if b.running != nil {
		return b.running.processes
	}
	return b.Local.Processes()
}

// Addr returns the address of the first node, which gets the requests that are not spread.
func (b *Orchestration) Addr() string { return b.addrs()[0] }

// Connect returns a connection to the first node. It does no I/O.
func (b *Orchestration) Connect() *Connection { return NewConnection(b.Addr(), b.Host.Timeout()) }

// ForEach calls fn for 0 to n-1, several at a time, over connections to all nodes.
func (b *Orchestration) ForEach(ctx context.Context, n int, fn func(c *Connection, i int) error) error {
	return ForEach(ctx, b.addrs(), b.Host.Timeout(), n, fn)
}

// Until polls a node until a condition holds or the limit expires. ask checks the condition and
// describes the progress.
func (b *Orchestration) Until(ctx context.Context, what string, every time.Duration, ask func(c *Connection) (done bool, progress string, err error)) error {
	c := b.Connect()
	defer c.Close()
	if err := poll(ctx, b.Options.Limit, every, func() (bool, string, error) { return ask(c) }); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// RegisterClusters registers the clusters and waits until all are healthy.
func (b *Orchestration) RegisterClusters(ctx context.Context) error {
	began := time.Now()
	err := b.ForEach(ctx, b.Options.Clusters, func(c *Connection, i int) error {
		_, err := c.Call(ctx, fasthttp.MethodPost, ClustersPath, b.Farm.Document(i))
		return err
	})
	if err != nil {
		return fmt.Errorf("register clusters: %w", err)
	}
	b.AddFigure(Figure{Name: "register clusters", Value: float64(b.Options.Clusters) / time.Since(began).Seconds(), Unit: "clusters/s"})
	err = b.Until(ctx, "all clusters healthy", 250*time.Millisecond, func(c *Connection) (bool, string, error) {
		var clusters []struct {
			Health struct {
				Status string `json:"status"`
			} `json:"health"`
		}
		if err := c.GetJSON(ctx, ClustersPath, &clusters); err != nil {
			return false, "", err
		}
		healthy := 0
		for _, cluster := range clusters {
			if cluster.Health.Status == "Healthy" {
				healthy++
			}
		}
		return healthy == b.Options.Clusters, fmt.Sprintf("%d of %d", healthy, b.Options.Clusters), nil
	})
	if err != nil {
		return err
	}
	b.AddFigure(Figure{Name: "all clusters healthy after", Value: time.Since(began).Seconds(), Unit: "s"})
	return nil
}

// The paths of the clusters and the deployments in the API.
const (
	ClustersPath    = "/api/v1/clusters"
	DeploymentsPath = "/api/v1/deployments"
)

// orchestrateName is the name of the package, and orchestratePackage the format of its document.
const orchestrateName = "bench-orchestrate"

const orchestratePackage = `{"name":%q,"version":"1","classes":[{"key":"Cart",` +
	`"function_bindings":[{"name":"add","function_key":"Cart.add","access_modifier":"PUBLIC"}]}],` +
	`"functions":[{"key":"Cart.add","provision_config":{"container_image":"registry.example/cart:1"}}]}`

// deploymentFormat takes the key, the package, and the member that says where the deployment runs.
const deploymentFormat = `{"key":%q,"package_name":%q,"class_key":"Cart",%s}`

// anywhere lets the control plane choose the clusters.
func (b *Orchestration) anywhere() string {
	return fmt.Sprintf(`"placement":{"clusters":%d}`, b.Options.UnitsEach)
}

// deployment is the document of a deployment that may run anywhere.
func (b *Orchestration) deployment(dst []byte, key string) []byte {
	return fmt.Appendf(dst, deploymentFormat, key, orchestrateName, b.anywhere())
}

func storePackage(ctx context.Context, c *Connection, name string) error {
	if _, err := c.Call(ctx, fasthttp.MethodPut, packagesPath+"/"+name, fmt.Appendf(nil, orchestratePackage, name)); err != nil {
		return fmt.Errorf("store package: %w", err)
	}
	return nil
}

// Create creates a deployment. On a platform it gets a package of its own, because a cluster has
// room for one data grid of a class.
func (b *Orchestration) Create(ctx context.Context, c *Connection, key, where string) error {
	name := orchestrateName
	if b.Options.PlatformSecond > 0 {
		name = key
		if err := storePackage(ctx, c, name); err != nil {
			return err
		}
	}
	_, err := c.Call(ctx, fasthttp.MethodPost, DeploymentsPath, fmt.Appendf(nil, deploymentFormat, key, name, where))
	return err
}

// Converge creates the deployments and waits until all run.
func (b *Orchestration) Converge(ctx context.Context) error {
	c := b.Connect()
	defer c.Close()
	if err := storePackage(ctx, c, orchestrateName); err != nil {
		return err
	}
	before, began := sampleServers(ctx, b.processes()), time.Now()
	peak, err := PeakMemory(ctx, b.processes(), func() error {
		err := b.ForEach(ctx, b.Options.Deployments, func(c *Connection, i int) error {
			return b.Create(ctx, c, DeploymentName(i), b.anywhere())
		})
		if err != nil {
			return fmt.Errorf("create deployments: %w", err)
		}
		b.AddFigure(Figure{Name: "deployments accepted", Value: float64(b.Options.Deployments) / time.Since(began).Seconds(), Unit: "/s"})
		return b.Until(ctx, "all deployments RUNNING", 250*time.Millisecond, AllRunning(ctx, DeploymentName, 0, b.Options.Deployments))
	})
	if err != nil {
		return err
	}
	took := time.Since(began)
	usage := sampleServers(ctx, b.processes())
	b.addTurn(Turn{
		Operations: uint64(b.Options.Deployments), Seconds: took.Seconds(), OpsPerSecond: float64(b.Options.Deployments) / took.Seconds(),
		Processes: usage.since(before), ClientCPUSeconds: (usage.self - before.self).Seconds(),
	})
	b.AddFigure(Figure{Name: "initial convergence", Value: float64(b.Options.Units()) / took.Seconds(), Unit: "units/s"})
	b.leaderFigures("while converging", usage.since(before), took.Seconds(), peak)
	return nil
}

// leaderFigures reports what the leader needed in a period. It takes the busiest and the largest
// node for the leader, so that an election in that period hides nothing.
func (b *Orchestration) leaderFigures(when string, usages []ProcessUsage, seconds, peak float64) {
	if _, most := cpuOf(usages); len(usages) > 0 {
		b.AddFigure(Figure{Name: "leader CPU " + when, Value: most / seconds, Unit: "of a core"})
	}
	if peak > 0 { // it is known only for processes on this machine
		b.AddFigure(Figure{Name: "leader peak memory " + when, Value: peak, Unit: "MiB", Note: "without mapped files"})
	}
}

// DeploymentName returns the key of deployment number i.
func DeploymentName(i int) string { return fmt.Sprintf("bench-%06d", i) }

// AllRunning returns a check whether the deployments from next up to end run. It asks for each by its
// key, and once: a filtered list would cost the node more than the work that is measured.
//
// The first read is linearizable, because a follower may not have applied the acknowledged creations
// yet. After that read it has, and stale reads spare the leader.
func AllRunning(ctx context.Context, key func(int) string, next, end int) func(c *Connection) (bool, string, error) {
	query := ""
	return func(c *Connection) (bool, string, error) {
		for ; next < end; next++ {
			var d struct {
				Condition string `json:"condition"`
			}
			err := c.GetJSON(ctx, DeploymentsPath+"/"+key(next)+query, &d)
			query = "?consistency=stale"
			if err != nil || d.Condition != "RUNNING" {
				return false, key(next) + " is " + d.Condition, err
			}
		}
		return true, "", nil
	}
}

// addTurn reports the deployments as a subject with one turn. It has no latency, because only the
// total time is measured.
func (b *Orchestration) addTurn(t Turn) {
	subject := SubjectReport{Name: "deployments until RUNNING", Turns: []Turn{t}, Histogram: new(Histogram)}
	subject.summarize()
	b.Run.TurnSeconds = t.Seconds
	b.Run.Subjects = append(b.Run.Subjects, subject)
}
