package bench

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// platformOptions describes a fleet of the platform's kind: each cluster has its Kubernetes.
type platformOptions struct {
	whole OrchestrateOptions
	turns int
}

func suitePlatform() platformOptions {
	o := DefaultOrchestrateOptions()
	// One node: three share two processors with the simulator, and lose their leader again and again if
	// anything else runs.
	o.Clusters, o.Deployments, o.platformSecond, o.Limit = 200, 600, 100*time.Millisecond, 4*time.Minute
	return platformOptions{whole: o, turns: 5}
}

func smokePlatform() platformOptions {
	o := SmokeOrchestrateOptions()
	o.Clusters, o.Deployments, o.platformSecond = 10, 10, 50*time.Millisecond
	return platformOptions{whole: o, turns: 1}
}

// The promises for such a fleet: the memory limit of the chart in MiB, and the time to RUNNING
// beside a Kubernetes that hangs, relative to that without.
const (
	platformMemoryPromise = 2048
	platformHangPromise   = 1.2
)

// Validate implements Experiment.
func (o platformOptions) Validate() error { return o.whole.Validate() }

func (o platformOptions) describe() Run { return o.whole.describe("platform", o.turns) }

// measure compares single new deployments in a tenth of the fleet, in all of it, and beside a
// Kubernetes that hangs. Then it lets the fleet converge. The order matters: a call to Kubernetes
// does not name its deployment, so it can be counted only while few other units are looked after.
func (o platformOptions) measure(ctx context.Context, x *experiment) error {
	tenth := o.whole.share(10)
	small, err := x.part(", with "+countText(tenth.Clusters, "cluster")).startOrchestration(ctx, tenth)
	if err != nil {
		return err
	}
	large, err := x.startOrchestration(ctx, o.whole)
	if err != nil {
		return err
	}
	if err := inOrder(ctx, small.registerClusters, large.registerClusters); err != nil {
		return err
	}
	var calls, seconds [3][]float64
	for range o.turns {
		for i, b := range []*orchestration{small, large, large} {
			made, took, err := b.deployOne(ctx, tenth.Clusters, i == 2)
			if err != nil {
				return err
			}
			calls[i], seconds[i] = append(calls[i], made), append(seconds[i], took.Seconds())
		}
	}
	const name = "calls for a deployment with named targets"
	small.median(Figure{Name: name, Unit: "calls"}, calls[0])
	x.median(Figure{Name: name, Unit: "calls"}, calls[1])
	x.median(Figure{
		Name: name + ", large over small", Unit: "×", Most: promised(fleetCostPromise),
		Note: "to all CRMs and Kubernetes until it runs, without probes and the lists of drift",
	}, ratios(calls[1], calls[0]))
	x.median(Figure{Name: "time to RUNNING", Unit: "s"}, seconds[1])
	x.median(Figure{Name: "time to RUNNING beside a Kubernetes that hangs, over without", Unit: "×", Most: promised(platformHangPromise)}, ratios(seconds[2], seconds[1]))
	return inOrder(ctx, large.converge, large.compare)
}

// deployOne returns the calls and the time that one deployment with named targets takes. With hang,
// the Kubernetes of the last cluster hangs meanwhile, but its CRM answers.
func (b *orchestration) deployOne(ctx context.Context, among int, hang bool) (calls float64, took time.Duration, err error) {
	if hang {
		if err := b.fault(ctx, `{"hang":true,"calls":["kube-get","kube-list","kube-create","kube-patch","kube-delete","kube-forward","kube-review"]}`); err != nil {
			return 0, 0, err
		}
		defer closing(&err, func() error { return b.fault(ctx, `{}`) })
	}
	before, err := b.farm.calls(ctx)
	if err != nil {
		return 0, 0, err
	}
	if took, err = b.deployNamed(ctx, 1, among); err != nil {
		return 0, 0, err
	}
	after, err := b.farm.calls(ctx)
	for name, n := range after {
		if strings.HasPrefix(name, "kube-") || name == "deploy" || name == "status" || name == "record" {
			calls += float64(n - before[name])
		}
	}
	return calls, took, err
}

// fault sets the faults of the last cluster.
func (b *orchestration) fault(ctx context.Context, faults string) error {
	name, _ := b.farm.cluster(b.options.Clusters - 1)
	if _, err := send(ctx, b.farm.addr(), b.host.opTimeout(), fasthttp.MethodPut, "/c/"+name+"/sim/faults", []byte(faults)); err != nil {
		return fmt.Errorf("set faults: %w", err)
	}
	return nil
}
