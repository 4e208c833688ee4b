package bench

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"
)

// CheckUnits fails unless the clusters hold exactly the units that are recorded as
// running.
func (b *Orchestration) CheckUnits(ctx context.Context) error {
	held, err := b.Farm.Units(ctx)
	if err != nil {
		return fmt.Errorf("list units of the clusters: %w", err)
	}
	of := make(map[string]map[string]string, b.Options.Clusters) // cluster → unit → deployment
	for _, u := range held {
		if of[u.Cluster] == nil {
			of[u.Cluster] = map[string]string{}
		}
		of[u.Cluster][u.ID] = u.Deployment
	}
	err = ForEach(ctx, b.addrs()[:1], b.Host.Timeout(), b.Options.Clusters, func(c *Connection, i int) error {
		name, _ := b.Farm.Cluster(i)
		return compareCluster(ctx, c, name, of[name])
	})
	if err != nil {
		return err
	}
	if want := b.Options.Units() + b.named*b.Options.UnitsEach; len(held) != want {
		return Wrongf("the control plane", "the clusters hold %d units, want %d", len(held), want)
	}
	return nil
}

func compareCluster(ctx context.Context, c *Connection, name string, held map[string]string) error {
	path := ClustersPath + "/" + name + "/units"
	var recorded []struct {
		ID         string `json:"id"`
		Deployment string `json:"deployment_key"`
		Phase      string `json:"phase"`
	}
	if err := c.GetJSON(ctx, path, &recorded); err != nil {
		return err
	}
	for _, u := range recorded {
		if u.Phase != "RUNNING" {
			return Wrongf("GET "+path, "unit %s of a deployment that runs is %s", u.ID, u.Phase)
		}
		if deployment, ok := held[u.ID]; !ok || deployment != u.Deployment {
			return Wrongf("GET "+path, "the cluster does not hold unit %s of %s", u.ID, u.Deployment)
		}
	}
	if len(recorded) != len(held) {
		return Wrongf("GET "+path, "it records %d units, the cluster holds %d", len(recorded), len(held))
	}
	return nil
}

// MeasureRest measures the cost of the steady state.
func (b *Orchestration) MeasureRest(ctx context.Context) error {
	leader, err := b.Local.leader(ctx, b.Host.Timeout())
	if err != nil {
		return err
	}
	if err := b.Host.Settle(ctx, b.Addr(), b.Options.Settle, b.Options.Limit); err != nil {
		return err
	}
	b.Host.Logf("measuring for %s while nothing changes", b.Options.Quiet)
	before, err := b.sample(ctx, leader)
	if err != nil {
		return err
	}
	peak, err := PeakMemory(ctx, b.Local.Processes(), func() error { return Pause(ctx, b.Options.Quiet) })
	if err != nil {
		return err
	}
	after, err := b.sample(ctx, leader)
	if err != nil {
		return err
	}
	took := after.at.Sub(before.at).Seconds()
	b.AddFigure(Figure{Name: "writes through Raft while nothing changes", Value: float64(after.index-before.index) / took, Unit: "/s", Most: Bound(WritesGoal)})
	usages := after.usage.since(before.usage)
	b.leaderFigures("while nothing changes", usages, took, peak)
	for _, usage := range usages {
		b.RestingCPU += usage.CPUSeconds / took
		if usage.Name == leader.cfg.name {
			b.AddFigure(Figure{Name: "leader memory", Value: float64(usage.ResidentBytes) / (1 << 20), Unit: "MiB"})
		}
	}
	if len(usages) > 0 {
		b.AddFigure(Figure{Name: "CPU of all nodes while nothing changes", Value: b.RestingCPU, Unit: "of a core", Note: "probes, drift and heartbeats"})
	}
	b.AddFigure(Figure{Name: "calls to CRMs while nothing changes", Value: float64(after.calls-before.calls) / took, Unit: "/s"})
	return nil
}

// quietSample holds the counters at one moment.
type quietSample struct {
	at    time.Time
	index uint64
	calls uint64
	usage usageSample
}

func (b *Orchestration) sample(ctx context.Context, leader *child) (s quietSample, err error) {
	if s.index, err = b.Host.AppliedIndex(ctx, leader.ready.HTTPAddr); err != nil {
		return s, err
	}
	calls, err := b.Farm.Calls(ctx)
	if err != nil {
		return s, fmt.Errorf("count calls: %w", err)
	}
	for _, n := range calls {
		s.calls += n
	}
	s.usage, s.at = sampleUsage(b.Local.Processes()), time.Now()
	return s, nil
}

// MeasurePlans measures dry runs of one more deployment, as a client sees them. The response includes the
// evaluation of every cluster.
func (b *Orchestration) MeasurePlans(ctx context.Context) (Run, error) {
	leader, err := b.Local.leader(ctx, b.Host.Timeout())
	if err != nil {
		return Run{}, err
	}
	name := "plan, " + CountText(b.Options.Nodes, "node")
	w := &Workload{Name: "dry run", open: func(client int) operation {
		return &dryRunOperation{body: b.deployment(nil, "bench-plan-"+strconv.Itoa(client)), units: b.Options.UnitsEach}
	}}
	plan := Plan{
		Name: name, Load: b.Options.Plan, Turns: b.Options.PlanTurns, Settings: b.Run.Settings,
		Subjects: []*Subject{w.Subject(w.Name, []string{leader.ready.HTTPAddr}, b.Host.Timeout(), []Process{leader.process()})},
		Progress: b.Host.TurnProgress(name, b.Options.PlanTurns),
	}
	run, err := plan.Run(ctx)
	if len(run.Subjects) > 0 {
		p99 := run.Subjects[0].Latency.P99
		run.Figures = append(run.Figures, Figure{Name: "p99 of a plan, its answer included", Value: p99, Unit: "µs", Most: Bound(planGoal)})
	}
	return run, err
}

// dryRunOperation requests a dry run of a deployment.
type dryRunOperation struct {
	body  []byte
	units int
}

const dryRunURI = DeploymentsPath + "?dry_run=true"

func (o *dryRunOperation) next(req *fasthttp.Request) {
	req.Header.SetMethod(fasthttp.MethodPost)
	req.Header.SetRequestURI(dryRunURI)
	req.Header.SetContentType("application/json")
	req.SetBodyRaw(o.body)
}

// check expects one unit for each requested cluster. It counts them without decoding the details of
// a thousand clusters.
func (o *dryRunOperation) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("POST "+dryRunURI, resp)
	}
	if got := bytes.Count(resp.Body(), []byte(`"target_cluster":`)); got != o.units {
		return Wrongf("POST "+dryRunURI, "it plans %d units, want %d: %s", got, o.units, Excerpt(resp.Body()))
	}
	return nil
}
