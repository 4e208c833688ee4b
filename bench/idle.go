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
	// etcd lets an etcd of the same size be idle at the same time.
	etcd bool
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
	return errors.Join(within("number of nodes", o.Nodes, 1, 9), longEnough("settle", o.Settle), longEnough("quiet", o.Quiet))
}

// idleMemoryPromise is the promised resident memory of an idle node, in MiB.
const idleMemoryPromise = 64

func (o IdleOptions) describe() Run {
	return Run{Name: "idle, " + countText(o.Nodes, "node"), TurnSeconds: o.Quiet.Seconds(), Settings: settings(map[string]any{"nodes": o.Nodes})}
}

// measure records the resource usage of idle nodes. It fails if the log grows meanwhile.
func (o IdleOptions) measure(ctx context.Context, x *experiment) error {
	var members []Process
	if o.etcd {
		etcd, err := x.start(ctx, x.host.startEtcd, o.Nodes)
		if err != nil {
			return err
		}
		members = etcd.Processes()
	}
	local, err := x.start(ctx, x.host.startLocal, o.Nodes)
	if err != nil {
		return err
	}
	if err := x.host.settle(ctx, local.Addrs()[0], o.Settle, restLimit); err != nil {
		return err
	}
	leader, err := local.leader(ctx, x.host.opTimeout())
	if err != nil {
		return err
	}
	first, err := x.host.appliedIndex(ctx, leader.ready.HTTPAddr)
	if err != nil {
		return err
	}
	etcdBefore := sampleUsage(members)
	before, began := sampleUsage(local.Processes()), time.Now()
	points := make([][][2]float64, len(local.nodes))
	last := before
	for time.Since(began) < o.Quiet {
		if err := pause(ctx, min(time.Second, o.Quiet-time.Since(began))); err != nil {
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
	end, err := x.host.appliedIndex(ctx, leader.ready.HTTPAddr)
	if err != nil {
		return err
	}
	o.report(x, local, leader, usages, took)
	if _, ours := cpuOf(usages); o.etcd {
		x.figure(Figure{Name: "CPU of the busiest node" + ofEtcd, Value: 100 * theirs / took, Unit: "% of a core"})
		x.figure(Figure{Name: "CPU of the busiest node, over that of etcd", Value: ours / max(theirs, clockTick.Seconds()), Unit: "×", Most: promised(1)})
	}
	for i, node := range local.nodes {
		if o.Quiet >= 2*time.Second {
			x.series("CPU of "+node.cfg.name, "% of a core", points[i])
		}
	}
	x.figure(Figure{Name: "writes through Raft", Value: float64(end - first), Unit: "entries", Most: promised(0)})
	if end != first {
		return fmt.Errorf("%d entries were written while there was nothing to do", end-first)
	}
	return nil
}

// restLimit is how long nodes may keep writing after they start, which takes longer on a busy
// machine. If they continue, they are measured anyway and the run fails.
const restLimit = time.Minute

// report adds figures for the busiest node, for the largest node, and for each node.
func (o IdleOptions) report(x *experiment, local *Local, leader *child, usages []ProcessUsage, took float64) {
	var cpu, resident, anonymous []float64
	for _, u := range usages {
		cpu = append(cpu, 100*u.CPUSeconds/took)
		resident = append(resident, float64(u.ResidentBytes)/(1<<20))
		anonymous = append(anonymous, float64(u.AnonymousBytes)/(1<<20))
	}
	x.figure(Figure{Name: "CPU of the busiest node", Value: spreadOf(cpu).Max, Unit: "% of a core"})
	x.figure(Figure{Name: "memory of the largest node", Value: spreadOf(resident).Max, Unit: "MiB", Most: promised(idleMemoryPromise), Note: "resident, with mapped pages of the program and of the state file"})
	x.figure(Figure{Name: "… without mapped files", Value: spreadOf(anonymous).Max, Unit: "MiB"})
	for i, node := range local.nodes {
		role := "follower"
		if node == leader {
			role = "leader"
		}
		x.figure(Figure{Name: fmt.Sprintf("CPU of %s, %s", node.cfg.name, role), Value: cpu[i], Unit: "% of a core"})
	}
}
