package documents

import (
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// CreatePackage answers POST /api/v1/packages.
func CreatePackage(rq web.Request) error {
	return storePackage(rq, "", storage.Create)
}

// UpdatePackage answers POST /api/v1/packages/{name}.
func UpdatePackage(rq web.Request, name string) error {
	return storePackage(rq, name, storage.Update)
}

// PutPackage answers PUT /api/v1/packages/{name}.
func PutPackage(rq web.Request, name string) error {
	return storePackage(rq, name, storage.Upsert)
}

// storePackage stores the package in the body. If inPath is not empty, the package must have that
// name. Embedded deployments are validated, and stored as deployments if ?apply_deployments= or the
// configuration enables that. Otherwise they are dropped with a warning. ?take_over=true takes over
// embedded deployments that belong to another package. With ?force=true, deployed classes may be
// removed, and values that no cluster can run are kept. With ?dry_run=true nothing is stored.
func storePackage(rq web.Request, inPath string, mode storage.PutMode) error {
	key, pre, err := rq.PutOptions()
	if err != nil {
		return err
	}
	q, err := readPackageWriteQuery(rq)
	if err != nil {
		return err
	}
	pkg, err := web.DecodeBody(rq, model.DecodePackage)
	if err = allowStored(rq, err, q.force, storage.PackagePrefix, pkg.Name); err != nil {
		return err
	}
	if inPath != "" {
		if err := web.RequireMatchingName("name", pkg.Name, inPath); err != nil {
			return err
		}
	}
	if pre, err = pre.Resolve(rq, storage.PackagePrefix, pkg.Name); err != nil {
		return err
	}
	if mode, err = pre.PutMode(mode); err != nil {
		return err
	}
	if mode != storage.Create && isFromPlatform(rq) {
		if err := keepDefaultVolumes(rq, &pkg); err != nil {
			return err
		}
	}
	hasMistakes := !manifest.HasNoFunctionMistakes(&pkg)
	if hasMistakes || len(pkg.Deployments) > 0 {
		rq.WarnFunctionMistakes(model.Manifest{Package: &pkg, Deployments: pkg.Deployments})
	}
	rq.WarnIneffective(pkg.Ineffective())
	isDeployed := q.applyDeployments && len(pkg.Deployments) > 0 || mayBeDeployed(rq, pkg.Name)
	if isDeployed {
		if pkg.Disabled, err = keptDisabled(rq, pkg); err != nil {
			return err
		}
	}
	warnOfConstraints(rq, &pkg)
	deployments := pkg.Deployments
	pkg.Deployments = nil
	cmd, err := storage.NewPutPackage(pkg, mode, pre.Version)
	if err != nil {
		return err
	}
	cmd.Force = q.force
	var commands pinnedWrite
	var embedded []model.Deployment
	switch {
	case q.applyDeployments:
		embedded = deployments
		if commands, err = embeddedDeployments(rq, pkg, deployments, q.takeOver); err != nil {
			return err
		}
		if err := plans.ValidateRolloutChecks(rq, manifest.Set{Packages: []model.Package{pkg}, Deployments: embedded}, q.force); err != nil {
			return err
		}
		plans.WarnUnusedNames(rq, deployments...)
	case len(deployments) > 0 && !q.namesApplyDeployments:
		rq.Warn(fmt.Sprintf("deployments: %d embedded in the package, but not created; use ?apply_deployments=true to create them", len(deployments)))
	}
	if isDeployed || hasMistakes {
		if err := checkPackageWrite(rq, &pkg, embedded, cmd, commands); err != nil {
			return err
		}
	}
	if q.dryRun {
		return dryRunPackage(rq, cmd, commands, pre)
	}
	if len(commands.puts) > 0 {
		return storeTogether(rq, cmd, commands, key, pre)
	}
	res, err := rq.Apply(cmd, web.CommandID(key, ""))
	if err != nil {
		return pre.TranslateError(err)
	}
	rq.SetETag(res.ResourceVersion)
	return rq.AnswerJSON(web.CreatedOr200(res.Outcome), rq.WithWarnings(appendPackageAnswer(newAnswer(), pkg.Name, web.OutcomeText(res.Outcome), nil)))
}

// packageWriteQuery holds the query parameters of a write of one package. See storePackage for their meaning.
type packageWriteQuery struct {
	applyDeployments, force, dryRun, takeOver bool
	// namesApplyDeployments is true if the request has the parameter apply_deployments. Otherwise applyDeployments
	// comes from the node's configuration.
	namesApplyDeployments bool
}

func readPackageWriteQuery(rq web.Request) (q packageWriteQuery, err error) {
	if q.applyDeployments, q.namesApplyDeployments, err = rq.QueryBool("apply_deployments"); err != nil {
		return q, err
	}
	if !q.namesApplyDeployments {
		q.applyDeployments = rq.Node.LiveConfig.Load().ApplyDeployments
	}
	if q.force, _, err = rq.QueryBool("force"); err != nil {
		return q, err
	}
	if q.dryRun, _, err = rq.QueryBool("dry_run"); err != nil {
		return q, err
	}
	q.takeOver, _, err = rq.QueryBool("take_over")
	return q, err
}

// checkPackageWrite checks the rollout groups (deployments that roll out together) that the write of a package and its
// embedded deployments affects. It also checks the documents for likely mistakes.
func checkPackageWrite(rq web.Request, pkg *model.Package, deployments []model.Deployment, cmd storage.PutPackage, embedded pinnedWrite) error {
	written := manifest.Set{Packages: []model.Package{*pkg}, Deployments: deployments}
	if err := plans.CheckGroups(rq, written); err != nil {
		return err
	}
	return refuseMistakes(rq, written, plans.AsOne(embedded.commands(cmd)))
}

// mayBeDeployed reports whether this node's copy of the state, which may be stale, has a deployment of the package. It
// also returns true if the read fails.
func mayBeDeployed(rq web.Request, pkg string) (found bool) {
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ByPackage.Scan(r, pkg, "", func(string) (bool, error) {
			found = true
			return false, nil
		})
	})
	return found || err != nil
}

// embeddedDeployments builds the commands for a package's embedded deployments, before anything is
// stored.
func embeddedDeployments(rq web.Request, pkg model.Package, deployments []model.Deployment, takeOver bool) (pinnedWrite, error) {
	for i := range deployments {
		d := &deployments[i]
		if d.PackageName == "" {
			d.PackageName = pkg.Name
		}
		if d.PackageName != pkg.Name {
			return pinnedWrite{}, web.InvalidField(fmt.Sprintf("deployments[%d].package_name", i), "is %q, but the package is %q", d.PackageName, pkg.Name)
		}
		if err := keepPinnedClass(rq, d); err != nil {
			return pinnedWrite{}, err
		}
	}
	if len(deployments) == 0 {
		return pinnedWrite{}, nil
	}
	w, err := newPinnedWrite(rq, []model.Package{pkg}, deployments)
	for i := range w.puts {
		w.puts[i].KeepOwner = !takeOver
	}
	return w, err
}

// storedDeployment is an embedded deployment in the response to a package write.
type storedDeployment struct {
	key, status string
	generation  uint64
}

func appendPackageAnswer(dst []byte, id, status string, deployments []storedDeployment) []byte {
	dst = AppendOutcome(dst, id, status, OutcomeMessage("Package", status))
	if len(deployments) > 0 {
		dst = append(dst, `,"deployments":[`...)
		for i, d := range deployments {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `{"id":`...)
			dst = web.AppendJSONString(dst, d.key, false)
			dst = append(dst, `,"status":`...)
			dst = append(web.AppendJSONString(dst, d.status, false), `,"generation":`...)
			dst = append(strconv.AppendUint(dst, d.generation, 10), '}')
		}
		dst = append(dst, ']')
	}
	return append(dst, '}', '\n')
}

// AppendOutcome appends the start of the JSON response to a write, without the closing brace. It has the fields id,
// status and message, which existing clients expect.
func AppendOutcome(dst []byte, id, status, message string) []byte {
	dst = append(dst, `{"id":`...)
	dst = web.AppendJSONString(dst, id, false)
	dst = append(dst, `,"status":`...)
	dst = web.AppendJSONString(dst, status, false)
	dst = append(dst, `,"message":`...)
	return web.AppendJSONString(dst, message, false)
}

// OutcomeMessage returns the message of a write's response. For a change, it has the words of the platform's own
// Package Manager.
func OutcomeMessage(kind, status string) string {
	if status == "unchanged" {
		return kind + " is unchanged"
	}
	return kind + " " + status + " successfully"
}

// newAnswer allocates a buffer that is large enough for most responses to a write.
func newAnswer() []byte { return make([]byte, 0, 192) }

// DeletePackage answers DELETE /api/v1/packages/{name}.
func DeletePackage(rq web.Request, name string) error {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	cascade, given, err := rq.QueryBool("cascade")
	if err != nil {
		return err
	}
	if !given {
		cascade = rq.Node.LiveConfig.Load().DeleteCascade
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return deletionOfPackage(name, cascade).dryRun(rq)
	}
	if pre, err = pre.Resolve(rq, storage.PackagePrefix, name); err != nil {
		return err
	}
	if _, err := deletionOfPackage(name, cascade).commit(rq, web.CommandID(key, ""), pre); err != nil {
		return pre.TranslateError(err)
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}
