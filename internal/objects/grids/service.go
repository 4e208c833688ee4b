package grids

import (
	"cmp"
	"context"
	"net"
	"sync"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Kubernetes reaches the data grids of units.
type Kubernetes interface {
	RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error)
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (objects.Shard, error)
	DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error)
}

// Service is a node's way to the objects of deployments. Requests, backups and restores must use the same one,
// because they share the links of sites.
type Service struct {
	store      storage.Store
	kubernetes Kubernetes
	spec       func(cluster string) (model.Cluster, bool)

	// busySites has a *siteHolder for each site that carries an export, an import or a backup without a guard.
	busySites sync.Map
	// LargeObjects holds the turns with large objects.
	LargeObjects LargePlaces
	// largeBackup is the one such turn that the scheduled backups and the restores share.
	largeBackup chan struct{}
	// sent and received count the bytes of the transfers with guards.
	sent, received *metrics.Counter
}

// NewService returns a Service with all sites and turns free. spec returns a cluster as it is stored.
func NewService(store storage.Store, kubernetes Kubernetes, spec func(cluster string) (model.Cluster, bool), set *metrics.Set) *Service {
	return &Service{
		store: store, kubernetes: kubernetes, spec: spec,
		sent: set.GetOrCreateCounter(metricBytes + `{direction="down"}`), received: set.GetOrCreateCounter(metricBytes + `{direction="up"}`),
		LargeObjects: LargePlaces{node: make(chan struct{}, LargeObjectsPerNode)}, largeBackup: make(chan struct{}, 1),
	}
}

// Target names the objects that a request wants.
type Target struct {
	Deployment model.Deployment
	Units      []model.UnitStatus
	// Cluster is the caller's choice, or "".
	Cluster string
	// Transfer marks an export or an import, see beginTransfer.
	ToWrite, Transfer bool
}

// Reach finds the data grids of a target. It calls admit before it asks any cluster, and the map calls leave
// when it is closed.
func (s *Service) Reach(ctx context.Context, t Target, admit func(project string) (leave func(), _ error)) (*Map, error) {
	units, err := holdingUnits(&t.Deployment, t.Units, t.Cluster, t.ToWrite)
	if err != nil {
		return nil, err
	}
	project := cmp.Or(t.Deployment.Project, model.DefaultProject)
	m := &Map{service: s, Deployment: t.Deployment, Cluster: t.Cluster, toWrite: t.ToWrite, units: units, Large: s.LargeObjects.Turn(project)}
	if m.leave, err = admit(project); err != nil {
		return nil, err
	}
	if err = m.find(ctx); err == nil && t.Transfer {
		err = s.beginTransfer(ctx, m, &siteHolder{})
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// siteHolder is a transfer that has reserved sites. yield ends a scheduled backup, and is nil for a request.
type siteHolder struct{ yield context.CancelCauseFunc }

// beginTransfer prepares the sites of an export or import. Transfers with guards share a link. Any other one reserves
// its site, because a second one would fill a slow link, and starve the probes.
func (s *Service) beginTransfer(ctx context.Context, m *Map, holder *siteHolder) error {
	for _, g := range m.grids {
		if !s.isSite(g.Unit.Cluster) {
			continue
		}
		m.resumes = true
		if err := m.outlast(ctx, func() error { return m.chooseWay(ctx, g) }); err != nil {
			return err
		}
		if g.guard != nil {
			continue
		}
		release, err := s.takeSite(g.Unit.Cluster, holder)
		if err != nil {
			return err
		}
		leave := m.leave
		m.leave = func() {
			release()
			leave()
		}
	}
	return nil
}

func (s *Service) isSite(cluster string) bool {
	spec, _ := s.spec(cluster)
	return model.IsSiteURL(spec.BaseURL)
}

func (s *Service) takeSite(cluster string, holder *siteHolder) (release func(), _ error) {
	if other, busy := s.busySites.LoadOrStore(cluster, holder); busy {
		refusal := model.Errorf(model.CodeThrottled, "the agent of cluster %s carries another export or import; try again", cluster)
		yield := other.(*siteHolder).yield
		if holder.yield != nil || yield == nil || !s.busySites.CompareAndSwap(cluster, other, holder) {
			return nil, refusal
		}
		yield(refusal)
	}
	return func() { s.busySites.CompareAndDelete(cluster, holder) }, nil
}

// metricBytes is the metric of this package; docs/metrics.md describes it.
const metricBytes = "oprc_object_transfer_bytes_total"
