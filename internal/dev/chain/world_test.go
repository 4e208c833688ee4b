package chain

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/memory"
)

const (
	// tick is the step of time.
	tick = time.Minute
	day  = 24 * time.Hour
)

// world has the control plane and the sites. Only the test's goroutine changes it.
type world struct {
	*testing.T
	seed    uint64
	random  *rand.Rand
	network *testnet.Network
	sites   []*site
	// throwing has the images whose methods fail.
	throwing []sim.UnitFault
	// latency delays each call to a site. concurrency limits those calls, if it is not nil.
	latency     time.Duration
	concurrency *uint32
	mishaps     mishaps
	// machineChangedAt is when a site last died, fell sick or came back.
	machineChangedAt time.Time
	pollsEachTick    bool
	// probeInterval is that of the health probes, if it is not 0.
	probeInterval time.Duration
	// backupsToday counts those before changes.
	backupsToday atomic.Int32
	// watchers are called after each tick.
	watchers []func()

	store                           *memory.Store
	secretsDir, backupDir, spoolDir string
	api                             *client.Client
	term                            uint64
	depose                          func()

	history []string
}

// site is a shop with a platform of its own.
type site struct {
	*sim.Server
	name   string
	window *model.Window
	state  state
	// ailment counts while the state is sick.
	ailment ailment
	// passing has the faults that a story adds for a while.
	passing sim.Faults
	// since is when its state or its window last changed.
	since time.Time
}

type state string

const (
	open    state = "open"
	offline state = "offline"
	dead    state = "without its machine"
	drained state = "drained"
	sick    state = "sick"
)

// isReachable reports whether the leader must know by now that it can change the site.
func (s *site) isReachable() bool { return s.state == open && time.Since(s.since) > noticeTime }

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		T: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), network: new(testnet.Network), store: memory.New(fsm.NewMachine()),
		secretsDir: t.TempDir(), backupDir: t.TempDir(), spoolDir: t.TempDir(), depose: func() {},
	}
	t.Cleanup(func() {
		w.depose()
		_ = w.store.Close()
		<-time.After(time.Minute) // a goroutine of fasthttp ends only after its next pause
	})
	w.elect()
	return w
}

func (w *world) addSite(name, window string) {
	platform := sim.NewPlatform(sim.PlatformConfig{Seed: w.seed})
	s := &site{name: name, Server: sim.StartForTest(w, sim.Config{Name: name, Platform: platform, Network: w.network, JournalSize: 1})}
	w.must(os.Mkdir(filepath.Join(w.secretsDir, name), 0o700))
	w.must(s.WriteKubeconfig(filepath.Join(w.secretsDir, name, "kubeconfig")))
	w.sites = append(w.sites, s)
	w.setState(s, open)
	w.setWindow(s, window)
}

func (w *world) setWindow(s *site, window string) {
	w.notef("%s gets the window %s", s.name, window)
	s.window, s.since = model.WindowOf(window), time.Now()
	w.done(w.api.Clusters.Put(w.Context(), model.Cluster{
		Name: s.name, BaseURL: s.GRPCURL(), Protocol: model.ProtocolGRPC, Kubernetes: &model.ClusterKubernetes{}, Window: window,
		MaxConcurrency: w.concurrency,
	}))
}

func (w *world) setState(s *site, to state) {
	w.notef("%s is %s", s.name, to)
	if to == drained {
		w.done(w.api.Clusters.Drain(w.Context(), s.name))
	} else if s.state == drained {
		w.done(w.api.Clusters.Uncordon(w.Context(), s.name))
	}
	concernsMachine := to == dead || s.state == dead || to == sick || s.state == sick
	s.state, s.since = to, time.Now()
	w.setFaults()
	if concernsMachine {
		// Only a poll finds that out, so a leader with quicker polls takes over for a while.
		w.machineChangedAt = time.Now()
		w.elect()
		w.after(noticeTime, w.elect)
	}
}

func (w *world) setFaults() {
	for _, s := range w.sites {
		// A watch is renewed every five minutes, which costs far more than the slow polls.
		faults := sim.Faults{Watches: sim.WatchForbidden, Units: w.throwing, Refuse: s.state == offline, Latency: sim.Duration(w.latency)}
		if s.state == dead {
			faults.Volumes = "lost-machine"
		}
		if s.state == sick {
			s.ailment.addTo(&faults)
		}
		faults.Images, faults.Units = slices.Concat(faults.Images, s.passing.Images), slices.Concat(faults.Units, s.passing.Units)
		s.SetFaults(faults)
	}
}

// pass lets time pass, tick by tick.
func (w *world) pass(d time.Duration) {
	for range d / tick {
		<-time.After(time.Until(time.Now().Truncate(tick).Add(tick)))
		synctest.Wait()
		if w.mishaps.hasDied.Load() {
			w.notef("the leader has died in a write")
			w.elect()
		}
		if count := w.backupsToday.Load(); count > 20*allSites {
			w.failf("the leader has made %d backups since the last night, so some preparation repeats itself", count)
		}
		for _, watch := range w.watchers {
			watch()
		}
	}
}

// untilHour returns the time until the clock next shows that hour in UTC.
func untilHour(hour int) time.Duration {
	return (time.Until(time.Now().Truncate(day).Add(time.Duration(hour)*time.Hour)) + day) % day
}

// after does something once, while the stories go on.
func (w *world) after(d time.Duration, do func()) {
	due := time.Now().Add(d)
	w.watchers = append(w.watchers, func() {
		if do != nil && !time.Now().Before(due) {
			do()
			do = nil
		}
	})
}

func (w *world) notef(format string, args ...any) {
	w.history = append(w.history, time.Now().UTC().Format("Mon Jan _2 15:04  ")+fmt.Sprintf(format, args...))
}

// failf ends the test at the first broken rule, because later verdicts would rest on it.
func (w *world) failf(format string, args ...any) {
	w.Helper()
	w.notef(format, args...)
	recent := w.history[max(0, len(w.history)-150):]
	w.Fatalf("OPRC_CHAIN_SEED=%d: %s\n%s", w.seed, fmt.Sprintf(format, args...), strings.Join(recent, "\n"))
}

func (w *world) must(err error) {
	if err != nil {
		w.Helper()
		w.failf("%v", err)
	}
}

// done is must for a command whose answer does not matter.
func (w *world) done(_ any, err error) {
	w.Helper()
	w.must(err)
}

func collect[T any](w *world, list iter.Seq2[T, error]) (all []T) {
	for one, err := range list {
		w.must(err)
		all = append(all, one)
	}
	return all
}
