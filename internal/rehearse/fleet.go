package rehearse

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// fleet gives access to the simulated clusters. A cluster that is registered during a rehearsal is
// added as a healthy one.
type fleet struct {
	// toRunning is how long units take to come up, in nanoseconds.
	toRunning atomic.Int64

	// mu guards what follows.
	mu       sync.RWMutex
	clusters map[string]*cluster
	specs    map[string]model.Cluster
}

func newFleet(toRunning time.Duration) *fleet {
	f := &fleet{clusters: map[string]*cluster{}, specs: map[string]model.Cluster{}}
	f.toRunning.Store(int64(toRunning))
	return f
}

// add adds a simulated cluster that reports the health that was recorded for the real one. health may be nil.
func (f *fleet) add(name string, health *model.ClusterHealth) {
	f.clusters[name] = newCluster(name, health, &f.toRunning)
}

// get returns a cluster that exists, or nil.
func (f *fleet) get(name string) *cluster {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.clusters[name]
}

// lost reports whether a cluster does not respond or does not exist.
func (f *fleet) lost(name string) bool {
	c := f.get(name)
	return c == nil || c.lost()
}

// Sync implements control.Fleet.
func (f *fleet) Sync(clusters []model.Cluster) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.specs)
	for _, spec := range clusters {
		f.specs[spec.Name] = spec
		if f.clusters[spec.Name] == nil {
			f.clusters[spec.Name] = newCluster(spec.Name, nil, &f.toRunning)
		}
	}
	return nil
}

// Client implements control.Fleet. As in production, the client offers the Kubernetes methods only if the cluster uses
// gRPC and has Kubernetes access configured. The control plane tries only what the client offers.
func (f *fleet) Client(name string) (crm.Client, bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	spec, exists := f.specs[name]
	c := f.clusters[name]
	switch {
	case !exists || c == nil:
		return nil, false
	case spec.Protocol != model.ProtocolGRPC, spec.Kubernetes == nil:
		return struct{ crm.Client }{c}, true
	}
	return c, true
}

// Concurrency implements control.Fleet.
func (f *fleet) Concurrency(name string) int {
	f.mu.RLock()
	defer f.mu.RUnlock()
	switch spec, known := f.specs[name]; {
	case !known:
		return 0
	case spec.MaxConcurrency != nil:
		return int(*spec.MaxConcurrency)
	}
	return crm.DefaultClusterConfig("", "").MaxConcurrency
}
