package manifest

import (
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// FunctionChecker finds two kinds of mistakes across any number of documents. The first is a function that has neither
// an image nor a module, which the platform refuses to run; a deployment may supply the code that its package leaves
// unset. The second is a function that a deployment names but its package doesn't define, which is taken for a
// misspelling.
type FunctionChecker struct {
	named namedFunctions
	found []withoutCode
	// given holds the functions for which a deployment supplies the code, as PACKAGE/FUNCTION.
	// PACKAGE/ stands for all of a package's functions.
	given map[string]bool
}

// withoutCode holds the functions of one package or deployment that have no code.
type withoutCode struct {
	kind, name string
	functions  []string
	line       int
}

// Add checks a document.
func (e *FunctionChecker) Add(m model.Manifest) {
	e.named.add(m)
	if m.Package != nil {
		one := withoutCode{kind: "package", name: m.Package.Name}
		for i := range m.Package.Functions {
			f := &m.Package.Functions[i]
			one.check(m, f.Key, f.ProvisionConfig, "functions[%d]", i)
		}
		e.add(one)
	}
	for i := range m.Deployments {
		e.deployment(m, i)
	}
}

func (e *FunctionChecker) deployment(m model.Manifest, i int) {
	d := &m.Deployments[i]
	for _, override := range d.EnvOverrides {
		if hasCode(override.ProvisionConfig) {
			e.give(d.PackageName, "")
			return
		}
		for _, f := range override.Functions {
			if hasCode(f.ProvisionConfig) {
				e.give(d.PackageName, "")
				return
			}
		}
	}
	one := withoutCode{kind: "deployment", name: d.Key}
	for n := range d.Functions {
		f := &d.Functions[n]
		one.check(m, f.FunctionKey, f.ProvisionConfig, "deployments[%d].functions[%d]", i, n)
		if hasCode(f.ProvisionConfig) {
			e.give(d.PackageName, f.FunctionKey)
		}
	}
	e.add(one)
}

func (e *FunctionChecker) add(one withoutCode) {
	if len(one.functions) > 0 {
		e.found = append(e.found, one)
	}
}

func (e *FunctionChecker) give(pkg, function string) {
	if e.given == nil {
		e.given = map[string]bool{}
	}
	e.given[pkg+"/"+function] = true
}

// check records a function if it has no code. path and at are a format string and its arguments, which give the
// function's location in the document.
func (w *withoutCode) check(m model.Manifest, function string, config *model.ProvisionConfig, path string, at ...any) {
	if hasCode(config) {
		return
	}
	if w.functions = append(w.functions, function); len(w.functions) == 1 {
		w.line = m.LineOf(fmt.Sprintf(path, at...))
	}
}

func hasCode(config *model.ProvisionConfig) bool {
	return config != nil && (config.ContainerImage != nil || config.WasmModuleURL != nil)
}

// Problems returns the problems in the documents. Functions with nothing to run give one problem
// per package or deployment, with their names in the path.
func (e *FunctionChecker) Problems() []model.Problem {
	problems := e.named.problems(e.named.defined)
	for _, one := range e.found {
		if left := e.left(one); len(left) > 0 {
			problems = append(problems, model.Problem{Path: one.kind + "/" + one.name + ": " + model.NameList(left), Message: nothingToRun, Line: one.line, Mistake: true})
		}
	}
	return problems
}

// left returns the functions in one that still have no code when the code that deployments supply is taken into
// account.
func (e *FunctionChecker) left(one withoutCode) (left []string) {
	for _, function := range one.functions {
		if one.kind != KindPackage || !e.given[one.name+"/"] && !e.given[one.name+"/"+function] {
			left = append(left, function)
		}
	}
	return left
}

// nothingToRun is the message about a function that has no code.
const nothingToRun = "nothing to run, since container_image or wasm_module_url is missing"
