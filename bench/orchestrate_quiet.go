package bench

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"
)

// compare fails unless the clusters hold exactly the units that are recorded as
// running.
func (b *orchestration) compare(ctx context.Context) error {
	held, err := b.farm.units(ctx)
	if err != nil {
		return fmt.Errorf("list units of the clusters: %w", err)
	}
	of := make(map[string]map[string]string, b.options.Clusters) // cluster → unit → deployment
	for _, u := range held {
		if of[u.Cluster] == nil {
			of[u.Cluster] = map[string]string{}
		}
		of[u.Cluster][u.ID] = u.Deployment
	}
	err = forEach(ctx, b.local.Addrs()[:1], b.host.opTimeout(), b.options.Clusters, func(c *connection, i int) error {
		name, _ := b.farm.cluster(i)
		return compareCluster(ctx, c, name, of[name])
	})
	if err != nil {
		return err
	}
	if want := b.options.units() + b.named*b.options.UnitsEach; len(held) != want {
		return wrongf("the control plane", "the clusters hold %d units, want %d", len(held), want)
	}
	return nil
}

func compareCluster(ctx context.Context, c *connection, name string, held map[string]string) error {
	path := clustersPath + "/" + name + "/units"
	var recorded []struct {
		ID         string `json:"id"`
		Deployment string `json:"deployment_key"`
		Phase      string `json:"phase"`
	}
	if err := c.getJSON(ctx, path, &recorded); err != nil {
		return err
	}
	for _, u := range recorded {
		if u.Phase != "RUNNING" {
			return wrongf("GET "+path, "unit %s of a deployment that runs is %s", u.ID, u.Phase)
		}
		if deployment, ok := held[u.ID]; !ok || deployment != u.Deployment {
			return wrongf("GET "+path, "the cluster does not hold unit %s of %s", u.ID, u.Deployment)
		}
	}
	if len(recorded) != len(held) {
		return wrongf("GET "+path, "it records %d units, the cluster holds %d", len(recorded), len(held))
	}
	return nil
}

// keep measures the cost of the steady state.
func (b *orchestration) keep(ctx context.Context) error {
	leader, err := b.local.leader(ctx, b.host.opTimeout())
	if err != nil {
		return err
	}
	if err := b.host.settle(ctx, b.addr(), b.options.Settle, b.options.Limit); err != nil {
		return err
	}
	b.host.progress("measuring for %s while nothing changes", b.options.Quiet)
	before, err := b.sample(ctx, leader)
	if err != nil {
		return err
	}
	peak, err := peakMemory(ctx, b.local.Processes(), func() error { return pause(ctx, b.options.Quiet) })
	if err != nil {
		return err
	}
	after, err := b.sample(ctx, leader)
	if err != nil {
		return err
	}
	took := after.at.Sub(before.at).Seconds()
	b.figure(Figure{Name: "writes through Raft while nothing changes", Value: float64(after.index-before.index) / took, Unit: "/s", Most: promised(writesPromise)})
	usages := after.usage.since(before.usage)
	b.leaderFigures("while nothing changes", usages, took, peak)
	for _, usage := range usages {
		b.restingCPU += usage.CPUSeconds / took
		if usage.Name == leader.cfg.name {
			b.figure(Figure{Name: "leader memory", Value: float64(usage.ResidentBytes) / (1 << 20), Unit: "MiB"})
		}
	}
	if len(usages) > 0 {
		b.figure(Figure{Name: "CPU of all nodes while nothing changes", Value: b.restingCPU, Unit: "of a core", Note: "probes, drift and heartbeats"})
	}
	b.figure(Figure{Name: "calls to CRMs while nothing changes", Value: float64(after.calls-before.calls) / took, Unit: "/s"})
	return nil
}

// quietSample holds the counters at one moment.
type quietSample struct {
	at    time.Time
	index uint64
	calls uint64
	usage usageSample
}

func (b *orchestration) sample(ctx context.Context, leader *child) (s quietSample, err error) {
	if s.index, err = b.host.appliedIndex(ctx, leader.ready.HTTPAddr); err != nil {
		return s, err
	}
	calls, err := b.farm.calls(ctx)
	if err != nil {
		return s, fmt.Errorf("count calls: %w", err)
	}
	for _, n := range calls {
		s.calls += n
	}
	s.usage, s.at = sampleUsage(b.local.Processes()), time.Now()
	return s, nil
}

// plan measures dry runs of one more deployment, as a client sees them. The response includes the
// evaluation of every cluster.
func (b *orchestration) plan(ctx context.Context) (Run, error) {
	leader, err := b.local.leader(ctx, b.host.opTimeout())
	if err != nil {
		return Run{}, err
	}
	name := "plan, " + countText(b.options.Nodes, "node")
	w := &Workload{Name: "dry run", open: func(client int) operation {
		return &dryRunOperation{body: b.deployment(nil, "bench-plan-"+strconv.Itoa(client)), units: b.options.UnitsEach}
	}}
	plan := Plan{
		Name: name, Load: b.options.Plan, Turns: b.options.PlanTurns, Settings: b.run.Settings,
		Subjects: []*Subject{w.Subject(w.Name, []string{leader.ready.HTTPAddr}, b.host.opTimeout(), []Process{leader.process()})},
		Progress: b.host.turnProgress(name, b.options.PlanTurns),
	}
	run, err := plan.Run(ctx)
	if len(run.Subjects) > 0 {
		p99 := run.Subjects[0].Latency.P99
		run.Figures = append(run.Figures, Figure{Name: "p99 of a plan, its answer included", Value: p99, Unit: "µs", Most: promised(planPromise)})
	}
	return run, err
}

// dryRunOperation requests a dry run of a deployment.
type dryRunOperation struct {
	body  []byte
	units int
}

const dryRunURI = deploymentsPath + "?dry_run=true"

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
		return wrongf("POST "+dryRunURI, "it plans %d units, want %d: %s", got, o.units, excerpt(resp.Body()))
	}
	return nil
}
