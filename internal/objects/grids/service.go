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

// Kubernetes finds the data grids of units in their clusters, and connects to their shards and to their guards. A guard
// is a sidecar in a data grid's pod that can transfer its objects.
type Kubernetes interface {
	RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error)
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (objects.Shard, error)
	DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error)
}

// Service gives a node access to the objects of deployments. API requests, backups and restores must use the same
// Service, because it coordinates their use of each site's network link.
type Service struct {
	store      storage.Store
	kubernetes Kubernetes
	spec       func(cluster string) (model.Cluster, bool)

	// busySites maps each site that is reserved for an export, an import or a backup to its *siteHolder. Only transfers
	// without a guard reserve a site.
	busySites sync.Map
	// LargeObjects limits how many API requests handle large objects at once.
	LargeObjects LargeObjectLimiter
	// largeBackup is a separate one-slot semaphore for large objects, which the scheduled backups and the restores
	// share.
	largeBackup chan struct{}
	// sent and received count the bytes of the transfers with guards.
	sent, received *metrics.Counter
}

// NewService returns a Service. spec returns the stored document of a cluster.
func NewService(store storage.Store, kubernetes Kubernetes, spec func(cluster string) (model.Cluster, bool), set *metrics.Set) *Service {
	return &Service{
		store: store, kubernetes: kubernetes, spec: spec,
		sent: set.GetOrCreateCounter(metricBytes + `{direction="down"}`), received: set.GetOrCreateCounter(metricBytes + `{direction="up"}`),
		LargeObjects: LargeObjectLimiter{node: make(chan struct{}, LargeObjectsPerNode)}, largeBackup: make(chan struct{}, 1),
	}
}

// Target names the objects that a request wants.
type Target struct {
	Deployment model.Deployment
	Units      []model.UnitStatus
	// Cluster is the cluster that the caller has chosen, or "" if the caller has not chosen one.
	Cluster string
	// ForWriting is true if the request writes objects. IsTransfer is true for an export or an import; see
	// beginTransfer.
	ForWriting, IsTransfer bool
}

// FindGrids finds the data grids of a target. Before it contacts any cluster, it calls admit, which may reject the
// request. The leave function that admit returns is called when the Map is closed.
func (s *Service) FindGrids(ctx context.Context, t Target, admit func(project string) (leave func(), _ error)) (*Map, error) {
	units, err := holdingUnits(&t.Deployment, t.Units, t.Cluster, t.ForWriting)
	if err != nil {
		return nil, err
	}
	project := cmp.Or(t.Deployment.Project, model.DefaultProject)
	m := &Map{service: s, Deployment: t.Deployment, Cluster: t.Cluster, toWrite: t.ForWriting, units: units, LargePermit: s.LargeObjects.NewPermit(project)}
	if m.leave, err = admit(project); err != nil {
		return nil, err
	}
	if err = m.find(ctx); err == nil && t.IsTransfer {
		err = s.beginTransfer(ctx, m, &siteHolder{})
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// siteHolder represents a transfer that has reserved sites. If the transfer is a scheduled backup, yield cancels it, so
// that an API request can take the site over. yield is nil for any other transfer.
type siteHolder struct{ yield context.CancelCauseFunc }

// beginTransfer prepares the sites for an export or import. Transfers through guards can share a site's link. A
// transfer without a guard reserves the site, because a second such transfer would saturate a slow link and starve the
// health probes.
func (s *Service) beginTransfer(ctx context.Context, m *Map, holder *siteHolder) error {
	for _, g := range m.grids {
		if !s.isSite(g.Unit.Cluster) {
			continue
		}
		m.resumes = true
		if err := m.retryIfResumable(ctx, func() error { return m.chooseWay(ctx, g) }); err != nil {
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
