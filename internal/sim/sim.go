package sim

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// Config describes a simulated cluster. The zero value of every field but Name
// is usable.
type Config struct {
	// Name of the cluster, as it calls itself.
	Name string
	// Version is the CRM's version; default "sim". Version, Nodes, Availability and Capacity can be changed at run
	// time; see Vitals.
	Version string
	// Nodes of the cluster, all ready; default 3.
	Nodes int
	// Availability that health reports; default 0.99.
	Availability float64
	// Latency is added to every call. ErrorRate is the fraction of calls, 0 to 1, that fail with
	// 503. Both can be changed at run time; see Faults.
	Latency   time.Duration
	ErrorRate float64
	// Seed seeds the random choice of the calls that fail because of ErrorRate.
	Seed uint64
	// Capacity is the maximum number of units; 0 means no limit.
	Capacity int
	// InPlace makes a repeated deploy update the existing unit, and makes the CRM advertise that. It is the initial
	// value of Vitals.InPlace.
	InPlace bool
	// TimeToRunning is the time from acceptance until a unit runs.
	TimeToRunning time.Duration
	// StateDir keeps the units across restarts. If it is empty, they are kept only in memory.
	StateDir string
	// Unimplemented lists calls (see Call.Name) that the CRM does not implement, until the faults
	// are changed.
	Unimplemented []string
	// Auth is the required authentication. TLS, if not nil, secures the ports; it must request
	// client certificates if they are to be checked.
	Auth Auth
	TLS  *tls.Config
	// Platform makes the simulator behave like the real platform, with Kubernetes and data grids. If it is nil, the
	// simulator is only an ideal CRM. With a platform, Capacity, TimeToRunning, StateDir and the conditions in Faults
	// have no effect.
	Platform *Platform
	// JournalSize is the number of calls remembered; default 10000.
	JournalSize int
	// Logger may be nil.
	Logger *slog.Logger
	// Network is where the simulator listens and downloads modules. The default is this machine's network.
	Network Network
	// Now is the clock; default time.Now.
	Now func() time.Time
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs []error
	if c.Name == "" {
		errs = append(errs, errors.New("name must not be empty"))
	}
	if c.Nodes < 0 || c.Capacity < 0 || c.JournalSize < 0 {
		errs = append(errs, errors.New("nodes, capacity and journal size must not be negative"))
	}
	if c.Latency < 0 || c.TimeToRunning < 0 {
		errs = append(errs, errors.New("latency and time to running must not be negative"))
	}
	if !(c.ErrorRate >= 0 && c.ErrorRate <= 1) {
		errs = append(errs, errors.New("error rate must be between 0 and 1"))
	}
	if !(c.Availability >= 0 && c.Availability <= 1) {
		errs = append(errs, errors.New("availability must be between 0 and 1"))
	}
	errs = append(errs, validateCalls("unimplemented", c.Unimplemented))
	if c.Auth.RequireClientCert && (c.TLS == nil || c.TLS.ClientCAs == nil) {
		errs = append(errs, errors.New("client certificates require TLS and the authorities that sign them"))
	}
	if c.Platform != nil && c.StateDir != "" {
		errs = append(errs, errors.New("a cluster of a platform has no state directory of its own: see KeepPlatform"))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	c.Version = cmp.Or(c.Version, "sim")
	c.Nodes = cmp.Or(c.Nodes, 3)
	c.Availability = cmp.Or(c.Availability, 0.99)
	c.JournalSize = cmp.Or(c.JournalSize, 10000)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Network == nil {
		c.Network = &machineNetwork{}
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// Sim is a simulated CRM and the http.Handler of its API. All methods are safe for concurrent use.
type Sim struct {
	cfg     Config
	faults  *faultBox
	journal *journal

	// platform is this simulator's cluster in Config.Platform, or nil.
	platform *platform.Cluster
	// inTest restricts real downloads of modules to loopback addresses.
	inTest bool

	openOnce sync.Once
	openErr  error

	// commitMu serializes changes of units and term, including writing them to disk. It is taken
	// before mu.
	commitMu sync.Mutex
	store    stateDir

	// mu guards the fields below. The map units is keyed by each unit's Kubernetes resource name.
	mu     sync.Mutex
	units  map[string]Unit
	term   uint64
	vitals Vitals
	auth   Auth
	rng    *rand.Rand
	// objectCalls counts the calls that read or write objects, for ObjectFault.AfterCalls. The count starts over
	// whenever the faults are set, so countedFaults holds the version of the faults that it belongs to.
	objectCalls   int
	countedFaults uint64
	guards        map[platform.Process]guardServer
}

// New returns a simulated CRM. It does no I/O: the first request, or Run, reads the state
// directory.
func New(cfg Config) *Sim {
	cfg = cfg.withDefaults()
	s := &Sim{
		cfg:     cfg,
		journal: newJournal(cfg.JournalSize),
		store:   stateDir{dir: cfg.StateDir},
		faults: newFaultBox(cfg.Now, Faults{
			Latency: Duration(cfg.Latency), ErrorRate: cfg.ErrorRate, Unimplemented: cfg.Unimplemented,
		}),
		units:  map[string]Unit{},
		vitals: vitalsOf(cfg),
		auth:   cfg.Auth,
		rng:    rand.New(rand.NewPCG(cfg.Seed, 0x6f707263)),
	}
	if cfg.Platform != nil {
		s.platform = cfg.Platform.AddCluster(cfg.Name, s.image, func() VolumeFault { return s.faults.get().Volumes }, s.missing, func() bool { return s.faults.get().Unlinked })
	}
	return s
}

// open loads the state directory, once.
func (s *Sim) open() error {
	s.openOnce.Do(func() {
		if s.openErr = s.cfg.Validate(); s.openErr != nil {
			return
		}
		units, term, err := s.store.load()
		if err != nil {
			s.openErr = fmt.Errorf("load state of simulated cluster %s: %w", s.cfg.Name, err)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.units, s.term = units, term
	})
	return s.openErr
}
