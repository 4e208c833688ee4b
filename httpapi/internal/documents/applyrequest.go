package documents

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// applyRequest is a set of documents to store, or to check in a dry run. It comes from the text of a manifest, or from
// a manifest.Batch, which the command line and GitOps send.
type applyRequest struct {
	manifest.Set
	// at maps each object's KIND/NAME to its position in the manifest.
	at map[string]objectSource
	// problems are warnings, which do not prevent the manifest from being stored.
	problems []model.Problem
	unknown  []manifest.UnknownField
	// functions finds mistakes in the use of functions.
	functions manifest.FunctionChecker
	// targets holds the names and the environments of the clusters in this request. If the client has split its
	// documents into several batches, it also holds those from the earlier batches.
	targets manifest.Targets
	// Batch holds the options of a batch; its documents have been moved to Set. It is the zero value if the request is
	// the text of a manifest.
	manifest.Batch
	isBatch bool
	// onlyValidates is true for the dry run of a batch that asks for no plans or diffs. A client that needs several
	// batches validates them in this way before it stores the first one.
	onlyValidates bool
	// force and takeOver are the query parameters force and take_over. force stores documents that some checks would
	// refuse. takeOver lets a deployment replace a stored one with the same key in another package.
	force, takeOver bool
	// version is the query parameter version, or "".
	version string
}

// objectSource says where an object is in the text of a manifest. For an object of a batch, it holds that object's
// options instead.
type objectSource struct {
	document *model.Manifest
	path     string
	// generation and takeOver are copied from the batch's manifest.Document.
	generation uint64
	takeOver   bool
	// isPinnedByFlag means that the query parameter version, and not the document, has named a deployment's pin.
	isPinnedByFlag bool
}

func (a *applyRequest) describes(kind, name string) bool {
	_, described := a.at[kind+"/"+name]
	return described
}

// readApplyRequest reads the request body, and refuses kinds of objects that the caller may not change. It acquires a
// slot of the semaphore that limits the memory used for decoding, and stores it in turn, which the caller must release.
// For a small body, the slot is already released on return. A larger body keeps it, because predicting the write takes
// as much memory as decoding.
func readApplyRequest(rq web.Request, turn *web.DecodeSlot) (*applyRequest, error) {
	a := &applyRequest{at: map[string]objectSource{}, problems: []model.Problem{}}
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
	format := model.JSON
	if a.isBatch = string(rq.Ctx.Request.Header.ContentType()) == manifest.BatchContentType; !a.isBatch {
		if format, err = rq.BodyFormat(); err != nil {
			return nil, err
		}
	}
	body := rq.Ctx.PostBody()
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, web.InvalidField("body", "a body is required")
	}
	if *turn, err = rq.AcquireDecodeSlot(format); err != nil {
		return nil, err
	}
	if turn.IsSmallBody() {
		defer turn.Release()
	}
	if a.isBatch {
		err = a.readBatch(body)
	} else {
		err = a.readText(body, format)
	}
	if err != nil {
		return nil, err
	}
	if err := a.readVersion(rq); err != nil {
		return nil, err
	}
	wrong := a.Duplicates()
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
	for i := range a.Clusters {
		a.targets.Add(a.Clusters[i].Name, a.Clusters[i].Environments)
	}
	return a, mayApply(rq, a)
}

func (a *applyRequest) readText(body []byte, format model.Format) error {
	documents, err := model.DecodeManifestsToApply(body, format)
	if err != nil {
		return err
	}
	a.Grow(documents)
	for i := range documents {
		m := &documents[i]
		if len(m.Projects) > 0 {
			return web.InvalidField(model.DocumentPath(m.Index)+": projects", "are accepted only by oprc-pm import")
		}
		a.add(m)
	}
	if a.Empty() {
		return web.InvalidField("body", "contains no package, deployment or cluster")
	}
	return nil
}

// add adds a document and remembers its position.
func (a *applyRequest) add(m *model.Manifest) {
	a.Add(*m)
	a.functions.Add(*m)
	if m.Package != nil {
		a.at["package/"+m.Package.Name] = objectSource{document: m}
	}
	for i := range m.Versions {
		a.at["version/"+m.Versions[i].VersionLabel()] = objectSource{document: m, path: "stored_version"}
	}
	for i := range m.Deployments {
		a.at["deployment/"+m.Deployments[i].Key] = objectSource{document: m, path: fmt.Sprintf("deployments[%d]", i)}
	}
	for i := range m.Clusters {
		a.at["cluster/"+m.Clusters[i].Name] = objectSource{document: m, path: fmt.Sprintf("clusters[%d]", i)}
	}
	for i := range m.RuntimeStates {
		a.at["runtime-state/"+m.RuntimeStates[i].Key] = objectSource{document: m, path: fmt.Sprintf("runtime_states[%d]", i)}
	}
	for _, field := range manifest.UnknownFields(model.DocumentPath(m.Index), *m) {
		a.unknown = append(a.unknown, field)
		a.problems = append(a.problems, model.Problem{
			Path: field.Where + ": " + field.Path, Message: "is not a known field and is ignored" + field.Hint,
			Line: m.LineOf(field.Path), Mistake: true,
		})
	}
}

// line returns the manifest line of an object's field, or of the nearest enclosing field.
func (a *applyRequest) line(id, field string) int {
	at := a.at[id]
	if at.document == nil {
		return 0
	}
	return at.document.LineOf(strings.TrimPrefix(at.path+"."+field, "."))
}

func (a *applyRequest) ineffective(id string, texts []string) {
	for _, text := range texts {
		a.problems = append(a.problems, model.Problem{Path: id, Message: text, Line: a.line(id, "")})
	}
}

// locate adds the position in the manifest to an error from the store.
func (a *applyRequest) locate(err error) error {
	if err == nil {
		return nil
	}
	refused := *web.AsModelError(err)
	a.Each(func(kind, name string) {
		id := kind + "/" + name
		if refused.Document != id {
			return
		}
		refused.Problems = slices.Clone(refused.Problems)
		if len(refused.Problems) == 0 {
			refused.Problems = []model.Problem{{Message: refused.Message}}
		}
		for i := range refused.Problems {
			p := &refused.Problems[i]
			p.Line = a.line(id, p.Path)
			p.Path = strings.TrimSuffix(id+": "+p.Path, ": ")
		}
	})
	return &refused
}

// withLines adds manifest line numbers to the problems of an error, whose paths must have the form "KIND/NAME: FIELD".
func (a *applyRequest) withLines(err error) error {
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
func mayApply(rq web.Request, a *applyRequest) error {
	caller := rq.Authorization().Caller
	if caller == nil {
		return nil
	}
	for _, kind := range []struct {
		name     string
		count    int
		resource access.Resource
	}{
		{"clusters", len(a.Clusters), access.Clusters},
		{"packages", len(a.Packages) + len(a.Versions), access.Packages},
		{"deployments", len(a.Deployments) + len(a.Deletions), access.Deployments},
		{"runtime states", len(a.RuntimeStates), access.RuntimeStates},
	} {
		if kind.count == 0 {
			continue
		}
		if err := rq.Authorize(caller, asWriteTo(rq, kind.resource).Route); err != nil {
			rq.Node.Counters.Refusals[web.RefusalNoPermission].Inc()
			refused := *web.AsModelError(err)
			refused.Message = "the text describes " + kind.name + ": " + refused.Message
			return &refused
		}
	}
	return nil
}

// asWriteTo returns a copy of the request that is authorized as a write to the given kind of resource. If the caller
// loses that right before the change is made, the change fails.
func asWriteTo(rq web.Request, resource access.Resource) web.Request {
	route := *rq.Route
	route.Resource, route.Verb = resource, access.Write
	rq.Route = &route
	return rq
}
