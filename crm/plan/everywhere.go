package plan

import (
	"crypto/sha256"
	"slices"
	"sort"

	"github.com/oprc/oprc-pm/model"
)

// Everywhere reports whether the plan is for a deployment with placement.everywhere, which runs a unit at each matching
// site. Its units are then sorted by cluster, and Placed is empty.
func (p *Plan) Everywhere() bool { return p.SiteSelection != "" }

// UnitIn returns the planned unit of a cluster, or nil.
func (p *Plan) UnitIn(cluster string) *model.DeploymentUnit {
	at := 0
	if p.Everywhere() {
		at = sort.Search(len(p.Units), func(i int) bool { return p.Units[i].TargetCluster >= cluster })
	} else {
		at = slices.IndexFunc(p.Units, func(u model.DeploymentUnit) bool { return u.TargetCluster == cluster })
	}
	if at < 0 || at == len(p.Units) || p.Units[at].TargetCluster != cluster {
		return nil
	}
	return &p.Units[at]
}

// leavesAlone reports whether a site is out of the plan because the site has changed, for example its labels, and not
// because the deployment's selector has.
func (p *Plan) leavesAlone(cluster string) bool {
	return p.Everywhere() && !p.SelectionChanged && p.UnitIn(cluster) == nil
}

// ChangeWouldLoseObjects reports whether a change of the deployment must wait because it would lose objects. A site
// that drops out because of its own labels or state does not count.
func (p *Plan) ChangeWouldLoseObjects() bool {
	return slices.ContainsFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return !p.leavesAlone(s.Cluster) })
}

// WaitsForDeselectedCluster reports whether a change of the deployment waits because it would lose the objects in a
// cluster that it no longer selects. A cluster that the deployment had to leave, after a drain or a failover, does not
// count.
func (p *Plan) WaitsForDeselectedCluster() bool {
	return slices.ContainsFunc(p.UnitsAtStake, func(s UnitAtStake) bool {
		avoided := slices.ContainsFunc(p.Avoided, func(a model.AvoidedCluster) bool { return a.Cluster == s.Cluster })
		return p.UnitIn(s.Cluster) == nil && !p.leavesAlone(s.Cluster) && !avoided
	})
}

// BlocksAllNewUnits reports whether no cluster may get a new unit until a user allows the loss of objects. That is the
// case if the new unit would start on an empty volume. It is also the case if a changed selector drops sites with
// objects, because the selector may be mistyped.
func (p *Plan) BlocksAllNewUnits() bool {
	if p.Everywhere() {
		return p.DropsSites
	}
	_, held := p.VolumeAtStake()
	return held
}

// makeEverywhere plans a unit for each cluster that matches. Each unit is planned as if it were the only one.
func makeEverywhere(in Input, class model.Class) (Plan, error) {
	d, isFirst := &in.Deployment, decidesVolume(&in.Deployment)
	if isFirst {
		d.Defaults.Volume = asksForVolume(d, class) // until the sites are known
	}
	onVolume := class.PersistentOr(d.Defaults.Volume)
	if err := refuseEverywhere(&in, class, onVolume); err != nil {
		return Plan{}, err
	}
	functions, err := resolveFunctions(d, &in.Package, class)
	if err != nil {
		return Plan{}, err
	}
	functions, d.PlacedOn = in.rewordFunctions(functions), nil
	w := newWork(&in, class, onVolume)
	defer w.release()
	w.secrets = len(secretsOf(d, functions)) > 0
	present := map[string]bool{}
	for i := range in.RecordedUnits {
		present[in.RecordedUnits[i].Cluster] = true
	}
	p := Plan{SiteSelection: selectionOf(d)}
	p.SelectionChanged = p.SiteSelection != d.SiteSelection
	sites := w.matchingSites(present, &p)
	if isFirst {
		gets, isKnown := w.sitesGetVolumes(sites, class)
		if !isKnown && !in.PreviewOnly {
			return Plan{}, awaitVolumeFacts(w.clusters[sites[0]].Name)
		}
		w.onVolume, d.Defaults.Volume, p.VolumeUndecided = gets, gets, !isKnown
	}
	w.buildSites(sites, class, functions, &p)
	slices.Sort(p.Requirements.Notes)
	p.Requirements.Clusters, p.Requirements.Notes = len(p.Units), slices.Compact(p.Requirements.Notes)
	if len(p.Units) == 0 {
		// An empty plan can be valid, because the last site may stop matching. But it is an error if no site has a unit
		// yet. It is also an error if a changed selector would stop a class without objects: the check against losing
		// objects does not protect such a class from a typo in the selector.
		if p.Shortfall = "no cluster matches the placement"; len(present) == 0 || p.SelectionChanged && !HasObjects(d, class) {
			return Plan{Verdicts: p.Verdicts}, Errorf(ReasonNoFit, "%s", p.Shortfall)
		}
	}
	if err := checkSecrets(p.Units, d.Project); err != nil {
		return Plan{}, err
	}
	if !w.onVolume && d.ODGM != nil && d.ODGM.Volume != nil {
		p.NoVolume = notPersistent
	}
	p.describe(&in, class, functions)
	return p, nil
}

// buildSites gives p a unit for each of the sites.
func (w *work) buildSites(sites []int, class model.Class, functions []model.FunctionDeploymentSpec, p *Plan) {
	for _, site := range sites {
		w.places = append(w.places[:0], selection{cluster: site, was: -1, from: -1})
		w.assignNodeIDs()
		units, _, least, notes := w.buildUnits(class, functions)
		p.Units, p.AccessUndetected = append(p.Units, units...), append(p.AccessUndetected, w.undetected()...)
		p.Requirements.MinScale, p.Requirements.Notes = least, append(p.Requirements.Notes, notes...)
	}
}

// refuseEverywhere returns why a deployment can't be planned for all sites, or nil.
func refuseEverywhere(in *Input, class model.Class, onVolume bool) error {
	switch d := &in.Deployment; {
	case in.narrowed:
		return errNeedsAll
	case len(d.PlacedOn) > 0 && d.SiteSelection == "" && d.VolumeClaim == "" && HasObjects(d, class):
		return Errorf(ReasonObjectsInMemory, "placement.everywhere can't be turned on while the objects are in memory: export them, delete the deployment, apply it again, and import them")
	case onVolume && volumeObstacle(d, class) != "":
		return Errorf(model.ReasonNoVolume, "a persistent class needs a volume at each site, but %s", volumeObstacle(d, class))
	}
	return nil
}

// selectionOf returns a digest of the deployment's settings that decide which sites match: the label selector, the
// label requirements, target_envs and available_envs.
func selectionOf(d *model.Deployment) string {
	return shortHash(sha256.Sum256(encode(struct {
		Labels    model.Placement
		Targets   []string `json:",omitempty"`
		Available []string `json:",omitempty"`
	}{model.Placement{Selector: d.Placement.Selector, Requirements: d.Placement.Requirements}, d.TargetEnvs, d.AvailableEnvs}, d.Key)))
}

// matchingSites returns the clusters that get a unit, and adds to p.Verdicts why each cluster does or does not. present
// holds the clusters that already have a unit. They keep it despite a cordon, a lack of capacity or an affinity term,
// which only keep new units out.
func (w *work) matchingSites(present map[string]bool, p *Plan) (sites []int) {
	w.readTargets() // a target that is unknown may join later
	available := w.available()
	for i := range w.clusters {
		reason := w.rejectNew(i, true)
		if present[w.clusters[i].Name] {
			reason = w.rejectPlaced(i, &model.PlacedCluster{}, "")
		}
		v := model.ClusterVerdict{Cluster: w.clusters[i].Name}
		_, offered := slices.BinarySearch(available, i)
		if offered && w.candidate(i) && reason != fits && w.rejectPlaced(i, &model.PlacedCluster{}, "") == fits {
			p.ExcludedSites = append(p.ExcludedSites, v.Cluster)
		}
		switch {
		case offered && w.candidate(i) && reason == fits:
			sites, v.Selected, v.Reasons = append(sites, i), true, w.words.only("matches the placement")
		case !w.in.Explain:
		case !offered:
			v.Reasons = w.words.only("not among available_envs")
		case !w.candidate(i):
			v.Reasons = w.words.only("not a target")
		default:
			v.Reasons = []string{w.because(i, reason)}
		}
		if w.in.Explain {
			p.Verdicts = append(p.Verdicts, v)
		}
	}
	return sites
}

// sitesDigest returns a digest of what the plan runs at each site. It does not depend on which sites exist.
func (p *Plan) sitesDigest() string {
	return shortHash(sha256.Sum256(encode([]any{p.Template, p.SiteSelection, p.Volume()}, p.Deployment)))
}

// siteLossOptions does the work of ObjectLossOptions for a plan that runs everywhere: it lists what the user can do
// about a change that waits because it would lose objects.
func (p *Plan) siteLossOptions(lose string) (ways []string) {
	switch {
	case !p.ChangeWouldLoseObjects():
		ways = append(ways, "keep the objects: give the site its labels back, or end its drain")
	case lose == "":
		ways = append(ways, "drop the change: apply the previous file again")
	}
	if lose == "" {
		lose = "oprc-pm rollout resume " + p.Deployment + " --lose-objects"
	}
	return append(ways, "save the objects of each site first: oprc-pm objects export "+p.Deployment+" --all-clusters -f "+p.Deployment+"-objects", "lose the objects: "+lose)
}
