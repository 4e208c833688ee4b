package plans

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ValidateRolloutChecks validates the rollout checks of the deployments in set. Such a check is a method call that must
// succeed before a rollout goes on. A check whose method could never be called is refused, unless force is set. A check
// that could reach the objects of another project is always refused, just as a user's call would be.
func ValidateRolloutChecks(rq web.Request, set manifest.Set, force bool) error {
	set.Deployments = slices.DeleteFunc(slices.Clone(set.Deployments), func(d model.Deployment) bool { return d.Check() == nil })
	if len(set.Deployments) == 0 {
		return nil
	}
	var problems []model.Problem
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		if problems, err = pinnedCheckProblems(r, &set); err != nil {
			return err
		}
		for i := range set.Deployments {
			d := &set.Deployments[i]
			pkg, err := r.Get(storage.PackageKey(d.PackageName))
			if err != nil {
				return err
			}
			if d.Project, _ = rq.ProjectLimit(storage.PutPackage{Name: d.PackageName}); pkg != nil { // the write reports the error
				d.Project = storage.ProjectOf(pkg)
			}
		}
		ofFollowers, err := set.CheckProblems(context.Background(), web.StoredDocuments{Reader: r})
		problems = append(problems, ofFollowers...)
		return err
	})
	if err == nil && !force {
		err = model.Invalid(problems)
	}
	for i := 0; err == nil && i < len(set.Deployments); i++ {
		err = CheckCollections(rq, &set.Deployments[i], set.Deployments[i].Collections()[0])
	}
	return err
}

// pinnedCheckProblems is manifest.Set.CheckProblems for the deployments that will be pinned. It gives each deployment
// in set its stored pin.
func pinnedCheckProblems(r storage.Reader, set *manifest.Set) (problems []model.Problem, _ error) {
	for i := range set.Deployments {
		d := &set.Deployments[i]
		stored, _, err := web.ReadDeployment(r, d.Key)
		if err != nil {
			return nil, err
		}
		if d.PackageVersion != model.Latest {
			d.Inherit(&stored)
		}
		if d.Pin() == "" {
			continue
		}
		version, err := storage.DecodePackageFor(r, d)
		if err != nil {
			return nil, err
		}
		written := slices.Concat(set.Versions, set.Packages)
		if at := slices.IndexFunc(written, func(p model.Package) bool { return p.Name == d.PackageName && p.VersionName() == d.Pin() }); version == nil && at >= 0 {
			version = &written[at]
		}
		if problem := d.CheckProblem(cmp.Or(version, &model.Package{})); problem != nil {
			problem.Path = "deployment/" + d.Key + ": " + problem.Path
			problems = append(problems, *problem)
		}
	}
	return problems, nil
}

// checkMark is the JSON text that the document of each deployment with a rollout check contains.
var checkMark = []byte(`"check":{`)

// brokenChecks calls visit for each stored deployment whose rollout check the new version of a package would break.
// skip must return true for the deployments that the write deletes, and for those that it stores, which
// ValidateRolloutChecks covers.
func brokenChecks(r storage.Reader, pkg *model.Package, skip func(key string) bool, visit func(key string, problem model.Problem)) error {
	return storage.ByPackage.Scan(r, pkg.Name, "", func(key string) (bool, error) {
		if skip(key) {
			return true, nil
		}
		problem, err := brokenCheck(r, key, pkg)
		if problem != nil {
			visit(key, *problem)
		}
		return true, err
	})
}

func brokenCheck(r storage.Reader, key string, after *model.Package) (*model.Problem, error) {
	document, err := r.Get(storage.DeploymentKey(key))
	if err != nil || !bytes.Contains(document, checkMark) {
		return nil, err
	}
	d, err := model.ParseDeployment(bytes.Clone(document))
	if err != nil || d.DeletionRequestedAt != nil || d.PackageVersion != "" {
		return nil, err
	}
	before, err := storage.DecodePackageFor(r, &d)
	if before == nil {
		return nil, err
	}
	return d.CheckLost(before, after), nil
}

// rolloutWarning says why a deployment's check or canaries would hold up its rollouts, or returns "".
func rolloutWarning(in plan.Input, made plan.Plan) string {
	var blind, warnings []string
	d := &in.Deployment
	canary := len(d.Rollout.Canaries()) == 0
	if len(made.Units) == 0 || canary && d.Check() == nil {
		return ""
	}
	for _, unit := range made.Units {
		at, known := slices.BinarySearchFunc(in.Clusters, unit.TargetCluster, func(c plan.Cluster, name string) int { return strings.Compare(c.Name, name) })
		if !known {
			continue
		}
		cluster := in.Clusters[at]
		canary = canary || d.Rollout.IsCanary(cluster.Name, cluster.Environments)
		if d.Check() != nil && !cluster.Capabilities.HasKubernetesAccess() && !cluster.AccessUndetected {
			blind = append(blind, cluster.Name)
		}
	}
	if len(blind) > 0 {
		warnings = append(warnings, "rollout.check needs access to the Kubernetes of "+model.NameList(blind)+", so a rollout waits there; see oprc-pm clusters access")
	}
	if !canary {
		warnings = append(warnings, "rollout.canary names none of the selected clusters, so each rollout waits for an approval without a canary")
	}
	return strings.Join(warnings, "; ")
}
