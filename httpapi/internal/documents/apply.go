package documents

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Every set of documents takes this path, whether it comes as a text or from the command line or GitOps as a batch:
//
//	readApplication  decodes it, and checks the caller's roles
//	predict          compares it with the stored state, and tries its commands on an overlay of that
//	judge            refuses the mistakes that it adds
//	store            commits the commands that change something
//	foretell         plans the deployments, and builds the answer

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
	web.Allowed(rq) // makes it a known parameter
	var turn web.Turn
	defer turn.End()
	a, err := readApplication(rq, &turn)
	if err != nil {
		return err
	}
	a.onlyJudges = dryRun && a.isBatch && a.Detail == manifest.Outcomes
	if !dryRun {
		a.Earlier = manifest.Earlier{} // that is stored by now
	}
	if len(a.Clusters) == 1 {
		rq.ActsOn(a.Clusters[0].Name)
	}
	if err := plans.RefuseChecks(rq, a.Set, a.force); err != nil {
		return err
	}
	for _, name := range rq.UnknownParameters() {
		a.problems = append(a.problems, model.Problem{Path: "query parameter " + name, Message: "is not known here and is ignored"})
	}
	w := setWrite{rq: rq, a: a, key: key, pre: pre, dryRun: dryRun, turn: &turn}
	found, err := w.run()
	if err != nil {
		return err
	}
	answer, err := foretell(rq, a, found, dryRun)
	if err != nil {
		return err
	}
	if dryRun {
		rq.SetETag(found.version)
	}
	return rq.AnswerLarge(&answer)
}

// setWrite is the write of one application, which may take several attempts.
type setWrite struct {
	rq     web.Request
	a      *application
	key    string
	pre    web.Precondition
	dryRun bool
	turn   *web.Turn
	// judged is the last prediction whose mistakes were judged.
	judged *prediction
	// done names the changes that are stored.
	done []string
}

// guardedAttempts is how often a write guards the switches. The control plane's status updates also change the version
// of a deployment, so a write of many busy ones might never succeed with that.
const guardedAttempts = 8

// run judges the application and stores it. It returns the prediction from before the first stored change.
func (w *setWrite) run() (first *prediction, _ error) {
	for attempt := 1; ; attempt++ {
		found, err := w.prepare()
		if err != nil {
			return nil, w.explain("", err)
		}
		if len(w.done) == 0 {
			first = found
			if w.dryRun || len(found.changes(guardNone)) > 1 { // the store itself refuses a single change as a whole
				err = found.tryInProjects(w.rq, w.a)
			}
		}
		if w.dryRun || err != nil {
			return first, err
		}
		// Others must not wait for the writes, unless they too would hold much memory during theirs.
		if !w.turn.Huge() {
			w.turn.End()
		}
		g := guardSwitches
		if w.pre.Version != 0 {
			g = guardAll
		} else if attempt > guardedAttempts {
			g = guardNone
		}
		what, err := w.store(found, g)
		if err == nil {
			for i := range first.things {
				first.things[i].stamp = found.things[i].stamp
			}
			return first, nil
		}
		if model.CodeOf(err) != model.CodeFailedPrecondition || g == guardNone || attempt == web.MaxChanges || g == guardAll && len(w.done) > 0 {
			return nil, w.a.locate(w.explain(what, err))
		}
	}
}

// prepare predicts the write, and refuses it if it is wrong.
func (w *setWrite) prepare() (*prediction, error) {
	found, err := predict(w.rq, w.a)
	if err != nil {
		return nil, err
	}
	moved := w.pre.Version != 0 && w.pre.Version != found.version && !slices.Contains(w.pre.Others, found.version)
	// A retried request finds its own changes already stored, and has nothing left to do.
	if moved && (w.dryRun || w.key == "" || len(found.changes(guardAll)) > 0) {
		return nil, model.Errorf(model.CodeFailedPrecondition, "something changed since the preview, so nothing was stored; review the changes again")
	}
	if w.judged != nil && w.judged.version == found.version { // only statuses have changed
		found.mistakes = w.judged.mistakes
		return found, nil
	}
	w.judged = found
	return found, found.judge(w.rq, w.a)
}

// store makes the changes. After an error, what names the change that has failed.
func (w *setWrite) store(f *prediction, g guard) (what string, _ error) {
	// The id differs for each attempt, because the store remembers the rejection of the previous one.
	version := f.version + uint64(g)
	for i := range f.things {
		version += f.things[i].before
	}
	for _, change := range f.changes(g) {
		res, err := changing(w.rq, change.resource).Apply(change.command, web.ChangeID(w.key, change.what, version))
		switch {
		case err != nil && len(w.done) == 0:
			return change.what, change.refused(err)
		case err != nil:
			return change.what, err
		}
		w.done = append(w.done, change.what)
		noteDeletion(w.rq, change)
		if put, isCluster := change.command.(storage.PutCluster); isCluster {
			plans.RecordFreeze(w.rq, put.Name, f.effects[put.Name], res)
			w.rq.Node.SeeWrite(res.Index)
		}
	}
	return "", nil
}

// explain adds to an error what was stored before it. A retry completes the remaining changes.
func (w *setWrite) explain(what string, err error) error {
	if len(w.done) == 0 {
		return err
	}
	e := *web.AsModelError(err)
	if what != "" {
		e.Message = what + ": " + e.Message
	}
	e.Message = fmt.Sprintf("%s; stored before: %s", e.Message, model.NameList(w.done))
	if e.Code == model.CodeFailedPrecondition {
		e.Code = model.CodeConflict
	}
	return &e
}
