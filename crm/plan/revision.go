package plan

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// MakeForRevision builds the units of the stored revision r for clusters that are already selected. update is the plan
// for the deployment's newest settings, and supplies those clusters; if it is nil, the recorded clusters are used.
// MakeForRevision selects no clusters itself, so during a rollout each cluster can run the unit of either plan. r.Class
// must be set. Of in.Deployment, only the project, the generation and the recorded state are used. The function some
// returns those of the named clusters that exist, sorted by name.
func MakeForRevision(in Input, r model.Revision, update *Plan, some func(names []string) []Cluster) (Plan, error) {
	p, names := placesOf(&in, update)
	if r.Deployment.Everywhere() != p.Everywhere() {
		return Plan{}, Errorf(ReasonNoFit, "placement.everywhere has changed")
	}
	now, d, class := in.Deployment, &in.Deployment, *r.Class
	*d = r.Deployment
	d.Meta, d.DeploymentObserved, d.Rollout = now.Meta, now.DeploymentObserved, now.Rollout
	d.Protected = now.Protected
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

// placesOf returns a plan that holds only the selection of clusters, from update or else from the records. It also
// returns the sorted names of those clusters.
func placesOf(in *Input, update *Plan) (p Plan, names []string) {
	if update != nil {
		in.ShardType = update.ShardType
		for i := range update.Units {
			names = append(names, update.Units[i].TargetCluster)
		}
		slices.Sort(names)
		return Plan{Placed: update.Placed, UnknownEnvs: update.UnknownEnvs, SiteSelection: update.SiteSelection, SelectionChanged: update.SelectionChanged}, names
	}
	if p.SiteSelection = in.Deployment.SiteSelection; !p.Everywhere() {
		p.Placed = in.Deployment.PlacedOn
	}
	for _, place := range p.Placed {
		names = append(names, place.Cluster)
	}
	for _, record := range in.RecordedUnits {
		if p.Everywhere() && (record.Phase != model.UnitDeleting || record.Successor != "") {
			names = append(names, record.Cluster)
		}
	}
	slices.Sort(names)
	return p, slices.Compact(names)
}

// buildRecorded gives p a unit for each cluster in the deployment's PlacedOn.
func (w *work) buildRecorded(class model.Class, p *Plan) {
	if len(w.d.PlacedOn) == 0 {
		return
	}
	for at, place := range w.d.PlacedOn {
		w.places = append(w.places, selection{cluster: w.find(place.Cluster), was: at, from: -1, standsFor: place.For})
	}
	w.assignNodeIDs()
	p.Units, p.VacantUnits, _, _ = w.buildUnits(class, w.d.Functions)
	p.AccessUndetected = w.undetected()
}
