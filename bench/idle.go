package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// IdleOptions sets how long the nodes stay idle.
type IdleOptions struct {
	Nodes int
	// Settle is how long there must be no writes before the measurement starts. Quiet is how long
	// the measurement lasts.
	Settle, Quiet time.Duration
	// Etcd lets an etcd of the same size be idle at the same time.
	Etcd bool
}

// DefaultIdleOptions returns options for a run of half a minute.
func DefaultIdleOptions() IdleOptions {
	return IdleOptions{Nodes: 3, Settle: 5 * time.Second, Quiet: 20 * time.Second}
}

// SmokeIdleOptions returns options for a run of a few seconds.
func SmokeIdleOptions() IdleOptions {
	o := DefaultIdleOptions()
	o.Settle, o.Quiet = time.Second, time.Second
	return o
}

// Validate implements Experiment.
func (o IdleOptions) Validate() error {
	return errors.Join(CheckRange("number of nodes", o.Nodes, 1, 9), longEnough("settle", o.Settle), longEnough("quiet", o.Quiet))
}

// IdleMemoryGoal is the promised resident memory of an idle node, in MiB.
const IdleMemoryGoal = 64

// Describe implements Experiment.
func (o IdleOptions) Describe() Run {
	return Run{Name: "idle, " + CountText(o.Nodes, "node"), TurnSeconds: o.Quiet.Seconds(), Settings: SettingsOf(map[string]any{"nodes": o.Nodes})}
}

// Measure records the resource usage of idle nodes. It fails if the log grows meanwhile.
func (o IdleOptions) Measure(ctx context.Context, x *Trial) error {
	var members []Process
	if o.Etcd {
		etcd, err := x.Start(ctx, x.Host.StartEtcd, o.Nodes)
		if err != nil {
			return err
		}
		members = etcd.Processes()
	}
	local, err := x.Start(ctx, x.Host.StartLocal, o.Nodes)
	if err != nil {
		return err
	}
	if err := x.Host.Settle(ctx, local.Addrs()[0], o.Settle, RestLimit); err != nil {
		return err
	}
	leader, err := local.leader(ctx, x.Host.Timeout())
	if err != nil {
		return err
	}
	first, err := x.Host.AppliedIndex(ctx, leader.ready.HTTPAddr)
	if err != nil {
		return err
	}
	etcdBefore := sampleUsage(members)
	before, began := sampleUsage(local.Processes()), time.Now()
	points := make([][][2]float64, len(local.nodes))
	last := before
	for time.Since(began) < o.Quiet {
		if err := Pause(ctx, min(time.Second, o.Quiet-time.Since(began))); err != nil {
			return err
		}
		now := sampleUsage(local.Processes())
		for i, usage := range now.since(last) {
			points[i] = append(points[i], [2]float64{time.Since(began).Seconds(), 100 * usage.CPUSeconds})
		}
		last = now
	}
	took := time.Since(began).Seconds()
	usages := last.since(before)
	_, theirs := cpuOf(sampleUsage(members).since(etcdBefore))
	if len(usages) != len(local.nodes) {
		return errors.New("the use of the machine cannot be measured here")
	}
	end, err := x.Host.AppliedIndex(ctx, leader.ready.HTTPAddr)
	if err != nil {
		return err
	}
	o.report(x, local, leader, usages, took)
	if _, ours := cpuOf(usages); o.Etcd {
		x.AddFigure(Figure{Name: "CPU of the busiest node" + OfEtcd, Value: 100 * theirs / took, Unit: "% of a core"})
		x.AddFigure(Figure{Name: "CPU of the busiest node, over that of etcd", Value: ours / max(theirs, clockTick.Seconds()), Unit: "×", Most: Bound(1)})
	}
	for i, node := range local.nodes {
		if o.Quiet >= 2*time.Second {
			x.series("CPU of "+node.cfg.name, "% of a core", points[i])
		}
	}
	x.AddFigure(Figure{Name: "writes through Raft", Value: float64(end - first), Unit: "entries", Most: Bound(0)})
	if end != first {
		return fmt.Errorf("%d entries were written while there was nothing to do", end-first)
	}
	return nil
}

// RestLimit is how long nodes may keep writing after they start, which takes longer on a busy
// machine. If they continue, they are measured anyway and the run fails.
const RestLimit = time.Minute

// report adds figures for the busiest node, for the largest node, and for each node.
func (o IdleOptions) report(x *Trial, local *Local, leader *child, usages []ProcessUsage, took float64) {
	var cpu, resident, anonymous []float64
	for _, u := range usages {
		cpu = append(cpu, 100*u.CPUSeconds/took)
		resident = append(resident, float64(u.ResidentBytes)/(1<<20))
		anonymous = append(anonymous, float64(u.AnonymousBytes)/(1<<20))
	}
	x.AddFigure(Figure{Name: "CPU of the busiest node", Value: SpreadOf(cpu).Max, Unit: "% of a core"})
	x.AddFigure(Figure{Name: "memory of the largest node", Value: SpreadOf(resident).Max, Unit: "MiB", Most: Bound(IdleMemoryGoal), Note: "resident, with mapped pages of the program and of the state file"})
	x.AddFigure(Figure{Name: "… without mapped files", Value: SpreadOf(anonymous).Max, Unit: "MiB"})
	for i, node := range local.nodes {
		role := "follower"
		if node == leader {
			role = "leader"
		}
		x.AddFigure(Figure{Name: fmt.Sprintf("CPU of %s, %s", node.cfg.name, role), Value: cpu[i], Unit: "% of a core"})
	}
}
