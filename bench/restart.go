package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// RestartOptions sets the contents of the node that is restarted and that a new node then joins.
type RestartOptions struct {
	// Packages is the number of packages to store, and Bytes the size of each.
	Packages, Bytes int
	// Turns is how often the node is restarted in each way.
	Turns int
	// NoJoin skips the join of a new node.
	NoJoin bool
	// JoinLimit is how long a new node may take to become a voter.
	JoinLimit time.Duration
}

// DefaultRestartOptions returns the options that the goals refer to. The run takes a minute and
// a half.
func DefaultRestartOptions() RestartOptions {
	return RestartOptions{Packages: 100_000, Bytes: 2048, Turns: 3, JoinLimit: 2 * time.Minute}
}

// SmokeRestartOptions returns options for a run of half a minute, mostly for the new node. That is
// enough to see that everything works.
func SmokeRestartOptions() RestartOptions {
	o := DefaultRestartOptions()
	o.Packages, o.Turns = 500, 1
	return o
}

// Validate implements Experiment.
func (o RestartOptions) Validate() error {
	return errors.Join(
		CheckRange("number of packages", o.Packages, 1, 10_000_000-1), CheckRange("number of turns", o.Turns, 1, 1000),
		longEnough("the limit of joining", o.JoinLimit), validSize(o.Bytes))
}

// The promised maximum times, in seconds, for a node with 100,000 packages of 2 KiB: until it is
// ready after a graceful stop or a power loss, until it serves after a stop or a kill, and until a
// new node is a voter.
const (
	ReadyGoal = 3
	joinGoal  = 30
)

// Describe implements Experiment.
func (o RestartOptions) Describe() Run {
	return Run{
		Name: "restart, " + CountText(o.Packages, "package"), Clients: preparers, Turns: o.Turns,
		Settings: SettingsOf(map[string]any{"packages": o.Packages, "bytes": o.Bytes}),
	}
}

// Measure finds out how long a node with many packages takes to be ready again after a stop, a kill
// and a power loss, and how long a new node takes to join it as a voter. It fails if an
// acknowledged package is missing or the nodes differ, but never because something is slow.
func (o RestartOptions) Measure(ctx context.Context, x *Trial) (err error) {
	b := &restarting{Trial: x, options: o}
	if b.seed, err = freeAddr(); err != nil {
		return err
	}
	if b.docs, err = newBulk(NewPrefix(), o.Packages, o.Bytes); err != nil {
		return err
	}
	x.AtEnd(b.stop)
	if o.NoJoin {
		return InOrder(ctx, b.fill, b.restarts, b.verify)
	}
	return InOrder(ctx, b.fill, b.restarts, b.join, b.compare, b.verify)
}

// restarting is the state of one restart run.
type restarting struct {
	*Trial
	options RestartOptions
	seed    string
	docs    *bulk
	// node holds the packages; joiner is nil until it joins.
	node, joiner *child
}

func (b *restarting) stop() error {
	var errs []error
	for _, c := range []*child{b.joiner, b.node} {
		if c != nil {
			errs = append(errs, c.stop())
		}
	}
	return errors.Join(errs...)
}

// start starts node number i (from 1); args are added to its own.
func (b *restarting) start(ctx context.Context, i int, args ...string) (*child, error) {
	return b.Host.startNode(ctx, b.Dir, i, 1, b.seed, slices.Concat(b.Host.ServerArgs, args))
}

// fill starts the node and stores the packages.
func (b *restarting) fill(ctx context.Context) (err error) {
	if b.node, err = b.start(ctx, 1); err != nil {
		return err
	}
	if err := b.node.awaitOK(ctx, readyPath); err != nil {
		return err
	}
	b.Host.Logf("storing %s", CountText(b.options.Packages, "package"))
	began := time.Now()
	if err := b.docs.fill(ctx, &b.Host, []string{b.node.ready.HTTPAddr}, 0, b.options.Packages); err != nil {
		return err
	}
	b.AddFigure(Figure{Name: "packages stored", Value: float64(b.options.Packages) / time.Since(began).Seconds(), Unit: "/s"})
	return nil
}

// restartWay is one way of stopping a node, with the measurements of the following starts, in
// seconds.
type restartWay struct {
	name string
	end  func() error
	// most is the promised median time until the node is ready, and mostServes the promised longest
	// time until it serves. Either may be nil.
	most, mostServes *float64
	// rebuilds: the next start rebuilds the state.
	rebuilds bool

	stops, listens, ready, serves []float64
}

// restarts stops and starts the node in turns, in each way.
func (b *restarting) restarts(ctx context.Context) error {
	ways := []*restartWay{
		{name: "a stop", end: func() error { return b.node.stop() }, most: Bound(ReadyGoal), mostServes: Bound(ReadyGoal)},
		{name: "a kill", end: func() error { return b.node.kill() }, mostServes: Bound(ReadyGoal)},
		{name: "a loss of power", end: b.losePower, most: Bound(ReadyGoal), rebuilds: true},
	}
	for range b.options.Turns {
		for _, way := range ways {
			if err := b.restart(ctx, way); err != nil {
				return fmt.Errorf("restart after %s: %w", way.name, err)
			}
		}
	}
	b.AddMedian(Figure{Name: "stop", Unit: "s"}, ways[0].stops)
	for _, way := range ways {
		b.AddMedian(Figure{Name: "listens after " + way.name, Unit: "s"}, way.listens)
		b.AddMedian(Figure{Name: "ready after " + way.name, Unit: "s", Most: way.most}, way.ready)
		b.AddFigure(Figure{Name: "serves after " + way.name + ", slowest", Value: SpreadOf(way.serves).Max, Unit: "s", Most: way.mostServes})
	}
	return nil
}

// restart stops the node and starts it again. It measures when the node listens, when it is ready,
// and when it answers a linearizable read, all from the start of the process.
func (b *restarting) restart(ctx context.Context, way *restartWay) (err error) {
	began := time.Now()
	if err := way.end(); err != nil {
		return err
	}
	way.stops = append(way.stops, time.Since(began).Seconds())
	log, err := os.ReadFile(b.node.cfg.logFile)
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	began = time.Now()
	if b.node, err = b.start(ctx, 1); err != nil {
		return err
	}
	way.listens = append(way.listens, time.Since(began).Seconds())
	if err := b.node.awaitOK(ctx, readyPath); err != nil {
		return err
	}
	way.ready = append(way.ready, time.Since(began).Seconds())
	last := b.options.Packages - 1
	body, err := Send(ctx, b.node.ready.HTTPAddr, b.Host.Timeout(), fasthttp.MethodGet, b.docs.path(last), nil)
	if err != nil {
		return err
	}
	way.serves = append(way.serves, time.Since(began).Seconds())
	if err := b.docs.check(last, body, b.docs.docs[last].acked.Load()); err != nil {
		return err
	}
	return checkRebuilt(b.node.cfg.logFile, len(log), way.rebuilds)
}

// bootMark is the file in a data directory that records under which kernel boot the state file was
// open (see fsm/boot.go). anotherBoot is its content after a power loss.
var bootMark = filepath.Join("fsm", "boot")

const anotherBoot = "00000000-0000-0000-0000-000000000000\n"

// rebuilding is what a node logs when it rebuilds its state.
const rebuilding = "rebuilding it from snapshot and log"

// losePower kills the node and rewrites the boot mark to simulate a power loss: the state file was
// open under another boot, and so may have lost writes.
func (b *restarting) losePower() error {
	if err := b.node.kill(); err != nil {
		return err
	}
	path := filepath.Join(b.Dir, b.node.cfg.name, "data", bootMark)
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("look for the boot mark: %w", err)
	}
	if err := os.WriteFile(path, []byte(anotherBoot), 0o600); err != nil {
		return fmt.Errorf("write the boot mark: %w", err)
	}
	return nil
}

// checkRebuilt checks whether the node's log, from the offset after on, reports a rebuild of the
// state. It fails if that differs from want, because then the wrong thing was measured.
func checkRebuilt(logFile string, after int, want bool) error {
	log, err := os.ReadFile(logFile)
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if got := strings.Contains(string(log[min(after, len(log)):]), rebuilding); got != want {
		return fmt.Errorf("the node rebuilt its state: %t, want %t", got, want)
	}
	return nil
}

// join starts a new node and waits until it is a voter.
func (b *restarting) join(ctx context.Context) (err error) {
	began := time.Now()
	if b.joiner, err = b.start(ctx, 2, "--join", b.seed); err != nil {
		return err
	}
	c := NewConnection(b.node.ready.HTTPAddr, b.Host.Timeout())
	defer c.Close()
	ready := 0.0
	err = poll(ctx, b.options.JoinLimit, 10*time.Millisecond, func() (bool, string, error) {
		var state struct {
			Voters int `json:"voters"`
		}
		err := c.GetJSON(ctx, "/api/v1/cluster/health", &state)
		if ready == 0 && isReady(ctx, b.joiner.ready.HTTPAddr) {
			ready = time.Since(began).Seconds()
		}
		return state.Voters == 2 && ready > 0, "the new node is no voter", err
	})
	if err != nil {
		return fmt.Errorf("%w%s", err, b.joiner.logTail())
	}
	b.AddFigure(Figure{Name: "a new node has caught up after", Value: ready, Unit: "s"})
	b.AddFigure(Figure{Name: "a new node is a voter after", Value: time.Since(began).Seconds(), Unit: "s", Most: Bound(joinGoal)})
	return nil
}

// verify reads packages from every node, and fails if one is missing.
func (b *restarting) verify(ctx context.Context) error {
	addrs := []string{b.node.ready.HTTPAddr}
	if b.joiner != nil {
		addrs = append(addrs, b.joiner.ready.HTTPAddr)
	}
	return b.docs.verify(ctx, &b.Host, addrs, b.options.Packages, sampleStep(b.options.Packages))
}

// compare fails when the digests of the two nodes differ.
func (b *restarting) compare(ctx context.Context) error {
	return poll(ctx, b.options.JoinLimit, 50*time.Millisecond, func() (bool, string, error) {
		members, err := Members(ctx, b.node.ready.HTTPAddr, b.Host.Timeout())
		if len(members) != 2 || members[0].DigestIndex != members[1].DigestIndex {
			return false, "the nodes have no digests of the same index", err
		}
		if members[0].Digest == "" || members[0].Digest != members[1].Digest {
			return false, "", Wrongf("compare digests", "%+v", members)
		}
		return true, "", nil
	})
}
