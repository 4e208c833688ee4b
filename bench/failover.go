package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// FailoverOptions sets how often the leader is taken down, and under what load.
type FailoverOptions struct {
	// Nodes is the size of the control plane. One node is down at a time.
	Nodes int
	// Kills is how often the leader is killed, and Stops how often it is stopped gracefully
	// (SIGTERM).
	Kills, Stops int
	// Each of the Clients writes its own Documents packages of size Bytes.
	Clients, Documents, Bytes int
	// Calm is how long the control plane runs with all nodes before the leader is taken down, and
	// how long it runs without that node before the restart.
	Calm time.Duration
	// Limit is the timeout for a write, and for a restarted node to become a caught-up voter.
	Limit time.Duration
}

// DefaultFailoverOptions returns options for a run of a minute and a half.
func DefaultFailoverOptions() FailoverOptions {
	return FailoverOptions{
		Nodes: 3, Kills: 9, Stops: 9, Clients: 64, Documents: 8, Bytes: 2 << 10,
		Calm: time.Second, Limit: time.Minute,
	}
}

// SmokeFailoverOptions returns options for a run of a few seconds.
func SmokeFailoverOptions() FailoverOptions {
	o := DefaultFailoverOptions()
	o.Kills, o.Stops, o.Clients, o.Calm = 1, 1, 8, 200*time.Millisecond
	return o
}

// Validate implements Experiment.
func (o FailoverOptions) Validate() error {
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 3, 9), CheckRange("number of kills", o.Kills, 0, 1000), CheckRange("number of stops", o.Stops, 0, 1000),
		CheckRange("number of kills and stops", o.Kills+o.Stops, 1, 2000), CheckRange("number of clients", o.Clients, 1, 1000),
		CheckRange("number of packages of a client", o.Documents, 1, 1000),
		longEnough("calm", o.Calm), longEnough("limit", o.Limit), validSize(o.Bytes))
}

// The promised median gap in acknowledged writes, in milliseconds, after the leader is killed and
// after it is stopped.
const (
	KillGoal = 1000
	StopGoal = 100
)

// Describe implements Experiment.
func (o FailoverOptions) Describe() Run {
	return Run{
		Name: "failover, " + CountText(o.Nodes, "node") + ", " + CountText(o.Clients, "client"), Clients: o.Clients, Turns: max(o.Kills, o.Stops),
		Settings: SettingsOf(map[string]any{"nodes": o.Nodes, "document_bytes": o.Bytes}),
	}
}

// failing is the state of one failover run.
type failing struct {
	*Trial
	options FailoverOptions
	cluster *fixedCluster
	docs    *bulk
	load    *failoverLoad
	rounds  []failoverRound
}

// failoverRound is one loss of the leader. Times are relative to the start of the load.
type failoverRound struct {
	killed bool
	// gone is when the signal was sent, ended is when the process exited, and whole is when all
	// nodes were healthy again.
	gone, ended, whole time.Duration
}

// Measure repeatedly takes the leader down while clients write, and measures the longest gap in
// acknowledged writes each time. At the end every node must hold every acknowledged write, applied
// exactly once.
func (o FailoverOptions) Measure(ctx context.Context, x *Trial) (err error) {
	f := &failing{Trial: x, options: o}
	if f.docs, err = newBulk(NewPrefix(), o.Clients*o.Documents, o.Bytes); err != nil {
		return err
	}
	if f.cluster, err = x.startFixed(ctx, o.Nodes); err != nil {
		return err
	}
	if err := f.docs.fill(ctx, &x.Host, f.cluster.addrs, 0, len(f.docs.docs)); err != nil {
		return err
	}
	f.load = startFailoverLoad(ctx, f.docs, f.cluster.addrs, o.Clients, o.Limit)
	err = f.takeLeaders(ctx)
	if err = errors.Join(err, f.load.stop()); err != nil {
		return err
	}
	if _, err := f.cluster.awaitWhole(ctx, o.Limit); err != nil {
		return err
	}
	if err := f.verify(ctx); err != nil {
		return err
	}
	f.report()
	return nil
}

// takeLeaders alternately kills and stops the leader while the load is running.
func (f *failing) takeLeaders(ctx context.Context) error {
	for turn := range max(f.options.Kills, f.options.Stops) {
		if turn < f.options.Kills {
			if err := f.takeLeader(ctx, true); err != nil {
				return fmt.Errorf("kill %d: %w", turn+1, err)
			}
		}
		if turn < f.options.Stops {
			if err := f.takeLeader(ctx, false); err != nil {
				return fmt.Errorf("stop %d: %w", turn+1, err)
			}
		}
	}
	// Writes after the last round belong to its gap.
	return Pause(ctx, f.options.Calm)
}

func (f *failing) takeLeader(ctx context.Context, kill bool) error {
	if _, err := f.cluster.awaitWhole(ctx, f.options.Limit); err != nil {
		return err
	}
	if err := Pause(ctx, f.options.Calm); err != nil {
		return err
	}
	leader, err := f.cluster.awaitWhole(ctx, f.options.Limit)
	if err != nil {
		return err
	}
	round := failoverRound{killed: kill, gone: time.Since(f.load.began)}
	end, how := (*child).stop, "stopped"
	if kill {
		end, how = (*child).kill, "killed"
	}
	if err := end(f.cluster.nodes[leader]); err != nil {
		return err
	}
	round.ended = time.Since(f.load.began)
	f.load.ends[leader].Add(1)
	if err := Pause(ctx, f.options.Calm); err != nil {
		return err
	}
	node, err := f.cluster.start(ctx, leader)
	if err != nil {
		return err
	}
	f.cluster.nodes[leader] = node
	if _, err := f.cluster.awaitWhole(ctx, f.options.Limit); err != nil {
		return err
	}
	round.whole = time.Since(f.load.began)
	f.rounds = append(f.rounds, round)
	f.Host.Logf("%s: %s node %d, the leader; whole again after %.1f s", f.Run.Name, how, leader+1, (round.whole - round.gone).Seconds())
	return nil
}

// verify reads every package from every node. Each must hold the last acknowledged write and must
// have been written exactly as often as was acknowledged.
func (f *failing) verify(ctx context.Context) error {
	return f.docs.readBack(ctx, &f.Host, f.cluster.addrs, len(f.docs.docs), 1, func(i int, body []byte, acked uint32) error {
		if err := f.docs.check(i, body, acked); err != nil {
			return err
		}
		if got, ok := memberNumber(body, "generation"); !ok || got != uint64(acked) {
			return Wrongf("GET "+f.docs.path(i), "was written %d times, %d were acknowledged", got, acked)
		}
		return nil
	})
}

// memberNumber returns the value of the first numeric member with the given name in a document.
func memberNumber(document []byte, name string) (uint64, bool) {
	_, rest, found := bytes.Cut(document, []byte(`"`+name+`":`))
	end := bytes.IndexAny(rest, ",}")
	if !found || end < 0 {
		return 0, false
	}
	n, err := strconv.ParseUint(string(bytes.TrimSpace(rest[:end])), 10, 64)
	return n, err == nil
}
