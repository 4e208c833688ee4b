package plan

import (
	"maps"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// wholeRevision returns what the dispatcher stores of a plan.
func wholeRevision(in Input, p Plan) model.Revision {
	d := in.Deployment
	d.Functions, d.ODGM, d.EnvOverrides = p.Functions, p.Grid, p.Overrides
	return model.Revision{Revision: 1, Template: p.Template, Deployment: d, Bindings: p.Bindings, Class: &p.ClassSpec}
}

func withMethods(function string, names ...string) model.Package {
	p := shop("img")
	p.Functions[0].Key, p.Classes[0].FunctionBindings = function, nil
	for _, name := range names {
		p.Classes[0].FunctionBindings = append(p.Classes[0].FunctionBindings, model.FunctionBinding{Name: name, FunctionKey: function})
	}
	p.SetDefaults()
	return p
}

func TestARollbackRestoresTheUnits(t *testing.T) {
	t.Parallel()
	in := input(cart("a"), named("a")...)
	in.Package = withMethods("F", "add", "pay")
	good := mustMake(t, in)
	revision := wholeRevision(in, good)
	for name, pkg := range map[string]model.Package{
		"a renamed function": withMethods("G", "add", "pay"),
		"a dropped method":   withMethods("F", "add"),
		"another order":      withMethods("G", "pay", "add"),
	} {
		next := in
		next.Package = pkg
		rejected := wholeRevision(next, mustMake(t, next))
		next.Deployment, next.LastRevision = revision.Restore(&in.Deployment), &rejected
		if back := mustMake(t, next); back.Template != good.Template || !maps.Equal(unitIDs(back), unitIDs(good)) {
			t.Errorf("%s: got units %v, want %v", name, unitIDs(back), unitIDs(good))
		}
	}
}

func TestCompleteNeverGuesses(t *testing.T) {
	t.Parallel()
	in := input(cart("a"), named("a")...)
	in.Package, in.Deployment.Project = withMethods("F", "add", "pay"), "shop"
	in.Package.Functions[0].Secrets = []string{"db"}
	in.Clusters[0].AccessUndetected = true
	old := wholeRevision(in, mustMake(t, in))
	old.Class, old.Deployment.Project = nil, ""
	changed, reordered := withMethods("F", "add").Classes[0], withMethods("F", "pay", "add").Classes[0]
	if got, known := Complete(old, "shop", changed); known || got.Class != nil {
		t.Errorf("another class: got %+v", got.Class)
	}
	got, known := Complete(old, "shop", changed, reordered)
	if !known || !slices.Equal(namesOf(got.Class.FunctionBindings), old.Bindings) {
		t.Errorf("got %+v, want the bindings %v", got.Class, old.Bindings)
	}
}

// Fault: A deployment lists its own functions, and the class binds another one.
// Expected: The change is refused, unless the deployment is new or already had such a method.
func TestAMethodWithoutAFunction(t *testing.T) {
	t.Parallel()
	in := input(cart("a"), named("a")...)
	in.Package = withMethods("F", "add")
	in.Deployment.Functions = in.Package.FunctionsOf("Cart")
	served := wholeRevision(in, mustMake(t, in))

	in.Package = withMethods("G", "add")
	first := mustMake(t, in)
	contains(t, first.MethodsWarning(), "none of them serves add")
	in.LastRevision = &served
	_, _ = fails(t, in, ReasonFunctionNotFound)

	unserved := wholeRevision(in, first)
	in.LastRevision = &unserved
	mustMake(t, in)
	unserved.Class = nil // as release 0.9 stored it
	if upgraded := mustMake(t, in); !maps.Equal(unitIDs(upgraded), unitIDs(first)) {
		t.Errorf("got units %v, want %v", unitIDs(upgraded), unitIDs(first))
	}
}
