package documents

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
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
	things  []predictedObject
	// unchanged has KIND/NAME of the objects that are stored as they are, and leaving the keys of deleted deployments.
	unchanged, leaving map[string]bool
	kept               []manifest.Kept
	// doubts are problems that do not prevent storing, such as values that no cluster can run. holds are about groups that
	// hold their releases, and mistakes are those that judge has not refused.
	doubts, holds, mistakes []model.Problem
	review                  *plans.Review
	// subjects are the deployments to plan, by key. followers has, for each package, its deployments outside the
	// manifest. omitted counts, per package, those that are no subjects because there are too many.
	subjects  map[string]plans.Subject
	followers map[string][]follower
	omitted   map[string]int
	// effects holds what the write to each cluster causes.
	effects map[string]model.ClusterEffects
	// usage is that of the projects after the write, for the next batch.
	usage map[string]model.ProjectUsage
	// rejected is the command that the store would reject.
	rejected storage.Command
}

// predictedObject is the predicted outcome for one object.
type predictedObject struct {
	kind, name string
	// command is nil for a deletion that has nothing to do.
	command storage.Command
	outcome storage.Outcome
	// before is the stored version, or 0 if there is none. stamp is the one after the write, once that was tried.
	before uint64
	stamp  storage.Stamp
	diff   string
	// endsRollback is the revision to which the stored deployment is pinned, if the write ends that.
	endsRollback uint64
	// deletion is the outcome of a deletion, and owner the package of a deployment that it keeps. isEarly means that the
	// deletion makes way for a package that drops its class.
	deletion, owner string
	isEarly         bool
}

func (f *predictedObject) id() string { return f.kind + "/" + f.name }

func (f *predictedObject) key() []byte {
	switch f.kind {
	case manifest.KindCluster:
		return storage.ClusterKey(f.name)
	case manifest.KindPackage:
		return storage.PackageKey(f.name)
	case manifest.KindDeployment:
		return storage.DeploymentKey(f.name)
	}
	return storage.RuntimeStateKey(f.name)
}

// follower is a deployment outside the manifest whose package is in it.
type follower struct {
	key        string
	generation uint64
}

func (f *prediction) warn(a *application, id, text string) {
	f.doubts = append(f.doubts, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
}

// predict reads the stored state, and runs the changes on an overlay of it.
func predict(rq web.Request, a *application) (*prediction, error) {
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return nil, plans.ErrNoPlans()
	}
	f := new(prediction)
	info, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		*f = prediction{
			unchanged: map[string]bool{}, leaving: map[string]bool{}, subjects: map[string]plans.Subject{},
			followers: map[string][]follower{}, omitted: map[string]int{}, effects: map[string]model.ClusterEffects{},
		}
		return f.look(rq, a, a.afterEarlier(rq, r))
	})
	f.index = info.Index
	return f, f.explainProject(rq, err)
}

// explainProject gives a rejection because of an object's project the words that the write would have.
func (f *prediction) explainProject(rq web.Request, err error) error {
	if f.rejected != nil && model.CodeOf(err) == model.CodeForbidden {
		return rq.Foreign(f.rejected)
	}
	return err
}

func (f *prediction) look(rq web.Request, a *application, r storage.Reader) error {
	set, stored := a.Set, web.StoredIn{Reader: r}
	// Work on copies: the values that are kept depend on the stored state, which may differ on the
	// next call.
	set.Clusters, set.Deployments = slices.Clone(set.Clusters), slices.Clone(set.Deployments)
	added, err := set.Unrunnable(context.Background(), stored)
	if err != nil {
		return err
	}
	if len(added) > 0 && !a.force {
		return model.Invalid(added)
	}
	for _, doubt := range set.Doubts {
		for _, p := range doubt.Problems {
			if a.isBatch {
				p.Message = "no cluster can run this: " + p.Message
			}
			f.doubts = append(f.doubts, p)
		}
	}
	f.doubts = append(f.doubts, a.functions.StoredProblems(context.Background(), stored)...)
	if err := f.compare(a, &set, r); err != nil {
		return a.locate(err)
	}
	if f.holds, err = plans.GroupProblems(rq.Node, r, set); err != nil {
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
	for i := range f.things {
		if err := f.things[i].readOutcome(after); err != nil {
			return err
		}
	}
	return f.collect(a, after)
}

// try runs the changes on an overlay of r, and returns that.
func (f *prediction) try(rq web.Request, a *application, r storage.Reader) (storage.Reader, error) {
	changes := f.changes(trial)
	commands := make([]storage.Command, len(changes))
	for i, c := range changes {
		if err := refuseLarge(c.command); err != nil {
			return nil, err
		}
		commands[i] = c.command
	}
	for _, c := range f.changes(guardNone) {
		if err := rq.Node.CheckLevel(c.command); err != nil {
			return nil, err
		}
	}
	after, results, err := pretend(rq, r, commands)
	if err != nil && len(results) < len(changes) {
		failed := changes[len(results)]
		if e := web.AsModelError(err); e.Code == model.CodeForbidden && len(e.Problems) == 0 && mayWrite(rq, failed.command) {
			f.rejected = failed.command
		}
		err = failed.refused(err)
	}
	return after, a.locate(err)
}

// mayWrite reports whether the caller may write in the project that the request names.
func mayWrite(rq web.Request, command storage.Command) bool {
	_, err := rq.Projects(command)
	return err == nil
}

// readOutcome reads an object's stamp after the write. The store has the last word on whether that is a change.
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

// collect reads the deployments to plan: those that change, which judge may need, and some of the others.
func (f *prediction) collect(a *application, after storage.Reader) error {
	subjects, spare := plans.NewSubjects(after), plans.MaxPackagePlans
	read := func(key, would, lose string) error {
		subject, err := subjects.Read(key)
		subject.Would, subject.Lose = would, lose
		f.subjects[key] = subject
		return err
	}
	for _, one := range f.things {
		put, isDeployment := one.command.(storage.PutDeployment)
		if !isDeployment {
			continue
		}
		isAffected := one.outcome != storage.Unchanged || a.describes(manifest.KindPackage, put.Package) && !f.unchanged["package/"+put.Package]
		switch {
		case isAffected, a.Detail == manifest.Plans:
		case a.Detail == manifest.Diffs, a.onlyJudges:
			continue
		case spare == 0:
			f.omitted[put.Package]++
			continue
		default:
			spare--
		}
		if err := read(one.name, wouldWord(one.outcome), loseByApply); err != nil {
			return err
		}
	}
	for _, one := range f.things {
		if one.kind != manifest.KindPackage || one.deletion != "" || a.onlyJudges || one.outcome != storage.Updated && a.Detail != manifest.Plans {
			continue
		}
		if err := f.collectFollowers(a, after, one.name, read); err != nil {
			return err
		}
	}
	return nil
}

func (f *prediction) collectFollowers(a *application, after storage.Reader, pkg string, read func(key, would, lose string) error) error {
	return storage.ByPackage.Scan(after, pkg, "", func(key string) (bool, error) {
		if a.describes(manifest.KindDeployment, key) {
			return true, nil
		}
		stamp, isDeleting, err := stampOf(after, key)
		if err != nil || isDeleting {
			return true, err
		}
		f.followers[pkg] = append(f.followers[pkg], follower{key, stamp.Generation})
		if len(f.followers[pkg]) > plans.MaxPackagePlans {
			f.omitted[pkg]++
			return true, nil
		}
		return true, read(key, plans.WouldNothing, loseLater(key)) // apply can allow a loss only for the deployments in its files
	})
}

// judge refuses the mistakes that the application adds, and keeps the warnings about the others.
func (f *prediction) judge(rq web.Request, a *application) error {
	found, err := f.review.Finish(rq, f.index, func(key string) (plans.Subject, error) { return f.subjects[key], nil })
	if err != nil {
		return err
	}
	var findings []plans.Finding
	for _, m := range manifest.Misspelt(a.unknown) {
		findings = append(findings, plans.Finding{Mistake: m})
	}
	var excused []string
	if a.Exported {
		excused = exportedMistakes
	}
	f.mistakes, err = decide(rq, append(findings, found...), excused)
	return err
}
