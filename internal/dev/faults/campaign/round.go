//go:build linux

package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Options configure a round, which is one test of a new control plane under load and random faults.
type Options struct {
	// Dir is an empty directory for the round's files.
	Dir string
	// Program is the path of the oprc-pm binary that package instrument has built. Failpoints lists the failpoints in
	// it.
	Program    string
	Failpoints []string
	// EarlierProgram is the program of an earlier release to upgrade from, or "" for none.
	EarlierProgram string
	// Etcd is the path of the etcd binary if the control plane stores its state in etcd, and otherwise "".
	Etcd string
	// Seed determines the faults. The same seed gives the same faults, though never with exactly
	// the same timing.
	Seed uint64
	// Duration is how long faults are injected, including the fault-free periods between them.
	Duration time.Duration
	// Only lists the allowed kinds of faults; empty means all. Without lists the excluded kinds.
	Only, Without []string
	Log           *slog.Logger
}

// Result is what a round did.
type Result struct {
	// FaultCounts counts the injected faults by kind.
	FaultCounts map[string]int
	// Operations counts the client operations that were checked. Verifications counts how often all guarantees were
	// checked.
	Operations    int64
	Verifications int
	// Restores counts the restores of objects that were checked.
	Restores int64
	// Waits counts the commands with --wait that were checked, and HealthChecks the runs of cluster health in outages.
	Waits        int64
	HealthChecks int
}

// Add adds the result of another round.
func (r *Result) Add(other Result) {
	for kind, count := range other.FaultCounts {
		r.FaultCounts[kind] += count
	}
	r.Operations += other.Operations
	r.Verifications += other.Verifications
	r.Restores += other.Restores
	r.Waits += other.Waits
	r.HealthChecks += other.HealthChecks
}

func (r Result) String() string {
	faults := 0
	for _, count := range r.FaultCounts {
		faults += count
	}
	return fmt.Sprintf("%d faults of %d kinds, %d operations, %d restores of objects, %d waits and %d answers about the health checked, all as it should be %d times",
		faults, len(r.FaultCounts), r.Operations, r.Restores, r.Waits, r.HealthChecks, r.Verifications)
}

// minOperationsPerSecond is the minimum average number of operations per second for a round to be
// conclusive.
const minOperationsPerSecond = 20

// round is one test run: a control plane, the load on it, and the state of the injected faults.
type round struct {
	Options
	*cluster
	load   *load
	random *rand.Rand
	result Result
	// dataLost is set when a server has lost its data. Only one server may lose its data between two fault-free
	// periods.
	dataLost bool
	// victim is the only server that may lose its data or its vote until the next fault-free period.
	victim *server
	// copied is set once a fault has copied the victim's disk, in order to put the outdated copy back later. That
	// server then stays the victim for the rest of the round.
	copied bool
	// twinned is set while a fault runs a second machine under the identity of one of the servers.
	twinned bool
}

func newRandom(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 77)) }

// Run runs one round. An error describes the guarantee that was violated.
func Run(ctx context.Context, o Options) (result Result, err error) {
	r := &round{Options: o, random: newRandom(o.Seed), result: Result{FaultCounts: map[string]int{}}}
	form := randomShape(r.random)
	form.Program, form.Etcd = cmp.Or(o.EarlierProgram, o.Program), o.Etcd
	if o.EarlierProgram == "" { // earlier releases refuse a join
		form.Sites = siteCount
	}
	o.Log.Info("round", "seed", o.Seed, "servers", form.Servers, "log_store", form.LogStore, "upgraded", o.EarlierProgram != "", "etcd", o.Etcd != "")
	if r.cluster, err = startCluster(ctx, o.Dir, o.Program, form); err != nil {
		return r.result, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.keep())
		}
		err = errors.Join(err, r.cluster.close())
	}()
	if r.load, err = startLoad(ctx, r.cluster, o.Seed); err != nil {
		return r.result, err
	}
	defer r.load.close()
	begun := time.Now()
	for time.Since(begun) < o.Duration {
		if err := r.injectFaults(ctx, begun.Add(o.Duration)); err != nil {
			return r.result, err
		}
		if err := r.calm(ctx); err != nil {
			return r.result, err
		}
	}
	if r.EarlierProgram != "" {
		r.upgradeAll()
		if err := r.calm(ctx); err != nil {
			return r.result, err
		}
	}
	r.result.Operations, r.result.Waits = r.load.operations.Load(), r.load.waiter.ended.Load()
	r.result.HealthChecks, _ = r.load.health.result() // verify has reported a wrong one
	if r.load.restorer != nil {
		r.result.Restores = r.load.restorer.done.Load()
	}
	if least := int64(time.Since(begun).Seconds() * minOperationsPerSecond); r.result.Operations < least {
		return r.result, fmt.Errorf("%w: %d operations, want at least %d", ErrInconclusive, r.result.Operations, least)
	}
	return r.result, nil
}

// injectFaults injects several groups of faults, one group after another. A group has up to three simultaneous faults.
// No group begins after until, because with outages alone the groups would outlast a short round by minutes.
func (r *round) injectFaults(ctx context.Context, until time.Time) error {
	for groups := 3 + r.random.IntN(4); groups > 0 && time.Now().Before(until); groups-- {
		var names []string
		var undo []func() error
		var err error
		for range 1 + r.random.IntN(3) {
			kind := r.pick()
			end, e := kind.inject(ctx, r)
			if e != nil {
				err = fmt.Errorf("%s: %w", kind.name, e)
				break
			}
			if end == nil {
				continue // The fault found no target.
			}
			r.result.FaultCounts[kind.name]++
			names = append(names, kind.name)
			undo = append(undo, end)
		}
		r.Log.Debug("struck", "faults", strings.Join(names, ", "))
		if err == nil {
			wait.For(ctx, time.Duration(200+r.random.IntN(4000))*time.Millisecond)
		}
		for _, end := range slices.Backward(undo) {
			err = errors.Join(err, end())
		}
		if err != nil {
			return err
		}
		if !wait.For(ctx, time.Duration(r.random.IntN(1500))*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// pick chooses a kind of fault.
func (r *round) pick() kind {
	var possible []kind
	all := kindsForRaft
	switch {
	case r.Etcd != "":
		all = kindsForEtcd
	case r.EarlierProgram != "":
		all = kindsForReleases
	}
	for _, k := range all {
		if (len(r.Only) == 0 || slices.Contains(r.Only, k.name)) && !slices.Contains(r.Without, k.name) {
			possible = append(possible, k)
		}
	}
	return possible[r.random.IntN(len(possible))]
}

// calm ends all faults and checks the guarantees.
func (r *round) calm(ctx context.Context) error {
	begun := time.Now()
	if err := r.heal(); err != nil {
		return err
	}
	if err := r.load.verify(ctx, r.result.Verifications); err != nil {
		return err
	}
	r.result.Verifications++
	r.dataLost = false
	if !r.copied {
		r.victim = nil
	}
	for _, s := range r.servers {
		s.setAutoRecover(false)
	}
	r.Log.Debug("all is as it should be", "operations", r.load.operations.Load(), "took", time.Since(begun).Round(time.Millisecond))
	return nil
}

// keep stops the servers of a failed round and copies their data next to their logs, because their disks disappear when
// the round ends.
func (r *round) keep() error {
	var err error
	for _, s := range r.servers {
		s.hold()
		s.kill()
		err = errors.Join(err, disk.Copy(filepath.Join(r.Dir, s.name+".data"), s.disk.BackingDir()))
	}
	return err
}
