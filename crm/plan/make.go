package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// Make computes where a deployment belongs and which units should exist. It is pure: the same input gives the same
// plan, ids included. Any error is an *Error; the plan then has no units, but still has its UnknownEnvs, Requirements
// and Verdicts. The plan shares memory with the input, though not with the slice in.Clusters; treat it as read-only.
// Safe for concurrent use.
func Make(in Input) (Plan, error) {
	d := &in.Deployment
	d.NFRRequirements = d.NFRRequirements.Fractions()
	if in.Package.IsDisabled() {
		return Plan{}, Errorf(ReasonPackageDisabled, "package %s is disabled: nothing new of it runs, and what runs stays", in.Package.Name)
	}
	if in.DefaultCluster != "" && HasNoPlacement(in.Deployment) {
		d.TargetEnvs = []string{in.DefaultCluster}
	}
	class, exists := d.ClassIn(&in.Package)
	if !exists {
		return Plan{}, Errorf(ReasonClassNotFound, "package %s has no class %s", in.Package.Name, d.ClassKey)
	}
	if d.PinnedClass() != nil {
		in.LastRevision = nil // a rollback restores the wording too, or the clusters that still run it would change
	}
	if err := in.refuseLostFunctions(class); err != nil {
		return Plan{}, err
	}
	in.reword(&class)
	switch {
	case d.Everywhere():
		return makeEverywhere(in, class)
	case decidesVolume(d):
		return makeFirst(in, class)
	case class.PersistentOr(d.Defaults.Volume):
		return makePersistent(in, class)
	}
	return makeInMemory(in, class)
}

// makeInMemory plans a class that keeps its objects in memory, not on a volume.
func makeInMemory(in Input, class model.Class) (Plan, error) {
	plan, err := makePlan(in, class, false)
	if d := &in.Deployment; d.ODGM != nil && d.ODGM.Volume != nil {
		plan.NoVolume = notPersistent
		if class.LeavesOutPersistent() && !NeverPlaced(d) {
			plan.NoVolume = onlyNew
		}
	}
	return plan, err
}

const (
	notPersistent = "odgm.volume needs a class with state_spec.persistent: true"
	onlyNew       = "only a new deployment gets a volume"
)

// makePlan plans a class that keeps its objects on a volume if onVolume is true, and otherwise in memory.
func makePlan(in Input, class model.Class, onVolume bool) (Plan, error) {
	d := &in.Deployment
	w := newWork(&in, class, onVolume)
	defer w.release()
	functions, unresolved := resolveFunctions(d, &in.Package, class)
	w.functions, w.secrets = functions, len(secretsOf(d, functions)) > 0
	plan := Plan{UnknownEnvs: w.readTargets()}
	if in.narrowed && (len(plan.UnknownEnvs) > 0 || len(w.named)+len(w.groups) == 0) {
		return Plan{}, errNeedsAll
	}
	if err := w.checkTargets(plan.UnknownEnvs); err != nil {
		w.explain(&plan)
		return plan, err
	}
	w.choose()
	if in.narrowed && w.searched {
		return Plan{}, errNeedsAll
	}
	slices.Sort(w.stranded)
	shortfall, needsAccess := w.shortfall()
	plan.Stranded = w.stranded
	plan.StrandedReason = w.whyStays()
	plan.Shortfall, plan.BrokenRule = shortfall, w.brokenRule()
	plan.Requirements = w.requirements()
	w.explain(&plan)
	if plan.UnknownWithStandIn = w.stoodIn(plan.UnknownEnvs); w.presentPlaces() == 0 {
		if plan.Shortfall == "" {
			return plan, unknownError(plan.UnknownEnvs)
		}
		return plan, &Error{Reason: ReasonNoFit, Message: "no cluster fits: " + plan.Shortfall, NeedsAccess: w.secrets && needsAccess}
	}
	if unresolved != nil {
		return plan, unresolved
	}
	functions = in.rewordFunctions(functions)
	w.assignNodeIDs()
	if in.ShardType != "" && NeverPlaced(d) && isStrong(class) && len(w.places) == 1 {
		in.ShardType = "raft" // as the legacy package manager does
	}
	units, vacant, least, notes := w.buildUnits(class, functions)
	if err := checkSecrets(units, d.Project); err != nil {
		return plan, err
	}
	plan.Units, plan.VacantUnits, plan.Placed = units, vacant, w.record()
	plan.AccessUndetected = w.undetected()
	plan.describe(&in, class, functions)
	if onVolume && asksForCopies(d) {
		addNote(&plan.Requirements, "odgm: on a volume, shard_type is none and replica_count is 1")
	}
	if plan.Stateful && !onVolume && w.onPlatform() && !ReplicatesObjects(&slices.Concat(units, vacant)[0]) {
		addNote(&plan.Requirements, "odgm: shards of type %s don't copy their objects to each other, so a move to another cluster would lose them",
			shardTypeText(units))
	}
	plan.Requirements.MinScale = least
	plan.Requirements.Notes = append(plan.Requirements.Notes, notes...)
	return plan, nil
}

// describe fills in the descriptive fields of a plan whose units are built: its functions, class, template digest and
// defaults, and the permission to lose objects.
func (p *Plan) describe(in *Input, class model.Class, functions []model.FunctionDeploymentSpec) {
	d := &in.Deployment
	p.Functions, p.Template = functions, hashTemplate(d, class, functions)
	p.Grid, p.Overrides = d.ODGM, d.EnvOverrides
	p.ClassSpec, p.Bindings = class.Planned(), namesOf(class.FunctionBindings)
	p.ShardType, p.Defaults, p.Avoided = in.ShardType, d.Defaults, d.AvoidedClusters
	p.Deployment, p.Class, p.Stateful = d.Key, d.PackageName+"."+d.ClassKey, HasObjects(d, class)
	if d.Rollout != nil && d.Rollout.LoseObjects != "" {
		p.LossAllowedUpTo, p.SiteLossAllowedUpTo = allowedBy(d.Rollout.LoseObjects, p.digest()), allowedBy(d.Rollout.LoseObjects, p.sitesDigest())
	}
}

// HasNoPlacement reports whether a deployment does not specify where to run.
func HasNoPlacement(d model.Deployment) bool {
	return len(d.TargetEnvs) == 0 && len(d.AvailableEnvs) == 0 && d.Placement == nil
}

// onPlatform reports whether a selected cluster runs the platform's CRM, whose data grids hold objects.
func (w *work) onPlatform() bool {
	return slices.ContainsFunc(w.places, func(p selection) bool { return w.clusters[p.cluster].Capabilities.Platform })
}

// shardTypeText returns the shard type of a plan's units, for messages.
func shardTypeText(units []model.DeploymentUnit) string {
	if len(units) == 0 || units[0].ODGM.ShardType == nil {
		return "none"
	}
	return *units[0].ODGM.ShardType
}

// checkTargets returns an error if there are no clusters to choose from.
func (w *work) checkTargets(unknown []string) error {
	switch {
	case len(w.named)+len(w.groups) > 0:
		return nil
	case len(unknown) > 0:
		return unknownError(unknown)
	case len(w.all()) == 0:
		return Errorf(ReasonNoEnvironment, "there are no clusters")
	}
	return Errorf(ReasonNoEnvironment, "none of available_envs exists: %s", model.NameList(w.d.AvailableEnvs))
}

func unknownError(names []string) *Error {
	return Errorf(ReasonUnknownEnvironment, "no cluster and no environment has the name %s", model.NameList(names))
}

// presentPlaces returns how many of the selected clusters exist.
func (w *work) presentPlaces() int {
	count := 0
	for n := range w.places {
		if !w.isVacant(&w.places[n]) {
			count++
		}
	}
	return count
}

// stoodIn is given the targets that are no longer a cluster or an environment. It returns those for which other
// clusters (stand-ins) provide all the units that the target needs.
func (w *work) stoodIn(unknown []string) []string {
	var names []string
	for _, name := range unknown {
		wanted, present := 1, 0
		for g := range w.groups {
			if w.groups[g].environment == name {
				wanted = w.groups[g].number
			}
		}
		for n := range w.places {
			if p := &w.places[n]; p.standsFor == name && !w.isVacant(p) {
				present++
			}
		}
		if present >= max(1, wanted) {
			names = append(names, name)
		}
	}
	return names
}

// requirements summarizes the requested number of clusters and availability, and what the selected clusters provide.
func (w *work) requirements() model.PlanRequirements {
	up := newReliability(w.want.quorum)
	for _, p := range w.places {
		up.add(w.states[p.cluster].availability)
	}
	r := model.PlanRequirements{
		Clusters: w.presentPlaces() + w.missing(), Availability: w.want.availability,
		AchievedAvailability: up.value(), Quorum: w.want.quorum, Notes: w.want.notes,
	}
	if w.want.quorum && len(w.groups) == 0 && len(w.named) < 3 {
		addNote(&r, "strong consistency needs 3 clusters to survive the loss of one; %d named", len(w.named))
	}
	if up.count > 0 && !up.reaches(w.want.availability) {
		addNote(&r, "the selection reaches availability %s, less than %s", figure(up.value()), figure(w.want.availability))
	}
	return r
}

// addNote adds an explanation to the requirements.
func addNote(r *model.PlanRequirements, format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// figure formats a probability with up to nine decimals, so that a value like 0.99999 is not rounded to 1.
func figure(p float64) string { return string(appendFigure(nil, p)) }

func appendFigure(dst []byte, p float64) []byte {
	dst = strconv.AppendFloat(dst, p, 'f', 9, 64)
	return bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
}
