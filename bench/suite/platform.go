package suite

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
)

// platformOptions describes a fleet of the platform's kind: each cluster has its Kubernetes.
type platformOptions struct {
	whole bench.OrchestrateOptions
	turns int
}

func suitePlatform() platformOptions {
	o := bench.DefaultOrchestrateOptions()
	// One node: three share two processors with the simulator, and lose their leader again and again if
	// anything else runs.
	o.Clusters, o.Deployments, o.PlatformSecond, o.Limit = 200, 600, 100*time.Millisecond, 4*time.Minute
	return platformOptions{whole: o, turns: 5}
}

func smokePlatform() platformOptions {
	o := bench.SmokeOrchestrateOptions()
	o.Clusters, o.Deployments, o.PlatformSecond = 10, 10, 50*time.Millisecond
	return platformOptions{whole: o, turns: 1}
}

// The goals for such a fleet: the memory limit of the chart in MiB, and the time to RUNNING
// beside a Kubernetes that hangs, relative to that without.
const (
	platformMemoryGoal = 2048
	platformHangGoal   = 1.2
)

// Validate implements bench.Experiment.
func (o platformOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o platformOptions) Describe() bench.Run { return o.whole.Describe("platform", o.turns) }

// Measure compares single new deployments in a tenth of the fleet, in all of it, and beside a
// Kubernetes that hangs. Then it lets the fleet converge. The order matters: a call to Kubernetes
// does not name its deployment, so it can be counted only while few other units are looked after.
func (o platformOptions) Measure(ctx context.Context, x *bench.Trial) error {
	tenth := shareOf(o.whole, 10)
	small, err := startTestbed(ctx, x.Part(", with "+bench.CountText(tenth.Clusters, "cluster")), tenth)
	if err != nil {
		return err
	}
	large, err := startTestbed(ctx, x, o.whole)
	if err != nil {
		return err
	}
	if err := bench.InOrder(ctx, small.RegisterClusters, large.RegisterClusters); err != nil {
		return err
	}
	var calls, seconds [3][]float64
	for range o.turns {
		for i, b := range []*testbed{small, large, large} {
			made, took, err := b.deployOne(ctx, tenth.Clusters, i == 2)
			if err != nil {
				return err
			}
			calls[i], seconds[i] = append(calls[i], made), append(seconds[i], took.Seconds())
		}
	}
	const name = "calls for a deployment with named targets"
	small.AddMedian(bench.Figure{Name: name, Unit: "calls"}, calls[0])
	x.AddMedian(bench.Figure{Name: name, Unit: "calls"}, calls[1])
	x.AddMedian(bench.Figure{
		Name: name + ", large over small", Unit: "×", Most: bench.Bound(fleetCostGoal),
		Note: "to all CRMs and Kubernetes until it runs, without probes and the lists of drift",
	}, bench.Ratios(calls[1], calls[0]))
	x.AddMedian(bench.Figure{Name: "time to RUNNING", Unit: "s"}, seconds[1])
	x.AddMedian(bench.Figure{Name: "time to RUNNING beside a Kubernetes that hangs, over without", Unit: "×", Most: bench.Bound(platformHangGoal)}, bench.Ratios(seconds[2], seconds[1]))
	return bench.InOrder(ctx, large.Converge, large.CheckUnits)
}

// deployOne returns the calls and the time that one deployment with named targets takes. With hang,
// the Kubernetes of the last cluster hangs meanwhile, but its CRM answers.
func (b *testbed) deployOne(ctx context.Context, among int, hang bool) (calls float64, took time.Duration, err error) {
	if hang {
		if err := b.fault(ctx, `{"hang":true,"calls":["kube-get","kube-list","kube-create","kube-patch","kube-delete","kube-forward","kube-review"]}`); err != nil {
			return 0, 0, err
		}
		defer bench.Closing(&err, func() error { return b.fault(ctx, `{}`) })
	}
	before, err := b.Farm.Calls(ctx)
	if err != nil {
		return 0, 0, err
	}
	if took, err = b.DeployNamed(ctx, 1, among); err != nil {
		return 0, 0, err
	}
	after, err := b.Farm.Calls(ctx)
	for name, n := range after {
		if strings.HasPrefix(name, "kube-") || name == "deploy" || name == "status" || name == "record" {
			calls += float64(n - before[name])
		}
	}
	return calls, took, err
}

// fault sets the faults of the last cluster.
func (b *testbed) fault(ctx context.Context, faults string) error {
	name, _ := b.Farm.Cluster(b.Options.Clusters - 1)
	if _, err := bench.Send(ctx, b.Farm.Addr(), b.Host.Timeout(), fasthttp.MethodPut, "/c/"+name+"/sim/faults", []byte(faults)); err != nil {
		return fmt.Errorf("set faults: %w", err)
	}
	return nil
}
