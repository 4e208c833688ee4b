package fsm

import (
	"bytes"
	"fmt"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) putCluster(p storage.Proposal, c storage.PutCluster) (storage.Result, error) {
	key := storage.ClusterKey(c.Name)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	what := subject{"cluster", c.Name}
	if rejected := a.checkPut(old, c.Document, c.Mode, c.IfMatch, what); rejected != nil {
		return *rejected, nil
	}
	stated := storage.ClusterGuards(c.Document)
	guards, err := a.clusterGuards(c, old, stated)
	if err != nil {
		return storage.Result{}, err
	}
	c.Document = guards.Into(c.Document)
	if string(old.user) == string(c.Document) {
		return a.unchanged(old), nil
	}
	if old.exists() && c.ManagedBy != model.ManagedByConfig {
		manager, err := decodeMember[model.ClusterManager](old.raw, "managed_by")
		if err != nil {
			return storage.Result{}, fmt.Errorf("read cluster %s: %w", c.Name, err)
		}
		if manager == model.ManagedByConfig {
			return a.reject(model.CodeConflict, "%s is managed by the nodes' configuration: change it there", what)
		}
	}
	if rejected, err := a.checkClusterProtection(c.Name, old, guards.Protected); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if stated.AreStated() {
		if _, err := a.raiseFormatTo(storage.VersionsFormat); err != nil {
			return storage.Result{}, err
		}
	}
	stamp := a.nextStamp(old, p.At)
	result := a.putResult(old, stamp)
	if err := a.put(storage.KindCluster, c.Name, key, storage.BuildDocument(stamp, storage.SenderMembers(a.from.By), c.Document)); err != nil {
		return storage.Result{}, err
	}
	return result, a.tellService(p, c.Name, serviceOf(old.user), serviceOf(c.Document))
}

func (a *applier) deleteCluster(p storage.Proposal, c storage.DeleteCluster) (storage.Result, error) {
	key := storage.ClusterKey(c.Name)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	units, err := a.unitsOn(c.Name)
	if err != nil {
		return storage.Result{}, err
	}
	what := subject{"cluster", c.Name}
	if rejected := a.checkDelete(old, c.IfMatch, what); rejected != nil {
		return *rejected, nil
	}
	if rejected, err := a.checkClusterProtection(c.Name, old, false); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if len(units) > 0 && !c.Force {
		return a.reject(model.CodeConflict, "%s has %s: drain it first, or force the deletion", what, countUnits(units))
	}
	if err := a.dropUnits(p, c.Name, units); err != nil {
		return storage.Result{}, err
	}
	if err := a.revokeSite(c.Name); err != nil {
		return storage.Result{}, err
	}
	if err := a.removePresent(storage.KindClusterHealth, c.Name, storage.ClusterHealthKey(c.Name)); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.removePresent(storage.KindCluster, c.Name, key)
}

// removePresent is remove for a document that may not exist.
func (a *applier) removePresent(kind storage.Kind, name string, key []byte) error {
	present, err := a.tx.Get(key)
	if err != nil || present == nil {
		return err
	}
	return a.remove(kind, name, key)
}

// placedUnit identifies a unit in its cluster's index.
type placedUnit struct{ deployment, unit string }

func (a *applier) unitsOn(cluster string) ([]placedUnit, error) {
	var units []placedUnit
	err := storage.UnitsOnCluster(a.tx, cluster, func(deployment, unit string) (bool, error) {
		units = append(units, placedUnit{deployment, unit})
		return true, nil
	})
	return units, err
}

// countUnits describes the number of units and of their deployments. units must be sorted by
// deployment.
func countUnits(units []placedUnit) string {
	deployments := 0
	for i, unit := range units {
		if i == 0 || units[i-1].deployment != unit.deployment {
			deployments++
		}
	}
	return model.Counted(len(units), "unit") + " of " + model.Counted(deployments, "deployment")
}

// maxDroppedEvents limits how many deployments get their own event when their cluster is removed,
// so that the ring keeps space for other events.
const maxDroppedEvents = 100

// dropUnits removes the unit records of a cluster that is removed by force, and records events
// about that.
func (a *applier) dropUnits(p storage.Proposal, cluster string, units []placedUnit) error {
	if len(units) == 0 {
		return nil
	}
	events := []model.Event{{
		At: p.At, Type: model.EventWarning, Kind: model.EventAboutCluster, Name: cluster, Reason: "UnitsDropped", Cluster: cluster,
		Message: "the cluster was removed by force, with the records of " + countUnits(units),
	}}
	for i, unit := range units {
		if _, err := a.load(storage.DeploymentKey(unit.deployment)); err != nil { // to learn its project
			return err
		}
		if err := a.removeUnit(unit.deployment, storage.UnitRef{Cluster: cluster, Unit: unit.unit}); err != nil {
			return err
		}
		if (i == 0 || units[i-1].deployment != unit.deployment) && len(events) <= maxDroppedEvents {
			events = append(events, model.Event{
				At: p.At, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: unit.deployment, Reason: "UnitsDropped",
				Cluster: cluster, Unit: unit.unit, Message: "the cluster was removed by force, whatever it still runs",
			})
		}
	}
	encoded, err := storage.EncodeEvents(events)
	if err != nil {
		return err
	}
	return a.keepEvents(encoded)
}

func (a *applier) recordClusterHealth(c storage.EncodedClusterHealth) (storage.Result, error) {
	changed := len(c.Events) > 0
	for _, cluster := range c.Clusters {
		exists, err := a.tx.Get(storage.ClusterKey(cluster.Name))
		if err != nil {
			return storage.Result{}, err
		}
		key := storage.ClusterHealthKey(cluster.Name)
		present, err := a.tx.Get(key)
		if err != nil {
			return storage.Result{}, err
		}
		if exists == nil || bytes.Equal(present, cluster.Document) {
			continue
		}
		changed = true
		if err := a.put(storage.KindClusterHealth, cluster.Name, key, bytes.Clone(cluster.Document)); err != nil {
			return storage.Result{}, err
		}
	}
	result := storage.Result{Index: a.index, Outcome: storage.Unchanged}
	if changed {
		result.Outcome = storage.Updated
	}
	return result, a.keepEvents(c.Events)
}
