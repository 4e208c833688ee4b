package documents

import (
	"cmp"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// applyAnswer reports the outcome for every object in an apply request. The request is either the text of a manifest,
// or a batch of parsed documents from the command line or GitOps.
type applyAnswer struct {
	// Stored is true if the changes were made, and false for a dry run.
	Stored  bool            `json:"stored"`
	Objects []appliedObject `json:"things"`
	// Problems are warnings, for example about fields that have no effect, or about a stored pause or cordon that the
	// write keeps.
	Problems []model.Problem `json:"problems"`
	// Kept and Usage are set only for a batch. Kept has a sentence for each stored pause, cordon or drain that the
	// write leaves in place. Usage is how much of its limits each project uses after the write.
	Kept  []string                      `json:"kept,omitempty"`
	Usage map[string]model.ProjectUsage `json:"usage,omitempty"`
}

// appliedObject is the outcome for one object in a manifest.
type appliedObject struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Outcome is "created", "updated" or "unchanged". For a deletion it is "deleted", "absent" if the object did not
	// exist, or "foreign" if it was kept because it belongs to another package.
	Outcome string `json:"outcome"`
	// Line is the object's line in the manifest.
	Line int `json:"line,omitzero"`
	// Diff compares the stored object with the manifest. It is empty if they are equal.
	Diff string `json:"diff"`
	// Effects describes the consequences of storing a cluster. It is set for every object of kind cluster.
	Effects *model.ClusterEffects `json:"effects,omitzero"`
	// Plan describes what happens to the units of a deployment. Its type depends on the request; see applyRequest.show.
	Plan any `json:"plan,omitzero"`
	// RolloutCount is how many of a package's deployments get new units. OtherPlans has the plans of the package's
	// deployments that are not in the manifest. Omitted counts the deployments that were not planned because there are
	// too many.
	RolloutCount int   `json:"rolls,omitzero"`
	OtherPlans   []any `json:"others,omitzero"`
	Omitted      int   `json:"omitted,omitzero"`
	// Generation is the object's generation after the write. EndsRollback and Owner are set only for a batch.
	// EndsRollback is the revision to which a rollback had pinned the deployment, if the write removes that pin.
	// Owner is the package of a deployment that was not deleted because it belongs to another package.
	Generation   uint64 `json:"generation,omitzero"`
	EndsRollback uint64 `json:"ends_rollback,omitzero"`
	Owner        string `json:"owner,omitzero"`
	// Contents is set only for a deployment in a batch; see contentsOf.
	Contents []string `json:"contents,omitzero"`
}

// appliedPlan is the short form of a deployment's plan, without the reasons why each cluster was or was not chosen.
type appliedPlan struct {
	ID string `json:"id"`
	// Would is what the write does to the deployment; see plans.Answer.
	Would string `json:"would"`
	// Reason and Message explain why there is no plan. Shortfall explains why fewer clusters were chosen than needed.
	Reason     string   `json:"reason,omitzero"`
	Message    string   `json:"message,omitzero"`
	Shortfall  string   `json:"shortfall,omitzero"`
	WaitReason string   `json:"waits,omitzero"`
	Ways       []string `json:"ways,omitzero"`
	// IsPaused means that no cluster changes until a user resumes the rollout.
	IsPaused     bool               `json:"paused,omitzero"`
	Changes      []model.PlanChange `json:"changes"`
	Group        *model.GroupPlan   `json:"group,omitzero"`
	Waves        []model.Wave       `json:"waves,omitzero"`
	HeldClusters []string           `json:"held,omitzero"`
}

// dependentPlan is the plan of a deployment whose package is in the batch, although the deployment itself is not. The
// field Would is empty if the deployment was not planned.
type dependentPlan struct {
	plans.DeploymentPlan
	Generation uint64   `json:"generation"`
	Contents   []string `json:"contents,omitzero"`
}

// applyAnswerBuilder builds the response to an apply from its prediction.
type applyAnswerBuilder struct {
	applyAnswer
	rq web.Request
	a  *applyRequest
	f  *prediction
	// rolls counts, for each package, the deployments whose units change.
	rolls map[string]int
	// warnsOfPlans is false if the client shows the plans itself.
	warnsOfPlans bool
}

// buildApplyAnswer plans the predicted changes and builds the response.
func buildApplyAnswer(rq web.Request, a *applyRequest, f *prediction, dryRun bool) (applyAnswer, error) {
	o := applyAnswerBuilder{rq: rq, a: a, f: f, rolls: map[string]int{}, warnsOfPlans: a.Detail == manifest.DetailOutcomes}
	o.applyAnswer = applyAnswer{Stored: !dryRun, Objects: make([]appliedObject, len(f.objects)), Problems: slices.Clone(a.problems), Usage: f.usage}
	if err := rq.WaitForClusterView(f.index); err != nil {
		return o.applyAnswer, err
	}
	// Go through the objects backwards, so that a package's deployments are planned before the package counts their
	// rollouts.
	for i := len(f.objects) - 1; i >= 0; i-- {
		if err := o.describe(&f.objects[i], &o.Objects[i]); err != nil {
			return o.applyAnswer, err
		}
	}
	slices.Reverse(o.Problems[len(a.problems):])
	for _, k := range f.kept {
		if id := k.Kind + "/" + k.Name; a.isBatch {
			o.Kept = append(o.Kept, id+" "+k.String())
		} else {
			o.warn(id, k.String())
		}
	}
	for _, note := range f.notes {
		if a.isBatch {
			o.Kept = append(o.Kept, note.String())
		} else {
			o.warn(note.Path, note.Message)
		}
	}
	o.Problems = slices.Concat(o.Problems, f.mistakes, f.warnings, a.unknownTargets(rq.Node))
	for i := 0; i < len(f.groupWarnings) && o.warnsOfPlans; i++ {
		o.warn(f.groupWarnings[i].Path, f.groupWarnings[i].Message)
	}
	o.warnOfClusters(dryRun)
	o.warnOfDeployments()
	if o.Problems == nil {
		o.Problems = []model.Problem{}
	}
	return o.applyAnswer, nil
}

func (o *applyAnswerBuilder) warn(id, text string) {
	o.Problems = append(o.Problems, model.Problem{Path: id, Message: text, Line: o.a.line(id, "")})
}

func (o *applyAnswerBuilder) describe(one *predictedObject, thing *appliedObject) error {
	*thing = appliedObject{Kind: one.kind, Name: one.name, Outcome: cmp.Or(one.deletion, web.OutcomeText(one.outcome)), Line: o.a.line(one.id(), ""), Diff: one.diff}
	thing.Generation = one.stamp.Generation
	if o.a.isBatch {
		thing.EndsRollback, thing.Owner = one.endsRollback, one.owner
	}
	switch {
	case one.deletion != "":
	case one.kind == manifest.KindCluster:
		thing.Effects = new(o.f.effects[one.name])
	case one.kind == manifest.KindPackage:
		return o.describePackage(one, thing)
	case one.kind == manifest.KindDeployment:
		planned, isPlanned, err := o.plan(one.name, o.a.Detail == manifest.DetailPlans)
		if isPlanned {
			thing.Plan, thing.Contents = o.a.show(planned), o.contentsOf(planned)
		}
		return err
	}
	return nil
}

func (o *applyAnswerBuilder) describePackage(one *predictedObject, thing *appliedObject) error {
	for _, other := range o.f.dependents[one.name] {
		planned, isPlanned, err := o.plan(other.key, false)
		if err != nil {
			return err
		}
		if text := manifest.RollbackNotice(o.f.subjects[other.key].Deployment); text != "" && one.outcome == storage.Updated {
			o.Problems = append(o.Problems, model.Problem{Path: "deployment/" + other.key, Message: text, Line: thing.Line})
		}
		planned.ID = other.key
		switch {
		case o.a.isBatch:
			thing.OtherPlans = append(thing.OtherPlans, dependentPlan{planned.Short(), other.generation, o.contentsOf(planned)})
		case isPlanned && (planned.Reason != "" || slices.ContainsFunc(planned.Changes, plans.ChangesUnit)):
			thing.OtherPlans = append(thing.OtherPlans, o.a.show(planned))
		}
	}
	thing.Omitted = o.f.omitted[one.name]
	if one.outcome == storage.Updated {
		thing.RolloutCount = o.rolls[one.name]
	}
	return nil
}

// plan plans a deployment, if the prediction has selected it for planning.
func (o *applyAnswerBuilder) plan(key string, explain bool) (_ plans.Answer, isPlanned bool, _ error) {
	subject, isSubject := o.f.subjects[key]
	if !isSubject || o.a.onlyValidates {
		return plans.Answer{}, false, nil
	}
	planned, err := plans.Make(o.rq, subject, explain)
	planned.IsPaused = subject.Deployment.IsPaused()
	if slices.ContainsFunc(planned.Changes, plans.ChangesUnit) {
		o.rolls[subject.Deployment.PackageName]++
	}
	// For a deployment outside the batch, the command line shows the plan but no warnings. Those are shown when the
	// deployment's own file is applied.
	if o.a.isBatch && !o.a.describes(manifest.KindDeployment, key) {
		return planned, true, err
	}
	if planned.Warning != "" && o.warnsOfPlans {
		o.warn("deployment/"+key, planned.Warning)
	}
	// A dry run does not warn about missing modules, because the command line uploads modules only after the dry run.
	if o.Stored {
		if missing := plans.MissingModule(o.rq, subject.Functions()); missing != nil {
			o.warn("deployment/"+key, web.AsModelError(missing).Message)
		}
	}
	return planned, true, err
}

// contentsOf returns the content ids of the planned units, for a batch that was stored. A changed package leaves the
// generation of its deployments as it is, so these ids tell a client that waits whether a status is about the change.
// It returns nil if the plan can't be carried out as it is.
func (o *applyAnswerBuilder) contentsOf(p plans.Answer) (contents []string) {
	if !o.a.isBatch || !o.Stored || p.Reason != "" || p.Waits != "" {
		return nil
	}
	for i := range p.Units {
		contents = append(contents, p.Units[i].Content())
	}
	return contents
}

// show returns the form of a plan that the client asked for. The planner does not know the clusters that this request
// adds, so it may report that too few clusters exist. If the added clusters may fill that gap, the response to a
// manifest's text leaves the report out.
func (a *applyRequest) show(p plans.Answer) any {
	if a.Detail == manifest.DetailPlans {
		return p
	}
	if a.isBatch {
		return p.Short()
	}
	short := appliedPlan{ID: p.ID, Would: p.Would, WaitReason: p.Waits, Ways: p.Ways, IsPaused: p.IsPaused, Changes: p.Changes, Group: p.Group, Waves: p.Waves, HeldClusters: p.Held}
	if !a.targets.MayFillShortfall(p.UnknownEnvs) {
		short.Reason, short.Message, short.Shortfall = p.Reason, p.Message, p.Shortfall
	}
	return short
}

func (o *applyAnswerBuilder) warnOfClusters(dryRun bool) {
	for i := range o.a.Clusters {
		c := &o.a.Clusters[i]
		texts := c.Ineffective()
		if !o.a.isBatch { // the command line sums up the effects of all clusters
			texts = append(texts, manifest.EffectLines(c.Name, o.f.effects[c.Name], !dryRun)...)
		}
		for _, text := range texts {
			o.warn("cluster/"+c.Name, text)
		}
	}
}

// warnOfDeployments warns about backups without a destination, and about the collections of other projects.
func (o *applyAnswerBuilder) warnOfDeployments() {
	var changed []storage.PutDeployment
	for i := range o.f.objects {
		one := &o.f.objects[i]
		put, isDeployment := one.command.(storage.PutDeployment)
		if isDeployment && one.outcome != storage.Unchanged {
			changed = append(changed, put)
		}
		if isDeployment && storage.AsksForBackups(put.Document) {
			if err := o.rq.Node.ObjectBackups.CheckConfigured(); err != nil {
				o.warn(one.id(), "backup: "+err.Error())
			}
		}
	}
	for _, text := range plans.CollectionWarnings(o.rq, o.f.index, changed) {
		o.warn("odgm.collections", text)
	}
}

// unknownTargets warns about each target environment or cluster name in a deployment that matches neither a stored
// cluster nor one in the manifest.
func (a *applyRequest) unknownTargets(node *web.Node) []model.Problem {
	known := sync.OnceValue(func() *manifest.Targets { return plans.TargetNames(node) }) // most targets are clusters
	isCluster := func(name string) bool { return a.targets.IsCluster(name) || plans.IsCluster(node, name) }
	isTarget := func(name string) bool { return a.targets.Has(name) || isCluster(name) || known().Has(name) }
	var problems []model.Problem
	for i := range a.Deployments {
		d := &a.Deployments[i]
		id := "deployment/" + d.Key
		if unknown := slices.DeleteFunc(slices.Clone(d.TargetEnvs), isTarget); len(unknown) > 0 {
			problems = append(problems, model.Problem{Path: id, Message: known().Warning(unknown), Line: a.line(id, "target_envs")})
		}
		for _, text := range manifest.UnusedNameWarnings(d, isCluster) {
			problems = append(problems, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
		}
	}
	return problems
}
