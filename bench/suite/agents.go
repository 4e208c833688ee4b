package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/model"
)

// agentsOptions describes a fleet that is first connected directly, and then through agents.
type agentsOptions struct {
	whole bench.OrchestrateOptions
	// rest is how long the nodes' memory is watched, and calls is the number of invocations in each way.
	rest  time.Duration
	calls int
}

func suiteAgents() agentsOptions {
	o := suitePlatform().whole
	o.Nodes, o.Clusters, o.UnitsEach = 3, 1000, 1
	return agentsOptions{whole: o, rest: 30 * time.Second, calls: 200}
}

func smokeAgents() agentsOptions {
	o := smokePlatform().whole
	o.Clusters, o.UnitsEach = 3, 1
	return agentsOptions{whole: o, calls: 3}
}

// The figures that have a goal.
const (
	agentsMemory = "more memory of a node than with direct clusters"
	agentsBack   = "all sites back after a restart of all nodes"
	agentMemory  = "resident memory of an idle agent"
	agentInvoke  = "median of invoke through an agent, over direct"
)

// Validate implements bench.Experiment.
func (o agentsOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o agentsOptions) Describe() bench.Run { return o.whole.Describe("agents", 1) }

// Measure implements bench.Experiment.
func (o agentsOptions) Measure(ctx context.Context, x *bench.Trial) error {
	if err := o.measureOne(ctx, x); err != nil {
		return err
	}
	b, err := startTestbed(ctx, x, o.whole)
	if err != nil {
		return err
	}
	// Each measurement follows a restart, so that neither has the garbage of the other.
	var memory [2][]float64
	for i, connect := range []func(context.Context) error{b.RegisterClusters, b.startAgents} {
		if err := connect(ctx); err != nil {
			return err
		}
		began := time.Now()
		if err := b.Local.Restart(ctx); err != nil {
			return err
		}
		if err := b.awaitProbed(ctx, began, i == 1); err != nil {
			return err
		}
		if i == 1 {
			x.AddFigure(bench.Figure{Name: agentsBack, Value: time.Since(began).Seconds(), Unit: "s"})
		}
		if memory[i], err = peakOfEach(ctx, b.Local.Processes(), o.rest); err != nil {
			return err
		}
	}
	more := slices.Clone(memory[1])
	for i := range more {
		more[i] -= memory[0][i]
	}
	x.AddFigure(bench.Figure{Name: agentsMemory, Value: slices.Max(more), Unit: "MiB", Note: fmt.Sprintf("without TLS; peaks of %.0f against %.0f", memory[1], memory[0])})
	return nil
}

// peakOfEach returns the peak memory of each process in a period, sorted, so that the leader comes last.
func peakOfEach(ctx context.Context, processes []bench.Process, period time.Duration) ([]float64, error) {
	peaks := make([]float64, len(processes))
	var watching errgroup.Group
	for i := range processes {
		watching.Go(func() (err error) {
			peaks[i], err = bench.PeakMemory(ctx, processes[i:i+1], func() error { return bench.Pause(ctx, period) })
			return err
		})
	}
	err := watching.Wait()
	slices.Sort(peaks)
	return peaks, err
}

// awaitProbed waits until all clusters are healthy, and their agents have connected after a time.
func (b *testbed) awaitProbed(ctx context.Context, after time.Time, agents bool) error {
	return b.Until(ctx, "all clusters probed", 500*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
		var clusters []model.ClusterInfo
		err := c.GetJSON(ctx, bench.ClustersPath, &clusters)
		clusters = slices.DeleteFunc(clusters, func(c model.ClusterInfo) bool {
			a := c.Health.Agent
			return c.Health.Status != model.ClusterHealthy || agents && (a == nil || !a.Connected || a.Since.Before(after))
		})
		return len(clusters) == b.Options.Clusters, fmt.Sprintf("%d of %d", len(clusters), b.Options.Clusters), err
	})
}

func joinCluster(ctx context.Context, c *bench.Connection, name string) (ticket model.JoinTicket, _ error) {
	answer, err := c.Call(ctx, fasthttp.MethodPost, bench.ClustersPath+"/"+name+"/agent", fmt.Appendf(nil, `{"namespace":%q}`, name))
	if err == nil {
		err = json.Unmarshal(answer, &ticket)
	}
	return ticket, err
}

// startAgents switches all clusters to agents, which run in this process.
func (b *testbed) startAgents(ctx context.Context) error {
	return b.startAgentsAt(ctx, b.Local.Addrs())
}

// startAgentsAt is startAgents with the addresses that the agents take in turn.
func (b *testbed) startAgentsAt(ctx context.Context, addrs []string) error {
	life, stop := context.WithCancel(ctx)
	var agents errgroup.Group
	b.AtEnd(func() error { stop(); return agents.Wait() })
	err := b.ForEach(ctx, b.Options.Clusters, func(c *bench.Connection, i int) error {
		name, _ := b.Farm.Cluster(i)
		ticket, err := joinCluster(ctx, c, name)
		if err != nil {
			return err
		}
		cfg := agent.Config{
			Cluster: name, Version: "bench", Token: ticket.Token, Servers: []string{"http://" + addrs[i%len(addrs)]},
			CRMAddr: fmt.Sprint(b.Farm.CRMs[name]), Dir: filepath.Join(b.Secrets, name), Logger: slog.New(slog.DiscardHandler),
		}
		if cfg.Kubernetes, err = kube.Open(kube.Config{Kubeconfig: b.kubeconfig(name)}); err != nil {
			return err
		}
		if cfg.ModuleListener, err = net.Listen("tcp", "127.0.0.1:0"); err == nil {
			agents.Go(func() error { return agent.Run(life, cfg) })
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("start agents: %w", err)
	}
	return b.awaitProbed(ctx, time.Time{}, true)
}

func (b *testbed) kubeconfig(cluster string) string {
	return filepath.Join(b.Secrets, cluster, "kubeconfig")
}
