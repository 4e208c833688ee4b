package documents

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Every set of documents goes through these steps, whether it arrives as the text of a manifest or as a batch (already
// parsed documents, sent by the command line or GitOps). First, readApplyRequest decodes the set, and checks the
// caller's roles. Then predict compares the set with the stored state, and tries the set's commands on an in-memory
// overlay of that state. Next, checkMistakes refuses the set if it introduces a likely mistake, and store commits the
// commands that change something. Finally, buildApplyAnswer plans the deployments, and builds the response.

// Apply stores every object in a manifest, or with ?dry_run=true reports what that would do.
// If If-Match carries the ETag of a dry run, the request is refused when the dry run's result has
// changed since.
func Apply(rq web.Request) error {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	if pre.MustExist {
		return web.InvalidField("If-Match", "header If-Match: * is not supported here; name the ETag of a dry run")
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	web.AllowedMistakes(rq) // makes it a known parameter
	var turn web.DecodeSlot
	defer turn.Release()
	a, err := readApplyRequest(rq, &turn)
	if err != nil {
		return err
	}
	a.onlyValidates = dryRun && a.isBatch && a.Detail == manifest.DetailOutcomes
	if !dryRun {
		a.Prior = manifest.PriorBatches{} // that is stored by now
	}
	if len(a.Clusters) == 1 {
		rq.SetAuditCluster(a.Clusters[0].Name)
	}
	if err := plans.ValidateRolloutChecks(rq, a.Set, a.force); err != nil {
		return err
	}
	for _, name := range rq.UnknownParameters() {
		a.problems = append(a.problems, model.Problem{Path: "query parameter " + name, Message: "is not known here and is ignored"})
	}
	w := setWrite{rq: rq, a: a, key: key, pre: pre, dryRun: dryRun, slot: &turn}
	found, err := w.run()
	if err != nil {
		return err
	}
	answer, err := buildApplyAnswer(rq, a, found, dryRun)
	if err != nil {
		return err
	}
	if dryRun {
		rq.SetETag(found.version)
	}
	return rq.AnswerLarge(&answer)
}

// setWrite is the write of one set of documents, which may take several attempts.
type setWrite struct {
	rq     web.Request
	a      *applyRequest
	key    string
	pre    web.Precondition
	dryRun bool
	slot   *web.DecodeSlot
	// checked is the last prediction that was checked for likely mistakes.
	checked *prediction
	// done names the changes that have been stored so far.
	done []string
}

// maxConditionalAttempts is how many attempts of a write require the clusters and deployments to still have the
// versions that were read. Later attempts are unconditional. Status updates also change the version of a deployment, so
// a conditional write of many busy deployments might never succeed.
const maxConditionalAttempts = 8

// run checks the set of documents and stores it, and retries after a version conflict. It returns the prediction from
// before the first stored change.
func (w *setWrite) run() (first *prediction, _ error) {
	for attempt := 1; ; attempt++ {
		found, err := w.prepare()
		if err != nil {
			return nil, w.explain("", err)
		}
		if len(w.done) == 0 {
			first = found
			if w.dryRun || len(found.changes(checkNoVersions)) > 1 { // the store itself refuses a single change as a whole
				err = found.tryInProjects(w.rq, w.a)
			}
		}
		if w.dryRun || err != nil {
			return first, err
		}
		// Release this request's slot in the semaphore that limits concurrent decoding, so that other requests need not
		// wait for the writes below. A request with a huge body keeps its slot, because it holds much memory during the
		// writes.
		if !w.slot.IsHugeBody() {
			w.slot.Release()
		}
		g := checkClustersAndDeployments
		if w.pre.Version != 0 || preview.IsSent(w.rq) {
			g = checkAllVersions
		} else if attempt > maxConditionalAttempts {
			g = checkNoVersions
		}
		what, err := w.store(found, g)
		if err == nil {
			for i := range first.objects {
				first.objects[i].stamp = found.objects[i].stamp
			}
			return first, nil
		}
		if model.CodeOf(err) != model.CodeFailedPrecondition || g == checkNoVersions || attempt == web.MaxUpdateAttempts || g == checkAllVersions && len(w.done) > 0 {
			return nil, w.a.locate(w.explain(what, err))
		}
	}
}

// prepare predicts the result of the write. It refuses the write if If-Match no longer matches, or if the set of
// documents introduces a likely mistake.
func (w *setWrite) prepare() (*prediction, error) {
	found, err := predict(w.rq, w.a)
	if err != nil {
		return nil, err
	}
	moved := w.pre.Version != 0 && w.pre.Version != found.version && !slices.Contains(w.pre.OtherVersions, found.version)
	// A version mismatch is tolerated for a retried request: it has an idempotency key, finds its own changes already
	// stored, and has nothing left to do.
	if moved && (w.dryRun || w.key == "" || len(found.changes(checkAllVersions)) > 0) {
		return nil, preview.ErrChanged()
	}
	if len(w.done) == 0 && (preview.IsSent(w.rq) || w.dryRun && !w.a.isBatch) {
		if err := preview.Check(w.rq, found.version, found.effectsByName(), found.dependentEditions()); err != nil {
			return nil, err
		}
	}
	if w.checked != nil && w.checked.version == found.version { // only statuses have changed
		found.mistakes = w.checked.mistakes
		return found, nil
	}
	w.checked = found
	return found, found.checkMistakes(w.rq, w.a)
}

// store commits the predicted changes in order, and deletions that don't depend on each other concurrently. After an
// error, what names the change that failed.
func (w *setWrite) store(f *prediction, g versionCheck) (what string, _ error) {
	// Each attempt needs its own command id, because the store remembers that it rejected the previous id.
	version := f.version + uint64(g)
	for i := range f.objects {
		version += f.objects[i].before
	}
	for changes := f.changes(g); len(changes) > 0; {
		writes := make([]web.Write, concurrentPrefix(changes))
		for i := range writes {
			writes[i] = web.Write{Command: changes[i].command, ID: web.UpdateCommandID(w.key, changes[i].what, version)}
		}
		asWriteTo(w.rq, changes[0].resource).ApplyEach(writes)
		for i, write := range writes {
			if write.Err == nil {
				w.noteStored(f, changes[i], write.Result)
			}
		}
		switch i := slices.IndexFunc(writes, func(write web.Write) bool { return write.Err != nil }); {
		case i >= 0 && len(w.done) == 0:
			return changes[i].what, changes[i].refused(writes[i].Err)
		case i >= 0:
			return changes[i].what, writes[i].Err
		}
		changes = changes[len(writes):]
	}
	return "", nil
}

// noteStored records a change that has been committed.
func (w *setWrite) noteStored(f *prediction, c change, res storage.Result) {
	w.done = append(w.done, c.what)
	noteDeletion(w.rq, c)
	if put, isCluster := c.command.(storage.PutCluster); isCluster {
		plans.RecordFreeze(w.rq, put.Name, f.effects[put.Name], res)
		w.rq.Node.WaitForWriteInClusterView(res.Index)
	}
}

// explain adds to an error's message which changes were stored before the error. A retry completes the remaining
// changes.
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
