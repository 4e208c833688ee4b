package documents

import (
	"context"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// prediction is the predicted result of storing a manifest, based on one view of the store.
type prediction struct {
	index uint64
	// version is a hash of the user-written fields of all stored objects that the manifest names.
	version uint64
	objects []predictedObject
	// unchanged holds the KIND/NAME of each object that the write does not change. leaving holds the keys of the
	// deployments that this request deletes, or that the client has announced it will delete afterwards.
	unchanged, leaving map[string]bool
	kept               []manifest.KeptState
	// None of these problems prevents the write. warnings are general ones, such as values that no cluster can run.
	// groupWarnings are about groups of deployments that roll out together, and whose rollout would be blocked.
	// mistakes are the likely mistakes that checkMistakes has not refused.
	warnings, groupWarnings, mistakes []model.Problem
	review                            *plans.Review
	// findings are the likely mistakes about stale files, pins and constraints. notes say why a package does not become the latest.
	findings []plans.Finding
	notes    []model.Problem
	// subjects are the deployments to plan, by key. dependents lists, for each package, its deployments that are not in
	// the manifest. omitted counts, for each package, the deployments that are not planned because there are too many.
	subjects   map[string]plans.Subject
	dependents map[string][]dependentDeployment
	omitted    map[string]int
	// effects holds the consequences of the write to each cluster, by the cluster's name.
	effects map[string]model.ClusterEffects
	// usage holds how much of its limits each project uses after the write. A client that splits a large manifest into
	// several requests (batches) sends it back with the next one.
	usage map[string]model.ProjectUsage
	// rejected is the command that the store would reject.
	rejected storage.Command
}

// predictedObject is the predicted outcome for one object.
type predictedObject struct {
	kind, name string
	// command is nil for a deletion that would delete nothing.
	command storage.Command
	outcome storage.Outcome
	// before is the stored resource version, or 0 if the object is new. stamp holds the version and the generation
	// after the write, once the write has been tried on an overlay.
	before uint64
	stamp  storage.Stamp
	diff   string
	// isCopy means that the object's text was printed by get, so it must still be fresh when it is stored.
	isCopy bool
	// endsRollback is the revision to which a rollback has pinned the stored deployment, if this write removes the pin.
	endsRollback uint64
	// deletion is the outcome of a deletion, or "" for other writes. owner is the package of a deployment that is not
	// deleted because it belongs to another package. isEarly means that the deployment must be deleted before its
	// package is stored, because the package drops its class. hasDependants means that other packages depend on the
	// deleted package, so their deletions must be committed first.
	deletion, owner        string
	isEarly, hasDependants bool
}

func (f *predictedObject) id() string { return f.kind + "/" + f.name }

func (f *predictedObject) key() []byte {
	switch f.kind {
	case manifest.KindCluster:
		return storage.ClusterKey(f.name)
	case manifest.KindPackage:
		return storage.PackageKey(f.name)
	case manifest.KindVersion:
		pkg, version, _ := strings.Cut(f.name, "@")
		return storage.VersionKey(pkg, version)
	case manifest.KindDeployment:
		return storage.DeploymentKey(f.name)
	}
	return storage.RuntimeStateKey(f.name)
}

// dependentDeployment is a deployment outside the manifest whose package is in it.
type dependentDeployment struct {
	key        string
	generation uint64
}

// dependentEditions lists, by package, the deployments outside the manifest that the write rolls out.
func (f *prediction) dependentEditions() map[string][]preview.Edition {
	editions := map[string][]preview.Edition{}
	for pkg, dependents := range f.dependents {
		for _, d := range dependents {
			editions[pkg] = append(editions[pkg], preview.Edition{Name: d.key, Generation: d.generation})
		}
	}
	return editions
}

// effectsByName lists, by cluster, the deployments that would come to it and those that would leave it.
func (f *prediction) effectsByName() map[string][2][]string {
	names := map[string][2][]string{}
	for cluster, effects := range f.effects {
		var leaving []string
		for _, d := range effects.Leaves {
			leaving = append(leaving, d.Deployment)
		}
		names[cluster] = [2][]string{effects.Comes, leaving}
	}
	return names
}

func (f *prediction) warn(a *applyRequest, id, text string) {
	f.warnings = append(f.warnings, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
}

// predict reads the stored state, and runs the changes on an overlay of it.
func predict(rq web.Request, a *applyRequest) (*prediction, error) {
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return nil, plans.ErrNoPlans()
	}
	f := new(prediction)
	info, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		*f = prediction{
			unchanged: map[string]bool{}, leaving: map[string]bool{}, subjects: map[string]plans.Subject{},
			dependents: map[string][]dependentDeployment{}, omitted: map[string]int{}, effects: map[string]model.ClusterEffects{},
		}
		return f.compute(rq, a, a.afterEarlier(rq, r))
	})
	f.index = info.Index
	return f, f.explainProject(rq, err)
}

// explainProject replaces a rejection that is due to an object's project with the error that the real write would
// return.
func (f *prediction) explainProject(rq web.Request, err error) error {
	if f.rejected != nil && model.CodeOf(err) == model.CodeForbidden {
		return rq.WrongProjectError(f.rejected)
	}
	return err
}

func (f *prediction) compute(rq web.Request, a *applyRequest, r storage.Reader) error {
	set, stored := a.Set, web.StoredDocuments{Reader: r}
	// Work on copies, because compare fills in values from the stored state, and that state may differ when the write
	// is retried.
	set.Clusters, set.Packages, set.Deployments = slices.Clone(set.Clusters), slices.Clone(set.Packages), slices.Clone(set.Deployments)
	added, err := set.Unrunnable(context.Background(), stored)
	if err != nil {
		return err
	}
	if len(added) > 0 && !a.force {
		return model.Invalid(added)
	}
	for _, doubt := range set.UnrunnableDocuments {
		for _, p := range doubt.Problems {
			if a.isBatch {
				p.Message = "no cluster can run this: " + p.Message
			}
			f.warnings = append(f.warnings, p)
		}
	}
	f.warnings = append(f.warnings, a.functions.StoredProblems(context.Background(), stored)...)
	if err := f.compare(a, &set, r); err != nil {
		return a.locate(err)
	}
	if f.groupWarnings, err = plans.GroupProblems(rq.Node, r, set); err != nil {
		return a.withLines(err)
	}
	if err := f.addDeletions(rq, a, r); err != nil {
		return err
	}
	if f.review, err = plans.NewReview(r, plans.Write{Set: set, Functions: &a.functions, Unchanged: f.unchanged, Leaving: f.leaving}); err != nil {
		return err
	}
	after, err := f.try(rq, a, r)
	if err != nil {
		return err
	}
	for i := range f.objects {
		if err := f.objects[i].readOutcome(after); err != nil {
			return err
		}
	}
	if err := f.checkConstraints(rq, a, r, after); err != nil {
		return err
	}
	return f.collect(a, after)
}

// try runs the changes on an overlay of r, and returns the overlay.
func (f *prediction) try(rq web.Request, a *applyRequest, r storage.Reader) (storage.Reader, error) {
	changes := f.changes(trialRun)
	commands := make([]storage.Command, len(changes))
	for i, c := range changes {
		if err := refuseLarge(c.command); err != nil {
			return nil, err
		}
		commands[i] = c.command
	}
	for _, c := range f.changes(checkNoVersions) {
		if err := rq.Node.CheckLevel(c.command); err != nil {
			return nil, err
		}
	}
	after, results, err := plans.ApplyToOverlay(rq, r, commands)
	if err != nil && len(results) < len(changes) {
		failed := changes[len(results)]
		if e := web.AsModelError(err); e.Code == model.CodeForbidden && len(e.Problems) == 0 && plans.MayWrite(rq, failed.command) {
			f.rejected = failed.command
		}
		err = failed.refused(err)
	}
	return after, a.locate(err)
}

// readOutcome reads an object's version and generation from the state after the write. If the version has not changed,
// it corrects the outcome to unchanged.
func (f *predictedObject) readOutcome(after storage.Reader) error {
	if f.deletion != "" || f.outcome == storage.Unchanged {
		return nil
	}
	document, err := after.Get(f.key())
	if err != nil {
		return err
	}
	if f.stamp, err = storage.ReadStamp(document); f.stamp.ResourceVersion == f.before {
		f.outcome = storage.Unchanged
	}
	return err
}

// collect reads the deployments to plan into f.subjects. It reads every deployment in the manifest that changes,
// because checkMistakes may need it. Of the other deployments, it reads only as many as the response should show.
func (f *prediction) collect(a *applyRequest, after storage.Reader) error {
	subjects, spare := plans.NewSubjectReader(after), plans.MaxPackagePlans
	read := func(key, would, lose string) error {
		subject, err := subjects.Read(key)
		subject.Would, subject.LoseObjectsHint = would, lose
		f.subjects[key] = subject
		return err
	}
	for _, one := range f.objects {
		put, isDeployment := one.command.(storage.PutDeployment)
		if !isDeployment {
			continue
		}
		isAffected := one.outcome != storage.Unchanged || a.describes(manifest.KindPackage, put.Package) && !f.unchanged["package/"+put.Package]
		switch {
		case isAffected, a.Detail == manifest.DetailPlans:
		case a.Detail == manifest.DetailDiffs, a.onlyValidates:
			continue
		case spare == 0:
			f.omitted[put.Package]++
			continue
		default:
			spare--
		}
		if err := read(one.name, wouldWord(one.outcome), loseObjectsApplyHint); err != nil {
			return err
		}
	}
	for _, one := range f.objects {
		if one.kind != manifest.KindPackage || one.deletion != "" || a.onlyValidates || one.outcome != storage.Updated && a.Detail != manifest.DetailPlans {
			continue
		}
		if err := f.collectDependents(a, after, one.name, read); err != nil {
			return err
		}
	}
	return nil
}

func (f *prediction) collectDependents(a *applyRequest, after storage.Reader, pkg string, read func(key, would, lose string) error) error {
	return storage.ByPackage.Scan(after, pkg, "", func(key string) (bool, error) {
		if a.describes(manifest.KindDeployment, key) {
			return true, nil
		}
		stamp, isDeleting, err := stampOf(after, key)
		if err != nil || isDeleting {
			return true, err
		}
		if document, err := after.Get(storage.DeploymentKey(key)); err != nil || storage.DeploymentGuards(document).Version != "" {
			return true, err // a pinned deployment does not change with the latest
		}
		f.dependents[pkg] = append(f.dependents[pkg], dependentDeployment{key, stamp.Generation})
		if len(f.dependents[pkg]) > plans.MaxPackagePlans {
			f.omitted[pkg]++
			return true, nil
		}
		return true, read(key, plans.WouldNothing, plans.LoseObjectsResumeHint(key)) // apply can allow a loss only for the deployments in its files
	})
}

// checkMistakes refuses the request if it introduces a likely mistake, such as a misspelled field. Mistakes that are
// tolerated are saved in f.mistakes as warnings.
func (f *prediction) checkMistakes(rq web.Request, a *applyRequest) error {
	found, err := f.review.Finish(rq, f.index, func(key string) (plans.Subject, error) { return f.subjects[key], nil })
	if err != nil {
		return err
	}
	var findings []plans.Finding
	for _, m := range manifest.MisspelledFields(a.unknown) {
		findings = append(findings, plans.Finding{Mistake: m})
	}
	var excused []string
	if a.FromExport {
		excused = exportedMistakes
	}
	if a.OverwriteManualState { // GitOps and import have no --version
		excused = slices.Concat(excused, surprises)
	}
	f.mistakes, err = plans.RefuseFindings(rq, slices.Concat(findings, found, f.findings), excused)
	return err
}
