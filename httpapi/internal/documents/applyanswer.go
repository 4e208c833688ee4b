package documents

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// applyAnswer reports the outcome for every object in a manifest.
type applyAnswer struct {
	// Stored is true if the changes were made, and false for a dry run.
	Stored bool           `json:"stored"`
	Things []appliedThing `json:"things"`
	// Problems are warnings: fields that have no effect, switches that keep their value.
	Problems []model.Problem `json:"problems"`
	// Kept and Usage are only for a batch. Kept has the sentences about switches.
	Kept  []string                      `json:"kept,omitempty"`
	Usage map[string]model.ProjectUsage `json:"usage,omitempty"`
}

// appliedThing is the outcome for one object in a manifest.
type appliedThing struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Outcome is created, updated or unchanged, or that of a deletion.
	Outcome string `json:"outcome"`
	// Line is the object's line in the manifest.
	Line int `json:"line,omitzero"`
	// Diff compares the stored object with the manifest. It is empty if they are equal.
	Diff string `json:"diff"`
	// Effects is what the write to a cluster causes. Each cluster has it.
	Effects *model.ClusterEffects `json:"effects,omitzero"`
	// Plan describes what happens to the units of a deployment, in one of the forms of application.show.
	Plan any `json:"plan,omitzero"`
	// Rolls is how many of a package's deployments get new units. Others has the plans for those
	// that are not in the manifest, and Omitted counts those that were not planned.
	Rolls   int   `json:"rolls,omitzero"`
	Others  []any `json:"others,omitzero"`
	Omitted int   `json:"omitted,omitzero"`
	// Generation, EndsRollback and Owner are only for a batch. See predictedObject.
	Generation   uint64 `json:"generation,omitzero"`
	EndsRollback uint64 `json:"ends_rollback,omitzero"`
	Owner        string `json:"owner,omitzero"`
}

// appliedPlan is a plan without the reasons for each cluster.
type appliedPlan struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Reason and Message explain why there is no plan. Shortfall describes what is missing.
	Reason    string             `json:"reason,omitzero"`
	Message   string             `json:"message,omitzero"`
	Shortfall string             `json:"shortfall,omitzero"`
	Waits     string             `json:"waits,omitzero"`
	Changes   []model.PlanChange `json:"changes"`
	Group     *model.GroupPlan   `json:"group,omitzero"`
	Waves     []model.Wave       `json:"waves,omitzero"`
	Held      []string           `json:"held,omitzero"`
}

// followerPlan is what a batch learns about a deployment outside it. Without a plan, Would is empty.
type followerPlan struct {
	plans.DeploymentPlan
	Generation uint64 `json:"generation"`
}

// forecast builds the answer.
type forecast struct {
	applyAnswer
	rq web.Request
	a  *application
	f  *prediction
	// rolls counts, for each package, the deployments whose units change.
	rolls map[string]int
	// warnsOfPlans is false if the client shows the plans itself.
	warnsOfPlans bool
}

// foretell plans the predicted changes and builds the response.
func foretell(rq web.Request, a *application, f *prediction, dryRun bool) (applyAnswer, error) {
	o := forecast{rq: rq, a: a, f: f, rolls: map[string]int{}, warnsOfPlans: a.Detail == manifest.Outcomes}
	o.applyAnswer = applyAnswer{Stored: !dryRun, Things: make([]appliedThing, len(f.things)), Problems: slices.Clone(a.problems), Usage: f.usage}
	if err := rq.AwaitInventory(f.index); err != nil {
		return o.applyAnswer, err
	}
	// Backwards, so that a package knows about its deployments.
	for i := len(f.things) - 1; i >= 0; i-- {
		if err := o.describe(&f.things[i], &o.Things[i]); err != nil {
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
	o.Problems = slices.Concat(o.Problems, f.mistakes, f.doubts, a.unknownTargets(rq.Node))
	for i := 0; i < len(f.holds) && o.warnsOfPlans; i++ {
		o.warn(f.holds[i].Path, f.holds[i].Message)
	}
	o.warnOfClusters(dryRun)
	o.warnOfDeployments()
	if o.Problems == nil {
		o.Problems = []model.Problem{}
	}
	return o.applyAnswer, nil
}

func (o *forecast) warn(id, text string) {
	o.Problems = append(o.Problems, model.Problem{Path: id, Message: text, Line: o.a.line(id, "")})
}

func (o *forecast) describe(one *predictedObject, thing *appliedThing) error {
	*thing = appliedThing{Kind: one.kind, Name: one.name, Outcome: cmp.Or(one.deletion, web.OutcomeWord(one.outcome)), Line: o.a.line(one.id(), ""), Diff: one.diff}
	if o.a.isBatch {
		thing.Generation, thing.EndsRollback, thing.Owner = one.stamp.Generation, one.endsRollback, one.owner
	}
	switch {
	case one.deletion != "":
	case one.kind == manifest.KindCluster:
		thing.Effects = new(o.f.effects[one.name])
	case one.kind == manifest.KindPackage:
		return o.describePackage(one, thing)
	case one.kind == manifest.KindDeployment:
		planned, isPlanned, err := o.plan(one.name, o.a.Detail == manifest.Plans)
		if isPlanned {
			thing.Plan = o.a.show(planned)
		}
		return err
	}
	return nil
}

func (o *forecast) describePackage(one *predictedObject, thing *appliedThing) error {
	for _, other := range o.f.followers[one.name] {
		planned, isPlanned, err := o.plan(other.key, false)
		if err != nil {
			return err
		}
		if text := manifest.StaysAt(o.f.subjects[other.key].Deployment); text != "" && one.outcome == storage.Updated {
			o.Problems = append(o.Problems, model.Problem{Path: "deployment/" + other.key, Message: text, Line: thing.Line})
		}
		planned.ID = other.key
		switch {
		case o.a.isBatch:
			thing.Others = append(thing.Others, followerPlan{planned.Short(), other.generation})
		case isPlanned && (planned.Reason != "" || slices.ContainsFunc(planned.Changes, plans.Changes)):
			thing.Others = append(thing.Others, o.a.show(planned))
		}
	}
	thing.Omitted = o.f.omitted[one.name]
	if one.outcome == storage.Updated {
		thing.Rolls = o.rolls[one.name]
	}
	return nil
}

// plan plans a deployment, if it is among the subjects.
func (o *forecast) plan(key string, explain bool) (_ plans.Answer, isPlanned bool, _ error) {
	subject, isSubject := o.f.subjects[key]
	if !isSubject || o.a.onlyJudges {
		return plans.Answer{}, false, nil
	}
	planned, err := plans.Make(o.rq, subject, explain)
	if slices.ContainsFunc(planned.Changes, plans.Changes) {
		o.rolls[subject.Deployment.PackageName]++
	}
	// The command line names the deployments outside its files, but leaves their warnings to their own files.
	if o.a.isBatch && !o.a.describes(manifest.KindDeployment, key) {
		return planned, true, err
	}
	if planned.Warning != "" && o.warnsOfPlans {
		o.warn("deployment/"+key, planned.Warning)
	}
	// A dry run has no such warning, because apply uploads modules only after it.
	if o.Stored {
		if missing := plans.MissingModule(o.rq, subject.Functions()); missing != nil {
			o.warn("deployment/"+key, web.AsModelError(missing).Message)
		}
	}
	return planned, true, err
}

// show returns the form of a plan that the client gets. It omits what the plan could not know about: clusters that the same
// manifest adds.
func (a *application) show(p plans.Answer) any {
	if a.Detail == manifest.Plans {
		return p
	}
	if a.isBatch {
		return p.Short()
	}
	short := appliedPlan{ID: p.ID, Would: p.Would, Waits: p.Waits, Changes: p.Changes, Group: p.Group, Waves: p.Waves, Held: p.Held}
	if !a.targets.Supplies(p.UnknownEnvs) {
		short.Reason, short.Message, short.Shortfall = p.Reason, p.Message, p.Shortfall
	}
	return short
}

func (o *forecast) warnOfClusters(dryRun bool) {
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
func (o *forecast) warnOfDeployments() {
	var changed []storage.PutDeployment
	for i := range o.f.things {
		one := &o.f.things[i]
		put, isDeployment := one.command.(storage.PutDeployment)
		if isDeployment && one.outcome != storage.Unchanged {
			changed = append(changed, put)
		}
		if isDeployment && storage.AsksForBackups(put.Document) {
			if err := o.rq.Node.ObjectBackups.Configured(); err != nil {
				o.warn(one.id(), "backup: "+err.Error())
			}
		}
	}
	for _, text := range plans.CollectionWarnings(o.rq, o.f.index, changed) {
		o.warn("odgm.collections", text)
	}
}

// unknownTargets reports targets and other names that match no cluster, either stored or in the
// manifest.
func (a *application) unknownTargets(node *web.Node) []model.Problem {
	if len(a.Deployments) == 0 {
		return nil
	}
	known := plans.TargetNames(node)
	isCluster := func(name string) bool { return a.targets.IsCluster(name) || plans.IsCluster(node, name) }
	isTarget := func(name string) bool { return known.Has(name) || a.targets.Has(name) || isCluster(name) }
	var problems []model.Problem
	for i := range a.Deployments {
		d := &a.Deployments[i]
		id := "deployment/" + d.Key
		if text := known.Warning(slices.DeleteFunc(slices.Clone(d.TargetEnvs), isTarget)); text != "" {
			problems = append(problems, model.Problem{Path: id, Message: text, Line: a.line(id, "target_envs")})
		}
		for _, text := range manifest.UnusedNames(d, isCluster) {
			problems = append(problems, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
		}
	}
	return problems
}
