package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// notInPackage is the text shared by all messages about undefined functions.
const notInPackage = " is not defined in package "

// namedFunctions holds the functions that deployments name, and those that packages define.
type namedFunctions struct {
	// defined holds the functions of each package in the documents.
	defined map[string]functionKeys
	named   []namedFunction
}

// functionKeys is the set of a package's functions. There may be thousands.
type functionKeys map[string]bool

// namedFunction is a function that a deployment names.
type namedFunction struct {
	deployment, pkg, function string
	// path is the location of the name in the deployment.
	path string
	line int
	// overridden is true for a name in env_overrides. Only that override is lost, and --strict has
	// always accepted it, so it is not reported as a mistake.
	overridden bool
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
		note := func(function, within string, at int) {
			if n.defined[d.PackageName][function] {
				return
			}
			path := fmt.Sprintf("%sfunctions[%d].function_key", within, at)
			n.named = append(n.named, namedFunction{d.Key, d.PackageName, function, path, m.LineOf(fmt.Sprintf("deployments[%d].%s", i, path)), within != ""})
		}
		for at, f := range d.Functions {
			note(f.FunctionKey, "", at)
		}
		for _, env := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
			for at, f := range d.EnvOverrides[env].Functions {
				note(f.FunctionKey, "env_overrides."+env+".", at)
			}
		}
	}
}

func keysOf(p *model.Package) functionKeys {
	keys := make(functionKeys, len(p.Functions))
	for i := range p.Functions {
		keys[p.Functions[i].Key] = true
	}
	return keys
}

// problems reports the functions that their package does not define. It skips packages that are not
// in defined. The first problems also list the known functions.
func (n *namedFunctions) problems(defined map[string]functionKeys) []model.Problem {
	const enough = 10
	var problems []model.Problem
	for _, one := range n.named {
		known, found := defined[one.pkg]
		if !found || known[one.function] {
			continue
		}
		message := fmt.Sprintf("function %q%s%s", one.function, notInPackage, one.pkg)
		if len(known) > 0 && len(problems) < enough {
			message += "; known: " + model.KnownNames(one.function, slices.Sorted(maps.Keys(known)))
		}
		problems = append(problems, model.Problem{Path: "deployment/" + one.deployment + ": " + one.path, Message: message, Line: one.line, Mistake: !one.overridden})
	}
	return problems
}

// StoredProblems returns the problems that involve stored packages that are not in the documents.
// It skips packages that the caller may not read.
func (e *Functions) StoredProblems(ctx context.Context, c Stored) []model.Problem {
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

// Misses reports whether the deployments name a function that p should define, and does not.
func (e *Functions) Misses(p *model.Package) bool {
	return len(e.named.problems(map[string]functionKeys{p.Name: keysOf(p)})) > 0
}

// TellsOfFunctions reports whether a server's warning is one that Functions also finds.
func TellsOfFunctions(warning string) bool {
	return strings.HasSuffix(warning, NothingToRun) || strings.Contains(warning, notInPackage)
}
