package httpapi

import (
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (s *Server) handleGetPackage(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	view, err := rq.queryView(viewFull, viewYAML)
	if err != nil {
		return err
	}
	if view == viewYAML {
		return rq.answerPackageYAML(name)
	}
	return rq.answerDocument("package", storage.PackagePrefix, name)
}

func (s *Server) handleCreatePackage(rq request) error {
	return rq.storePackage("", storage.Create)
}

func (s *Server) handleUpdatePackage(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	return rq.storePackage(name, storage.Update)
}

func (s *Server) handlePutPackage(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	return rq.storePackage(name, storage.Upsert)
}

// storePackage stores the package in the body. If inPath is not empty, the package must have that
// name. Embedded deployments are validated, and stored as deployments if ?apply_deployments= or the
// configuration enables that. Otherwise they are dropped with a warning. ?take_over=true takes over
// embedded deployments that belong to another package. With ?force=true, deployed classes may be
// removed, and values that no cluster can run are kept. With ?dry_run=true nothing is stored.
func (rq request) storePackage(inPath string, mode storage.PutMode) error {
	key, pre, err := rq.putOptions()
	if err != nil {
		return err
	}
	applyDeployments, given, err := rq.queryBool("apply_deployments")
	if err != nil {
		return err
	}
	if !given {
		applyDeployments = rq.s.live.Load().ApplyDeployments
	}
	force, _, err := rq.queryBool("force")
	if err != nil {
		return err
	}
	dryRun, _, err := rq.queryBool("dry_run")
	if err != nil {
		return err
	}
	takeOver, _, err := rq.queryBool("take_over")
	if err != nil {
		return err
	}
	pkg, err := decodeBody(rq, model.DecodePackage)
	if err = rq.allowStored(err, force, storage.PackagePrefix, pkg.Name); err != nil {
		return err
	}
	if inPath != "" {
		if err := requireName("name", pkg.Name, inPath); err != nil {
			return err
		}
	}
	if pre, err = pre.on(rq, storage.PackagePrefix, pkg.Name); err != nil {
		return err
	}
	if mode, err = pre.mode(mode); err != nil {
		return err
	}
	rq.warnFunctions(model.Manifest{Package: &pkg, Deployments: pkg.Deployments})
	rq.warnIneffective(pkg.Ineffective())
	deployments := pkg.Deployments
	pkg.Deployments = nil
	cmd, err := storage.NewPutPackage(pkg, mode, pre.version)
	if err != nil {
		return err
	}
	cmd.Force = force
	var commands []storage.PutDeployment
	switch {
	case applyDeployments:
		if commands, err = embeddedDeployments(pkg.Name, deployments, takeOver); err != nil {
			return err
		}
		if err := rq.refuseChecks(manifest.Set{Packages: []model.Package{pkg}, Deployments: deployments}, force); err != nil {
			return err
		}
		rq.warnUnusedNames(deployments...)
	case len(deployments) > 0 && !given:
		rq.warn(fmt.Sprintf("deployments: %d embedded in the package, but not created; use ?apply_deployments=true to create them", len(deployments)))
	}
	if dryRun {
		return rq.dryRunPackage(cmd, commands, pre)
	}
	if len(commands) > 0 {
		return rq.storeTogether(cmd, commands, key, pre)
	}
	res, err := rq.apply(cmd, requestID(key, ""))
	if err != nil {
		return pre.explain(err)
	}
	rq.setETag(res.ResourceVersion)
	return rq.answerJSON(createdOr200(res.Outcome), rq.withWarnings(appendPackageAnswer(newAnswer(), pkg.Name, outcomeWord(res.Outcome), nil)))
}

// embeddedDeployments builds the commands for a package's embedded deployments, before anything is
// stored.
func embeddedDeployments(pkg string, deployments []model.Deployment, takeOver bool) ([]storage.PutDeployment, error) {
	commands := make([]storage.PutDeployment, len(deployments))
	for i, d := range deployments {
		if d.PackageName == "" {
			d.PackageName, deployments[i].PackageName = pkg, pkg
		}
		if d.PackageName != pkg {
			return nil, invalidField(fmt.Sprintf("deployments[%d].package_name", i), "is %q, but the package is %q", d.PackageName, pkg)
		}
		cmd, err := storage.NewPutDeployment(d, 0, 0)
		if err != nil {
			return nil, err
		}
		cmd.KeepOwner = !takeOver
		commands[i] = cmd
	}
	return commands, nil
}

// storedDeployment is an embedded deployment in the response to a package write.
type storedDeployment struct {
	key, status string
	generation  uint64
}

func appendPackageAnswer(dst []byte, id, status string, deployments []storedDeployment) []byte {
	dst = appendOutcome(dst, id, status, "Package "+status+" successfully")
	if len(deployments) > 0 {
		dst = append(dst, `,"deployments":[`...)
		for i, d := range deployments {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `{"id":`...)
			dst = appendText(dst, d.key, false)
			dst = append(dst, `,"status":`...)
			dst = append(appendText(dst, d.status, false), `,"generation":`...)
			dst = append(strconv.AppendUint(dst, d.generation, 10), '}')
		}
		dst = append(dst, ']')
	}
	return append(dst, '}', '\n')
}

// appendOutcome begins the response to a write, in the format that existing clients expect.
func appendOutcome(dst []byte, id, status, message string) []byte {
	dst = append(dst, `{"id":`...)
	dst = appendText(dst, id, false)
	dst = append(dst, `,"status":`...)
	dst = appendText(dst, status, false)
	dst = append(dst, `,"message":`...)
	return appendText(dst, message, false)
}

// newAnswer allocates a buffer that is large enough for most responses to a write.
func newAnswer() []byte { return make([]byte, 0, 192) }

func (s *Server) handleDeletePackage(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	key, pre, err := rq.writeOptions()
	if err != nil {
		return err
	}
	cascade, given, err := rq.queryBool("cascade")
	if err != nil {
		return err
	}
	if !given {
		cascade = rq.s.live.Load().DeleteCascade
	}
	dryRun, _, err := rq.queryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return rq.dryRunDeletePackage(name, cascade)
	}
	if pre, err = pre.on(rq, storage.PackagePrefix, name); err != nil {
		return err
	}
	cmd := storage.DeletePackage{Name: name, IfMatch: pre.version, Cascade: cascade}
	if _, err := rq.apply(cmd, requestID(key, "")); err != nil {
		return pre.explain(err)
	}
	rq.ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}
