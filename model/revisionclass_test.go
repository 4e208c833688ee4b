package model

import (
	"strings"
	"testing"
)

func tillClass(change func(*Class)) Class {
	class := Class{Key: "Till", FunctionBindings: []FunctionBinding{{Name: "a", FunctionKey: "F"}, {Name: "b", FunctionKey: "F"}}}
	change(&class)
	class.setDefaults()
	return class
}

func pinnedTill() Deployment {
	return Deployment{
		Key: "till", PackageName: "shops", ClassKey: "Till", Functions: []FunctionDeploymentSpec{{FunctionKey: "F"}},
		Rollout: &Rollout{ReturnTo: 1, PinnedClass: new(tillClass(func(*Class) {}))},
	}
}

func TestARevisionKnowsItsClass(t *testing.T) {
	t.Parallel()
	r := Revision{Template: "t", Class: new(tillClass(func(*Class) {}))}
	for name, test := range map[string]struct {
		change          func(*Class)
		runs, isPlanned bool
	}{
		"description": {func(c *Class) { c.Description = new("new") }, true, true},
		"order":       {func(c *Class) { c.FunctionBindings[0].Name, c.FunctionBindings[1].Name = "b", "a" }, true, true},
		"key specs":   {func(c *Class) { c.StateSpec = &StateSpecification{KeySpecs: []KeySpecification{{Name: "k"}}} }, true, true},
		"function":    {func(c *Class) { c.FunctionBindings[0].FunctionKey = "G" }, false, true}, // the template covers it
		"options":     {func(c *Class) { c.Options = map[string]string{"k": "v"} }, false, true},
		"persistent":  {func(c *Class) { c.StateSpec = &StateSpecification{Persistent: new(true)} }, false, false},
		"consistency": {func(c *Class) { c.StateSpec = &StateSpecification{ConsistencyModel: ConsistencyStrong} }, false, false},
	} {
		class := tillClass(test.change)
		if runs, isPlanned := r.Runs(class), r.IsPlannedAs("t", class); runs != test.runs || isPlanned != test.isPlanned {
			t.Errorf("%s: got %t and %t, want %t and %t", name, runs, isPlanned, test.runs, test.isPlanned)
		}
		if old := (Revision{Template: "t"}); old.Runs(class) || !old.IsPlannedAs("t", class) {
			t.Errorf("%s: a revision without a class must be judged by its template alone", name)
		}
	}
}

func TestKeepPinnedClass(t *testing.T) {
	t.Parallel()
	stored := pinnedTill()
	for name, test := range map[string]struct {
		change func(*Deployment)
		kept   bool
	}{
		"another target":   {func(d *Deployment) { d.TargetEnvs = []string{"a"} }, true},
		"the own file":     {func(d *Deployment) { d.Rollout, d.Functions = nil, nil }, false},
		"another revision": {func(d *Deployment) { d.Rollout.ReturnTo = 2 }, false},
		"other functions":  {func(d *Deployment) { d.Functions[0].FunctionKey = "G" }, false},
		"another package":  {func(d *Deployment) { d.PackageName = "other" }, false},
	} {
		d := pinnedTill()
		d.Rollout.PinnedClass = nil
		test.change(&d)
		if d.KeepPinnedClass(&stored); (d.PinnedClass() != nil) != test.kept {
			t.Errorf("%s: got class %v, want kept %t", name, d.PinnedClass(), test.kept)
		}
	}
}

func TestAPinnedClassNeedsReturnTo(t *testing.T) {
	t.Parallel()
	d := pinnedTill()
	d.Rollout.ReturnTo = 0
	if _, exists := d.ClassIn(&Package{}); exists {
		t.Error("the class counts without return_to")
	}
	if d.SetDefaults(); d.Rollout != nil {
		t.Errorf("got %+v, want no rollout", d.Rollout)
	}
}

func TestAPinnedClassIsValidated(t *testing.T) {
	t.Parallel()
	d := pinnedTill()
	if problems := d.Validate(); len(problems) > 0 {
		t.Fatalf("got %v, want no problem", problems)
	}
	d.Rollout.PinnedClass.Key, d.Rollout.PinnedClass.FunctionBindings[1].Name = "Other", "a"
	var paths []string
	for _, problem := range d.Validate() {
		paths = append(paths, problem.Path)
	}
	if got, want := strings.Join(paths, " "), "rollout.pinned_class.key rollout.pinned_class.function_bindings[1].name"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
