package documents

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// application is a manifest with any number of documents, to be stored or dry-run.
type application struct {
	manifest.Set
	// at maps KIND/NAME to its position in the manifest.
	at map[string]place
	// problems do not prevent the manifest from being stored.
	problems []model.Problem
	// functions finds mistakes in the use of functions.
	functions manifest.Functions
	// force and takeOver mean the same as for a single document.
	force, takeOver bool
}

// place is a position in one document of the manifest.
type place struct {
	document model.Manifest
	path     string
}

// applyAnswer reports the outcome for every object in a manifest.
type applyAnswer struct {
	// Stored is true if the changes were made, and false for a dry run.
	Stored bool           `json:"stored"`
	Things []appliedThing `json:"things"`
	// Problems are warnings: fields that have no effect, switches that keep their value.
	Problems []model.Problem `json:"problems"`
}

// Apply stores every object in a manifest, or with ?dry_run=true reports what that would do.
// If If-Match carries the ETag of a dry run, the request is refused when the dry run's result has
// changed since.
func Apply(rq web.Request) error {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	if pre.Exists {
		return web.InvalidField("If-Match", "header If-Match: * is not supported here; name the ETag of a dry run")
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	var turn web.Turn
	defer turn.End()
	a, err := readApplication(rq, &turn)
	if err != nil {
		return err
	}
	if len(a.Clusters) == 1 {
		rq.ActsOn(a.Clusters[0].Name)
	}
	for i := range a.Deployments {
		if err := keepPinnedClass(rq, &a.Deployments[i]); err != nil {
			return err
		}
	}
	if err := plans.RefuseChecks(rq, a.Set, a.force); err != nil {
		return err
	}
	a.problems = append(a.problems, plans.LostChecks(rq, a.Set)...)
	for _, name := range rq.UnknownParameters() {
		a.problems = append(a.problems, model.Problem{Path: "query parameter " + name, Message: "is not known here and is ignored"})
	}
	for attempt := 1; ; attempt++ {
		found, err := predict(rq, a)
		if err != nil {
			return err
		}
		moved := pre.Version != 0 && pre.Version != found.version && !slices.Contains(pre.Others, found.version)
		// A retried request finds its own changes already stored, and has nothing left to do.
		if moved && (dryRun || key == "" || len(found.changes(true)) > 0) {
			return model.Errorf(model.CodeFailedPrecondition, "something changed since the preview, so nothing was stored; review the changes again")
		}
		answer, err := foretell(rq, a, found, dryRun)
		if err != nil {
			return err
		}
		if dryRun {
			rq.SetETag(found.version)
			return rq.AnswerLarge(&answer)
		}
		// Others must not wait for the writes, unless they too would hold much memory during theirs.
		if !turn.Huge() {
			turn.End()
		}
		err = store(rq, found, key, pre.Version != 0)
		if err == nil {
			answer.Stored = true
			return rq.AnswerLarge(&answer)
		}
		// A status update by the control plane also creates a new version of a deployment.
		if pre.Version == 0 || attempt == web.MaxChanges || model.CodeOf(err) != model.CodeFailedPrecondition {
			return a.locate(err)
		}
	}
}

// readApplication reads the body, and refuses kinds of objects that the caller may not change.
// The caller must end the turn. Only a small body gives it up earlier, because a prediction takes
// as much memory as decoding.
func readApplication(rq web.Request, turn *web.Turn) (*application, error) {
	a := &application{at: map[string]place{}, problems: []model.Problem{}}
	strict, _, err := rq.QueryBool("strict")
	if err == nil {
		a.force, _, err = rq.QueryBool("force")
	}
	if err == nil {
		a.takeOver, _, err = rq.QueryBool("take_over")
	}
	if err != nil {
		return nil, err
	}
	format, err := rq.BodyFormat()
	if err != nil {
		return nil, err
	}
	body := rq.Ctx.PostBody()
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, web.InvalidField("body", "a body is required")
	}
	if *turn, err = rq.AwaitTurn(format); err != nil {
		return nil, err
	}
	if turn.Small() {
		defer turn.End()
	}
	documents, err := model.DecodeManifestsToApply(body, format)
	if err != nil {
		return nil, err
	}
	for _, m := range documents {
		if len(m.Projects) > 0 {
			return nil, web.InvalidField(model.DocumentPath(m.Index)+": projects", "are accepted only by oprc-pm import")
		}
		a.add(m)
	}
	if a.Empty() {
		return nil, web.InvalidField("body", "contains no package, deployment or cluster")
	}
	wrong := a.Twice()
	for i := range wrong {
		wrong[i].Line = a.line(wrong[i].Path, "")
	}
	if strict {
		wrong = append(wrong, a.problems...)
	}
	a.problems = append(a.problems, a.functions.Problems()...)
	if err := model.Invalid(wrong); err != nil {
		return nil, err
	}
	if err := a.Order(); err != nil {
		return nil, err
	}
	for i := range a.Packages {
		a.ineffective("package/"+a.Packages[i].Name, a.Packages[i].Ineffective())
	}
	for i := range a.Deployments {
		a.ineffective("deployment/"+a.Deployments[i].Key, a.Deployments[i].Ineffective())
	}
	return a, mayApply(rq, a)
}

// add adds a document and remembers its position.
func (a *application) add(m model.Manifest) {
	a.Add(m)
	a.functions.Add(m)
	if m.Package != nil {
		a.at["package/"+m.Package.Name] = place{document: m}
	}
	for i := range m.Deployments {
		a.at["deployment/"+m.Deployments[i].Key] = place{m, fmt.Sprintf("deployments[%d]", i)}
	}
	for i := range m.Clusters {
		a.at["cluster/"+m.Clusters[i].Name] = place{m, fmt.Sprintf("clusters[%d]", i)}
	}
	for i := range m.RuntimeStates {
		a.at["runtime-state/"+m.RuntimeStates[i].Key] = place{m, fmt.Sprintf("runtime_states[%d]", i)}
	}
	for _, field := range m.Unknown {
		a.problems = append(a.problems, model.Problem{
			Path: model.DocumentPath(m.Index) + ": " + field, Message: "is not a known field and is ignored" + m.FieldHint(field),
			Line: m.LineOf(field), Mistake: true,
		})
	}
}

// line returns the manifest line of an object's field, or of the nearest enclosing field.
func (a *application) line(id, field string) int {
	at, known := a.at[id]
	if !known {
		return 0
	}
	return at.document.LineOf(strings.TrimPrefix(at.path+"."+field, "."))
}

func (a *application) ineffective(id string, texts []string) {
	for _, text := range texts {
		a.problems = append(a.problems, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
	}
}

// locate adds the position in the manifest to an error from the store.
func (a *application) locate(err error) error {
	if err == nil {
		return nil
	}
	refused := *web.AsModelError(err)
	a.Each(func(kind, name string) {
		if !refused.IsAbout(kind, name) {
			return
		}
		refused.Problems = slices.Clone(refused.Problems)
		if len(refused.Problems) == 0 {
			refused.Problems = []model.Problem{{Message: refused.Message}}
		}
		id := kind + "/" + name
		for i := range refused.Problems {
			p := &refused.Problems[i]
			p.Line = a.line(id, p.Path)
			p.Path = strings.TrimSuffix(id+": "+p.Path, ": ")
		}
	})
	return &refused
}

// withLines adds the lines to the problems of an error whose paths have the form KIND/NAME: FIELD.
func (a *application) withLines(err error) error {
	refused := web.AsModelError(err)
	if len(refused.Problems) == 0 {
		return err
	}
	problems := slices.Clone(refused.Problems)
	for i := range problems {
		id, field, _ := strings.Cut(problems[i].Path, ": ")
		problems[i].Line = a.line(id, field)
	}
	return model.Invalid(problems)
}

// mayApply refuses a manifest that contains objects the caller may not change.
func mayApply(rq web.Request, a *application) error {
	caller := web.CallerOf(rq.Ctx)
	if web.AuthMode(rq) != config.AuthEnforce || caller == nil {
		return nil
	}
	for _, kind := range []struct {
		name     string
		count    int
		resource access.Resource
	}{
		{"clusters", len(a.Clusters), access.Clusters},
		{"packages", len(a.Packages), access.Packages},
		{"deployments", len(a.Deployments), access.Deployments},
		{"runtime states", len(a.States), access.RuntimeStates},
	} {
		if kind.count == 0 {
			continue
		}
		if err := rq.May(caller, changing(rq, kind.resource).Route); err != nil {
			rq.Node.Counters.Refusals[web.WhyNoRight].Inc()
			refused := *web.AsModelError(err)
			refused.Message = "the text describes " + kind.name + ": " + refused.Message
			return &refused
		}
	}
	return nil
}

// changing marks the request as a change to this kind of resource. If the caller loses that right
// before the change is made, the change fails.
func changing(rq web.Request, resource access.Resource) web.Request {
	route := *rq.Route
	route.Resource, route.Verb = resource, access.Write
	rq.Route = &route
	return rq
}

// store makes the changes: each cluster, then packages and deployments together, then runtime
// states. With exactly, it does not touch a document that has changed since it was read.
func store(rq web.Request, f prediction, key string, exactly bool) error {
	var done []string
	for _, change := range f.changes(exactly) {
		res, err := changing(rq, change.resource).Apply(change.command, web.ChangeID(key, change.what, f.version))
		if err != nil {
			if len(done) == 0 {
				return change.refused(err)
			}
			// A retry completes the remaining changes.
			e := *web.AsModelError(err)
			e.Message = fmt.Sprintf("%s: %s; stored before: %s", change.what, e.Message, model.NameList(done))
			if e.Code == model.CodeFailedPrecondition {
				e.Code = model.CodeConflict
			}
			return &e
		}
		done = append(done, change.what)
		if put, isCluster := change.command.(storage.PutCluster); isCluster {
			plans.RecordFreeze(rq, put.Name, f.effects[put.Name], res)
			rq.Node.SeeWrite(res.Index)
		}
	}
	return nil
}
