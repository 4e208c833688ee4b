package rehearse

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	gocmp "github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
)

// platform is a control plane that leads simulated clusters over real HTTP, in real time, with
// all that takes minutes in production made quick.
type platform struct {
	t     *testing.T
	store *memory.Store
	farm  *sim.Farm
	// addr is that of the farm, which only the leader knows. The documents of the clusters name trap, where any
	// call fails the test. A count of the farm's calls would include late ones of a leader that has stopped.
	addr, trap string
}

// DialContext takes the leader's calls to the farm.
func (p *platform) DialContext(ctx context.Context, network, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, p.addr)
}

func newPlatform(t *testing.T) *platform {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	trap := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/c/edge-") { // another test may still call the former owner of this port
			t.Errorf("the rehearsal called a cluster: %s %s", r.Method, r.URL)
		}
	}))
	t.Cleanup(trap.Close)
	p := &platform{
		t: t, store: memory.New(fsm.NewMachine()), addr: listener.Addr().String(), trap: trap.Listener.Addr().String(),
		farm: sim.NewFarm(sim.Config{TimeToRunning: 20 * time.Millisecond}),
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := p.farm.Run(ctx, listener); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait(); _ = p.store.Close() })
	return p
}

func quick() control.Config {
	cfg := control.DefaultConfig()
	h, d, f, r := &cfg.Health, &cfg.Dispatch, &cfg.Failover, &cfg.Drift
	h.Interval, h.Timeout, h.FailureThreshold = 100*time.Millisecond, 5*time.Second, 3
	h.RecordDelay, h.RetryAfter = 5*time.Millisecond, 100*time.Millisecond
	d.PollMin, d.PollMax, d.CoalesceDelay, d.LateDeployPeriod = 2*time.Millisecond, 20*time.Millisecond, time.Millisecond, 20*time.Millisecond
	f.Toleration, f.SettleDelay, f.MaxEvictionsPerMinute = time.Second, 20*time.Millisecond, 6000
	r.Interval = time.Second
	return inOrder(cfg)
}

// inOrder reconciles deployments one at a time. Otherwise chance decides which of several
// concurrent deployments gets a place that suits them equally.
func inOrder(cfg control.Config) control.Config {
	cfg.Dispatch.Workers = 1
	return cfg
}

// lead leads the platform until stop is called.
func (p *platform) lead() (stop func()) {
	p.t.Helper()
	set, logger := metrics.NewSet(), slog.New(slog.DiscardHandler)
	cfg := crm.DefaultConfig()
	cfg.Defaults.Dialer = p
	clients, err := crm.NewFleet(cfg, set, logger)
	if err != nil {
		p.t.Fatal(err)
	}
	clusters := inventory.New(p.store, logger, set)
	leader, err := control.New(quick(), control.Deps{Store: p.store, Fleet: clients, Inventory: clusters, Logger: logger, Metrics: set})
	if err != nil {
		p.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = clusters.Run(ctx) })
	wg.Go(func() { leader.RunFleetSync(ctx) })
	wg.Go(func() { leader.Run(ctx, term) })
	stop = sync.OnceFunc(func() { cancel(); wg.Wait(); clients.Close() })
	p.t.Cleanup(stop)
	return stop
}

func (p *platform) apply(d Documents) {
	p.t.Helper()
	for i := range d.Clusters {
		p.farm.Add(d.Clusters[i].Name)
		d.Clusters[i].BaseURL = sim.BaseURL(p.trap, d.Clusters[i].Name)
	}
	if err := d.apply(p.t.Context(), p.store); err != nil {
		p.t.Fatal(err)
	}
}

// placed is a unit where it runs.
type placed struct{ Deployment, Cluster, Unit string }

func sorted(units []placed) []placed {
	slices.SortFunc(units, func(a, b placed) int {
		return cmp.Or(cmp.Compare(a.Deployment, b.Deployment), cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Unit, b.Unit))
	})
	return units
}

// settled waits until nothing moves any more, lost clusters aside, and returns what runs.
func (p *platform) settled(lost ...string) (units []placed) {
	p.t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	var why string
	for time.Now().Before(deadline) {
		if units, why = p.look(lost); why == "" {
			return sorted(units)
		}
		wait.For(p.t.Context(), 20*time.Millisecond)
	}
	p.t.Fatalf("the platform does not come to rest: %s", why)
	return nil
}

// look returns the units that run, and why more is to come.
func (p *platform) look(lost []string) (units []placed, moving string) {
	p.t.Helper()
	records := map[string][]model.UnitStatus{}
	_, err := p.store.View(p.t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		if err := each(r, storage.UnitPrefix, model.ParseUnit, func(u model.UnitStatus) {
			if slices.Contains(lost, u.Cluster) {
				return
			}
			records[u.DeploymentKey] = append(records[u.DeploymentKey], u)
			if u.Phase != model.UnitRunning {
				moving = u.DeploymentKey + ": unit in " + u.Cluster + " is " + string(u.Phase)
			}
			units = append(units, placed{u.DeploymentKey, u.Cluster, u.ID})
		}); err != nil {
			return err
		}
		return each(r, storage.DeploymentPrefix, model.ParseDeployment, func(d model.Deployment) {
			stranded := conditionOf(&d, model.ConditionPlanned).Reason == model.ReasonStranded
			if d.ObservedGeneration != d.Generation {
				moving = d.Key + " was not looked at"
			}
			places := 0
			for _, place := range d.PlacedOn {
				switch isLost := slices.Contains(lost, place.Cluster); {
				case !isLost:
					places++
				case d.Failover != nil && d.Failover.Enabled && !stranded:
					moving = d.Key + " is still in " + place.Cluster
				}
			}
			if len(records[d.Key]) != places {
				moving = fmt.Sprintf("%s has %d units for %d places", d.Key, len(records[d.Key]), places)
			}
		})
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return units, moving
}

// state is a backup of the platform, as a rehearsal takes it.
func (p *platform) state() *State {
	p.t.Helper()
	var file bytes.Buffer
	if _, err := backup.Save(p.t.Context(), p.store, &file, backup.SaveOptions{At: time.Now(), Dir: p.t.TempDir()}); err != nil {
		p.t.Fatal(err)
	}
	state, err := ReadBackup(&file)
	if err != nil {
		p.t.Fatal(err)
	}
	return state
}

func (p *platform) digest() storage.Digest {
	p.t.Helper()
	var digest storage.Digest
	_, err := p.store.View(p.t.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		digest, err = storage.ComputeDigest(r)
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return digest
}

// carryOut does what a report tells to the units of before.
func carryOut(t *testing.T, before []placed, steps []Step) []placed {
	t.Helper()
	units := slices.Clone(before)
	drop := func(u placed) {
		at := slices.Index(units, u)
		if at < 0 {
			t.Fatalf("the report ends %v, which does not run", u)
		}
		units = slices.Delete(units, at, at+1)
	}
	for _, s := range steps {
		for _, c := range s.Units {
			switch c.Action {
			case UnitStarts:
				units = append(units, placed{c.Deployment, c.Cluster, c.Unit})
			case UnitEnds, UnitLost:
				drop(placed{c.Deployment, c.Cluster, c.Unit})
			case UnitMoves:
				drop(placed{c.Deployment, c.From, c.Replaces})
				units = append(units, placed{c.Deployment, c.Cluster, c.Unit})
			case UnitReplaced:
				drop(placed{c.Deployment, c.Cluster, c.Replaces})
				units = append(units, placed{c.Deployment, c.Cluster, c.Unit})
			case UnitChanges:
			}
		}
	}
	return sorted(units)
}

// drawn are deployments of all kinds over n clusters.
func drawn(r *rand.Rand, n int) []model.Deployment {
	var all []model.Deployment
	cluster := func(i int) string { return fmt.Sprintf("edge-%d", i%n) }
	for i := range 10 {
		all = append(all, deployment(fmt.Sprintf("d%02d", i), []string{"Page", "Cart"}[r.IntN(2)], func(d *model.Deployment) {
			first := r.IntN(n)
			if r.IntN(2) == 0 {
				d.TargetEnvs = []string{cluster(first), cluster(first + 1)}[:1+r.IntN(2)]
			} else {
				count := uint32(1 + r.IntN(3))
				d.Placement = &model.Placement{Clusters: &count}
			}
			if r.IntN(3) > 0 {
				d.Failover = &model.Failover{Enabled: true}
			}
		}))
	}
	return all
}

// The prediction matches what then happens, unit by unit, and the rehearsal touches neither the
// store nor the clusters.
func TestForetoldIsWhatHappens(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 17))
			const n = 5
			p := newPlatform(t)
			deployments := drawn(r, n)
			p.apply(Documents{Clusters: clusters(n, nil), Packages: []model.Package{shop("img:1")}, Deployments: deployments})
			stop := p.lead()
			before := p.settled()
			stop()

			moved := deployments[r.IntN(len(deployments))]
			moved.TargetEnvs, moved.Placement = []string{"edge-0", "edge-3"}, nil
			change := Documents{
				Packages:    []model.Package{shop("img:2")},
				Deployments: []model.Deployment{moved, deployment("new", "Page", func(d *model.Deployment) { d.TargetEnvs = []string{"edge-1"} })},
			}
			lost := fmt.Sprintf("edge-%d", r.IntN(n))
			state, digest := p.state(), p.digest()
			cfg := DefaultConfig()
			cfg.Control = inOrder(cfg.Control)
			report, err := Run(t.Context(), state, cfg, Plan{Apply: change, Lose: []string{lost}})
			if err != nil {
				t.Fatal(err)
			}
			if now := p.digest(); now != digest {
				t.Errorf("the rehearsal changed the store: digest %s, was %s", now, digest)
			}

			p.lead()
			p.apply(change)
			if diff := gocmp.Diff(carryOut(t, before, report.Steps[:1]), p.settled()); diff != "" {
				t.Errorf("after the change: -foretold +happened\n%s", diff)
			}
			s, _ := p.farm.Sim(lost)
			s.SetFaults(sim.Faults{Refuse: true})
			if diff := gocmp.Diff(carryOut(t, before, report.Steps), p.settled(lost)); diff != "" {
				t.Errorf("after the loss of %s: -foretold +happened\n%s", lost, diff)
			}
		})
	}
}
