package bench

import (
	"context"
	"time"
)

// DeployOptions sets the size of the deploy experiment, which is the first part of Orchestrate.
type DeployOptions struct {
	// The number of control plane Nodes, simulated Clusters and Deployments. Each deployment has
	// UnitsEach units, in clusters that the control plane chooses.
	Nodes, Clusters, Deployments, UnitsEach int
	// TimeToRunning is the time from when a cluster accepts a unit until the unit is running.
	TimeToRunning time.Duration
	// Limit is how long deployments may take to start running.
	Limit time.Duration
	// Servers are the URLs of a running control plane. If there are none, the experiment starts Nodes.
	Servers []string
}

// DefaultDeployOptions returns options for a run of about ten seconds.
func DefaultDeployOptions() DeployOptions {
	o := DefaultOrchestrateOptions()
	return DeployOptions{
		Nodes: 1, Clusters: 100, Deployments: 2000, UnitsEach: o.UnitsEach, TimeToRunning: o.TimeToRunning, Limit: 2 * time.Minute,
	}
}

// SmokeDeployOptions returns options for a run of a few seconds.
func SmokeDeployOptions() DeployOptions {
	o := DefaultDeployOptions()
	o.Clusters, o.Deployments = 10, 50
	return o
}

// orchestrate returns the options for the parts shared with Orchestrate.
func (o DeployOptions) orchestrate() OrchestrateOptions {
	whole := DefaultOrchestrateOptions()
	whole.Nodes, whole.Clusters, whole.Deployments, whole.UnitsEach = o.Nodes, o.Clusters, o.Deployments, o.UnitsEach
	whole.TimeToRunning, whole.Limit = o.TimeToRunning, o.Limit
	return whole
}

// Validate implements Experiment.
func (o DeployOptions) Validate() error { return o.orchestrate().Validate() }

// Describe implements Experiment.
func (o DeployOptions) Describe() Run {
	if len(o.Servers) > 0 {
		o.Nodes = len(o.Servers)
	}
	return Run{
		Name: "deploy, " + CountText(o.Nodes, "node") + ", " + CountText(o.Clusters, "cluster"), Clients: preparers,
		Settings: SettingsOf(map[string]any{
			"nodes": o.Nodes, "clusters": o.Clusters, "deployments": o.Deployments, "units_each": o.UnitsEach, "time_to_running": o.TimeToRunning,
		}),
	}
}

// Measure finds out how fast deployments start running in many clusters. It fails if the clusters
// do not hold exactly what is recorded.
func (o DeployOptions) Measure(ctx context.Context, x *Trial) error {
	b, err := o.start(ctx, x)
	if err != nil {
		return err
	}
	return b.Deploy(ctx)
}

func (o DeployOptions) start(ctx context.Context, x *Trial) (*Orchestration, error) {
	if len(o.Servers) > 0 {
		return x.joinRunning(ctx, o.orchestrate(), o.Servers)
	}
	return x.StartOrchestration(ctx, o.orchestrate())
}
