package manifest

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// CheckProblems validates the rollout checks of the set's deployments. A rollout check is a method of the class that a
// rollout calls to test a new revision. The result has a problem for each check whose method could never be called. If
// the set has a deployment's package, that is used instead of the stored package.
func (s *Set) CheckProblems(ctx context.Context, c Stored) ([]model.Problem, error) {
	var problems []model.Problem
	described := s.PackagesByName()
	for i := range s.Deployments {
		d := &s.Deployments[i]
		if d.Check() == nil || d.Pin() != "" { // the server compares a pinned one with its version
			continue
		}
		var pkg model.Package
		var err error
		if p := described[d.PackageName]; p != nil {
			pkg = *p
		} else if pkg, err = c.GetPackage(ctx, d.PackageName); err != nil && model.CodeOf(err) != model.CodeNotFound {
			return nil, fmt.Errorf("read package/%s: %w", d.PackageName, err)
		}
		if problem := d.CheckProblem(&pkg); problem != nil {
			problem.Path = "deployment/" + d.Key + ": " + problem.Path
			problems = append(problems, *problem)
		}
	}
	return problems, nil
}
