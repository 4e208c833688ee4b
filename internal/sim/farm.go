package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// farmJournal is how many calls each simulator of a Farm keeps in its journal, unless its configuration says otherwise.
const farmJournal = 100

// Farm serves many simulators on one port. The base URL of cluster NAME is http://HOST:PORT/c/NAME.
// They speak only HTTP, unless RunAll also serves gRPC. A simulator costs only the memory for its
// contents, so thousands are cheap. All methods are safe for concurrent use.
//
//	GET /farm/clusters   the names
//	GET /farm/units      every unit of every cluster
//	GET /farm/counts     calls of each name, summed
//	PUT /farm/faults     the faults of all clusters
type Farm struct {
	template Config
	handler  http.Handler

	// mu guards sims.
	mu   sync.RWMutex
	sims map[string]*Sim
}

// FarmUnit is a unit of one of a farm's clusters.
type FarmUnit struct {
	Cluster    string `json:"cluster"`
	ID         string `json:"id"`
	Deployment string `json:"deployment"`
	Generation uint64 `json:"generation"`
}

// NewFarm returns an empty farm. Its clusters use the settings of template, except that they have
// their own names and no state directory.
func NewFarm(template Config) *Farm {
	template.JournalSize = cmp.Or(template.JournalSize, farmJournal)
	template.StateDir = ""
	f := &Farm{template: template.withDefaults(), sims: map[string]*Sim{}}
	mux := http.NewServeMux()
	mux.HandleFunc("/c/{name}/", f.serveCluster)
	mux.HandleFunc("GET /farm/clusters", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, f.Names()) })
	mux.HandleFunc("GET /farm/units", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, f.Units()) })
	mux.HandleFunc("GET /farm/counts", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, f.Counts()) })
	mux.HandleFunc("PUT /farm/faults", f.serveFaults)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { refuse(w, noRoute()) })
	f.handler = mux
	return f
}

// Add creates the named clusters unless they exist, and returns the last one.
func (f *Farm) Add(names ...string) (last *Sim) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range names {
		last = f.sims[name]
		if last == nil {
			cfg := f.template
			cfg.Name = name
			cfg.Seed += uint64(len(f.sims))
			last = New(cfg)
			f.sims[name] = last
		}
	}
	return last
}

// Sim returns the simulator of a cluster.
func (f *Farm) Sim(name string) (*Sim, bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s, ok := f.sims[name]
	return s, ok
}

// Names returns the names of the clusters, sorted.
func (f *Farm) Names() []string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return slices.Sorted(maps.Keys(f.sims))
}

// all returns the simulators in the order of their names.
func (f *Farm) all() []*Sim {
	f.mu.RLock()
	defer f.mu.RUnlock()
	sims := make([]*Sim, 0, len(f.sims))
	for _, name := range slices.Sorted(maps.Keys(f.sims)) {
		sims = append(sims, f.sims[name])
	}
	return sims
}

// Units returns every unit of every cluster, by cluster and id.
func (f *Farm) Units() []FarmUnit {
	units := []FarmUnit{}
	for _, s := range f.all() {
		for _, u := range s.Units() {
			units = append(units, FarmUnit{Cluster: s.cfg.Name, ID: u.Unit.ID, Deployment: u.Unit.DeploymentKey, Generation: u.Unit.Generation})
		}
	}
	return units
}

// Counts returns how many calls of each name there have been in all clusters.
func (f *Farm) Counts() map[string]uint64 {
	counts := map[string]uint64{}
	for _, s := range f.all() {
		for name, n := range s.Counts() {
			counts[name] += n
		}
	}
	return counts
}

// SetFaults sets the faults of all clusters, see Sim.SetFaults.
func (f *Farm) SetFaults(faults Faults) {
	for _, s := range f.all() {
		s.SetFaults(faults)
	}
}

// BaseURL returns the base URL of a cluster in a farm that is served at addr (HOST:PORT).
func BaseURL(addr, name string) string { return "http://" + addr + "/c/" + name }

// ServeHTTP implements http.Handler.
func (f *Farm) ServeHTTP(w http.ResponseWriter, r *http.Request) { f.handler.ServeHTTP(w, r) }

func (f *Farm) serveCluster(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	s, ok := f.Sim(name)
	if !ok {
		refuse(w, &refusal{http.StatusNotFound, "no_cluster", fmt.Sprintf("there is no cluster %q", name)})
		return
	}
	http.StripPrefix(strings.TrimSuffix("/c/"+name, "/"), s).ServeHTTP(w, r)
}

func (f *Farm) serveFaults(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	var faults Faults
	err := decodeBody(r, &faults)
	if err == nil {
		if problem := faults.Validate(); problem != nil {
			err = invalid(problem)
		}
	}
	if err != nil {
		refuse(w, asRefusal(err))
		return
	}
	f.SetFaults(faults)
	writeJSON(w, http.StatusOK, faults)
}

// Run serves the farm on l until ctx is done, and then returns nil. It closes l and waits for its
// connections; calls that still hang are cut off.
func (f *Farm) Run(ctx context.Context, l net.Listener) error {
	server := newHTTPServer(f, f.template.TLS, f.template.Logger)
	served := make(chan error, 1)
	go func() { served <- server.serve(l) }()
	select {
	case err := <-served:
		server.cancel()
		return fmt.Errorf("serve simulated clusters: %w", errors.Join(err, l.Close()))
	case <-ctx.Done():
	}
	server.stop(endGrace)
	if err := <-served; err != nil {
		return fmt.Errorf("serve simulated clusters: %w", err)
	}
	return nil
}

// RunAll is like Run, but also serves gRPC, on a separate port for each cluster. That is needed to simulate the real
// platform, whose CRMs speak only gRPC to a control plane. RunAll returns as soon as one server fails.
func (f *Farm) RunAll(ctx context.Context, l net.Listener, grpc map[string]net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, len(grpc)+1)
	go func() { ended <- f.Run(ctx, l) }() // This goroutine and those below exit when ctx is done; RunAll waits for them.
	for name, listener := range grpc {
		s := f.Add(name)
		go func() { ended <- s.Serve(ctx, Endpoints{GRPC: listener}) }()
	}
	var errs []error
	for range len(grpc) + 1 {
		errs = append(errs, <-ended)
		cancel()
	}
	return errors.Join(errs...)
}
