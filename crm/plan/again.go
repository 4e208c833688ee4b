package plan

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// MakeAgain plans a stored revision for the places of the deployment's plan, or for the recorded places if
// update is nil. It selects nothing, so a cluster can have the unit of either plan. The revision must have its
// class. The deployment of in gives only the project, the generation and the recorded state. some is as in
// MakeNarrow.
func MakeAgain(in Input, r model.Revision, update *Plan, some func(names []string) []Cluster) (Plan, error) {
	p, names := placesOf(&in, update)
	if r.Deployment.Everywhere() != p.Everywhere() {
		return Plan{}, Errorf(ReasonNoFit, "placement.everywhere has changed")
	}
	now, d, class := in.Deployment, &in.Deployment, *r.Class
	*d = r.Deployment
	d.Meta, d.DeploymentObserved, d.Rollout = now.Meta, now.DeploymentObserved, now.Rollout
	d.NFRRequirements, d.PlacedOn, in.Clusters = d.NFRRequirements.Fractions(), p.Placed, some(names)
	onVolume := class.PersistentOr(d.Defaults.Volume) && (p.Everywhere() || d.VolumeClaim != "")
	if onVolume && len(p.Placed) > 1 {
		return Plan{}, Errorf(model.ReasonNoVolume, "its objects are on a volume, and a volume needs a deployment in one cluster")
	}
	w := newWork(&in, class, onVolume)
	defer w.release()
	w.secrets = len(secretsOf(d, d.Functions)) > 0
	w.readTargets() // env_overrides may name a targeted environment
	if p.Everywhere() {
		w.buildSites(w.all(), class, d.Functions, &p)
	} else {
		w.buildRecorded(class, &p)
	}
	sameCluster := func(a, b model.DeploymentUnit) bool { return a.TargetCluster == b.TargetCluster }
	if update != nil && !slices.EqualFunc(p.Units, update.Units, sameCluster) {
		return Plan{}, Errorf(ReasonNoFit, "a cluster has just been added or removed")
	}
	if err := checkSecrets(p.Units, d.Project); err != nil {
		return Plan{}, err
	}
	p.describe(&in, class, d.Functions)
	return p, nil
}

// placesOf returns a plan that has only the places of update, or the recorded ones, and the sorted names of
// their clusters.
func placesOf(in *Input, update *Plan) (p Plan, names []string) {
	if update != nil {
		in.ShardType = update.ShardType
		for i := range update.Units {
			names = append(names, update.Units[i].TargetCluster)
		}
		slices.Sort(names)
		return Plan{Placed: update.Placed, UnknownEnvs: update.UnknownEnvs, Selection: update.Selection, Reselects: update.Reselects}, names
	}
	if p.Selection = in.Deployment.SiteSelection; !p.Everywhere() {
		p.Placed = in.Deployment.PlacedOn
	}
	for _, place := range p.Placed {
		names = append(names, place.Cluster)
	}
	for _, record := range in.Have {
		if p.Everywhere() && (record.Phase != model.UnitDeleting || record.Successor != "") {
			names = append(names, record.Cluster)
		}
	}
	slices.Sort(names)
	return p, slices.Compact(names)
}

// buildRecorded gives p the units of the deployment's recorded places.
func (w *work) buildRecorded(class model.Class, p *Plan) {
	if len(w.d.PlacedOn) == 0 {
		return
	}
	for at, place := range w.d.PlacedOn {
		w.places = append(w.places, selection{cluster: w.find(place.Cluster), was: at, from: -1, standsFor: place.For})
	}
	w.assignNodeIDs()
	p.Units, p.Vacant, _, _ = w.buildUnits(class, w.d.Functions)
	p.Undetected = w.undetected()
}
