package bench

import (
	"context"
	"fmt"
	"strconv"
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

// Run measures how fast deployments start running in many clusters. It fails if the clusters do not
// hold exactly what is recorded.
func (o DeployOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name: "deploy, " + countText(o.Nodes, "node") + ", " + countText(o.Clusters, "cluster"), Clients: preparers,
		Settings: map[string]string{
			"nodes": strconv.Itoa(o.Nodes), "clusters": strconv.Itoa(o.Clusters), "deployments": strconv.Itoa(o.Deployments),
			"units_each": strconv.Itoa(o.UnitsEach), "time_to_running": fmt.Sprint(o.TimeToRunning),
		},
	}
	return h.perform(ctx, run, o.run)
}

func (o DeployOptions) run(ctx context.Context, x *experiment) (err error) {
	x.host.progress("starting %s", countText(o.Clusters, "simulated cluster"))
	farm, err := StartFarm(ctx, x.host.Executable, x.host.SimVerb, x.host.Env, x.dir, o.Clusters, o.TimeToRunning)
	if err != nil {
		return err
	}
	defer closing(&err, farm.Close)
	local, err := x.host.startLocal(ctx, o.Nodes, x.dir)
	if err != nil {
		return err
	}
	defer closing(&err, local.Close)
	b := &orchestration{host: x.host, options: o.orchestrate(), farm: farm, local: local, run: x.run}
	err = b.steps(ctx, b.registerClusters, b.converge, b.compare)
	x.run = b.run
	return err
}
