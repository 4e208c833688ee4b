package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// namedFunctions holds the functions that deployments name, and those that packages define.
type namedFunctions struct {
	// defined holds the functions of each package in the documents.
	defined map[string]functionKeys
	named   []namedFunction
}

// functionKeys holds a package's functions. There may be thousands.
type functionKeys map[string]*model.Function

// namedFunction is a function that a deployment names.
type namedFunction struct {
	deployment, pkg, function string
	// path is the location of the function's key in the deployment's document.
	path string
	line int
	// overridden is true if the function is named in env_overrides. A wrong name there only makes that override
	// ineffective, and validation has always accepted it, even with the flag --strict. So it is reported, but not as a
	// mistake.
	overridden bool
	// bare is true if the deployment gives the function no Secret at all.
	bare bool
}

func (n *namedFunctions) add(m model.Manifest) {
	if m.Package != nil {
		if n.defined == nil {
			n.defined = map[string]functionKeys{}
		}
		n.defined[m.Package.Name] = keysOf(m.Package)
	}
	for i := range m.Deployments {
		d := &m.Deployments[i]
		if d.PinnedClass() != nil {
			continue // the package may have dropped the functions of that revision
		}
		note := func(function, within string, at int, bare bool) {
			if f := n.defined[d.PackageName][function]; f != nil && (!bare || !hasSecrets(f)) {
				return
			}
			path := fmt.Sprintf("%sfunctions[%d].function_key", within, at)
			n.named = append(n.named, namedFunction{d.Key, d.PackageName, function, path, m.LineOf(fmt.Sprintf("deployments[%d].%s", i, path)), within != "", bare})
		}
		for at, f := range d.Functions {
			note(f.FunctionKey, "", at, isBare(d, f))
		}
		for _, env := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
			for at, f := range d.EnvOverrides[env].Functions {
				note(f.FunctionKey, "env_overrides."+env+".", at, false)
			}
		}
	}
}

func hasSecrets(f *model.Function) bool { return len(f.Secrets)+len(f.PullSecrets) > 0 }

// isBare reports whether a container function that a deployment lists gets no Kubernetes Secrets, not even from an
// override. It is false for a deployment that was rolled back, because such a deployment is meant to keep the functions
// of an earlier revision as they were.
func isBare(d *model.Deployment, f model.FunctionDeploymentSpec) bool {
	for _, override := range d.EnvOverrides {
		if override.Apply([]model.FunctionDeploymentSpec{f})[0].HasSecrets() {
			return false
		}
	}
	return !f.HasSecrets() && d.PinnedTo() == 0 && (f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL == nil)
}

func keysOf(p *model.Package) functionKeys {
	keys := make(functionKeys, len(p.Functions))
	for i := range p.Functions {
		keys[p.Functions[i].Key] = &p.Functions[i]
	}
	return keys
}

// problems reports two things about the functions that deployments name: that the package does not define the function,
// or that the deployment's version of the function lacks the Secrets that the package gives it. It skips packages that
// are not in defined.
func (n *namedFunctions) problems(defined map[string]functionKeys) []model.Problem {
	var problems []model.Problem
	for _, one := range n.named {
		known, found := defined[one.pkg]
		path, f := one.where(), known[one.function]
		if f != nil && one.bare && hasSecrets(f) {
			problems = append(problems, model.Problem{Path: path, Message: fmt.Sprintf("%q replaces the package's function, so it runs without the secrets and pull_secrets named there; "+
				"repeat them here, or use env_overrides", one.function), Line: one.line})
		}
		if !found || f != nil {
			continue
		}
		problems = append(problems, model.Problem{Path: path, Message: one.undefined(known, len(problems)), Line: one.line, Mistake: !one.overridden})
	}
	return problems
}

func (one namedFunction) where() string { return "deployment/" + one.deployment + ": " + one.path }

// undefined returns the message that the package lacks the function. earlier is the number of messages so far; from 10
// on, the message no longer lists the known functions.
func (one namedFunction) undefined(known functionKeys, earlier int) string {
	const enough = 10
	message := fmt.Sprintf("function %q is not defined in package %s", one.function, one.pkg)
	if len(known) > 0 && earlier < enough {
		message += "; known: " + model.KnownNames(one.function, slices.Sorted(maps.Keys(known)))
	}
	return message
}

// StoredProblems checks the deployments whose package is not among the added documents against the stored package, and
// returns the problems with the functions that they name. It skips packages that the caller may not read.
func (e *FunctionChecker) StoredProblems(ctx context.Context, c Stored) []model.Problem {
	stored := map[string]functionKeys{}
	asked := map[string]bool{}
	for _, one := range e.named.named {
		if _, described := e.named.defined[one.pkg]; described || asked[one.pkg] {
			continue
		}
		asked[one.pkg] = true
		if p, err := c.GetPackage(ctx, one.pkg); err == nil {
			stored[one.pkg] = keysOf(&p)
		}
	}
	return e.named.problems(stored)
}

// HasProblemsWith reports whether a deployment in the added documents names a function that p does not define, or drops
// the Secrets of one of p's functions.
func (e *FunctionChecker) HasProblemsWith(p *model.Package) bool {
	return len(e.named.problems(map[string]functionKeys{p.Name: keysOf(p)})) > 0
}
