package rehearse

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// fleetSnapshot is the state of the fleet at one moment.
type fleetSnapshot struct {
	// deployments is sorted by key. units is keyed by deployment, and health by cluster.
	deployments []*model.Deployment
	units       map[string][]model.UnitStatus
	health      map[string]model.ClusterHealth
	// silent holds the unreachable clusters.
	silent map[string]bool
	// platform holds the clusters that run the real platform, as their gRPC protocol shows. Only their data grids hold
	// objects that can be lost.
	platform map[string]bool
}

func (p fleetSnapshot) answers(cluster string) bool { return !p.silent[cluster] }

// takeSnapshot reads the current state of the fleet.
func (r *rehearsal) takeSnapshot() (fleetSnapshot, error) {
	p := fleetSnapshot{
		units: map[string][]model.UnitStatus{}, health: map[string]model.ClusterHealth{},
		silent: map[string]bool{}, platform: map[string]bool{},
	}
	_, err := r.store.View(context.Background(), storage.ReadOptions{}, func(reader storage.Reader) error {
		return errors.Join(
			each(reader, storage.DeploymentPrefix, model.ParseDeployment, func(d model.Deployment) { p.deployments = append(p.deployments, &d) }),
			each(reader, storage.UnitPrefix, model.ParseUnit, func(u model.UnitStatus) {
				p.units[u.DeploymentKey] = append(p.units[u.DeploymentKey], u)
				if r.fleet.lost(u.Cluster) {
					p.silent[u.Cluster] = true
				}
			}),
			each(reader, storage.ClusterHealthPrefix, model.ParseClusterHealth, func(h model.ClusterHealth) { p.health[h.ClusterName] = h }),
			each(reader, storage.ClusterPrefix, model.ParseCluster, func(c model.Cluster) {
				p.platform[c.Name] = c.Protocol == model.ProtocolGRPC
				if r.fleet.lost(c.Name) {
					p.silent[c.Name] = true
				}
			}),
		)
	})
	return p, err
}

// byKey returns the deployments by key.
func (p fleetSnapshot) byKey() map[string]*model.Deployment {
	all := make(map[string]*model.Deployment, len(p.deployments))
	for _, d := range p.deployments {
		all[d.Key] = d
	}
	return all
}
