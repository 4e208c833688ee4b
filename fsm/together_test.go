package fsm

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// classes is a put of a package with these classes.
func classes(t *testing.T, name string, keys ...string) storage.PutPackage {
	t.Helper()
	p := model.Package{Name: name}
	for _, key := range keys {
		p.Classes = append(p.Classes, model.Class{Key: key})
	}
	return pkgCommand(t, p)
}

func deployed(t *testing.T, key, pkg, class string) storage.PutDeployment {
	t.Helper()
	return encodeDeployment(t, model.Deployment{Key: key, PackageName: pkg, ClassKey: class})
}

func kept(c storage.PutDeployment) storage.PutDeployment {
	c.KeepOwner = true
	return c
}

// A deployment stays with its package, unless that is gone, it is on its way out, or somebody
// takes it over.
func TestDeploymentStaysWithItsPackage(t *testing.T) {
	t.Parallel()
	const owned = `"main" belongs to package "a", not to "b"`
	b := deployed(t, "main", "b", "C")
	for name, c := range map[string]struct {
		given   []storage.Command
		command storage.PutDeployment
		refused string
	}{
		"of another":         {command: kept(b), refused: owned},
		"taken over":         {command: b},
		"of its own":         {command: kept(deployed(t, "main", "a", "D"))},
		"new":                {command: kept(deployed(t, "other", "b", "C"))},
		"package gone":       {given: []storage.Command{storage.DeletePackage{Name: "a", Cascade: true}}, command: kept(b)},
		"being deleted":      {given: []storage.Command{recordPut("main", 1, running("main", "east", "u")), storage.DeleteDeployment{Key: "main"}}, command: kept(b)},
		"runs in a cluster":  {given: []storage.Command{recordPut("main", 1, running("main", "east", "u"))}, command: kept(b), refused: owned},
		"of another, merged": {given: []storage.Command{b}, command: kept(b)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.register("east")
			w.must(classes(t, "a", "C", "D"), classes(t, "b", "C"), deployed(t, "main", "a", "C"))
			w.must(c.given...)
			result := w.do(c.command)
			if c.refused == "" && result.Code != "" {
				t.Errorf("got %+v, want it accepted", result)
			}
			if want := "package_name: deployment " + c.refused; c.refused != "" && (result.Code != model.CodeConflict || result.Message != want) {
				t.Errorf("got %s %q, want %s %q", result.Code, result.Message, model.CodeConflict, want)
			}
		})
	}
}

// A group of changes is validated by its final result, and applied completely or not at all.
func TestTogether(t *testing.T) {
	t.Parallel()
	all := func(commands ...storage.Command) storage.Together { return storage.Together{Commands: commands} }
	for name, c := range map[string]struct {
		command storage.Together
		want    storage.Outcome
		refused string
	}{
		"a class is renamed":      {command: all(classes(t, "a", "New"), deployed(t, "one", "a", "New"), deployed(t, "two", "a", "New")), want: storage.Updated},
		"nothing changes":         {command: all(classes(t, "a", "Old"), deployed(t, "one", "a", "Old")), want: storage.Unchanged},
		"one is left behind":      {command: all(classes(t, "a", "New"), deployed(t, "one", "a", "New")), refused: `package "a": classes: class "Old" is missing but deployed (two)`},
		"one is left, by force":   {command: all(forced(classes(t, "a", "New")), deployed(t, "one", "a", "New")), want: storage.Updated},
		"the class is not there":  {command: all(classes(t, "a", "New"), deployed(t, "one", "a", "Nwe")), refused: `deployment "one": class_key: package "a" has no class "Nwe"`},
		"the class moves":         {command: all(classes(t, "b", "Old"), classes(t, "a"), deployed(t, "one", "b", "Old"), deployed(t, "two", "b", "Old")), want: storage.Updated},
		"it belongs to another":   {command: all(classes(t, "b", "Old"), kept(deployed(t, "one", "b", "Old"))), refused: `deployment "one": package_name: deployment "one" belongs to package "a", not to "b"`},
		"a package is not stored": {command: all(deployed(t, "one", "b", "Old")), refused: `deployment "one": package_name: package "b" does not exist`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.must(classes(t, "a", "Old"), deployed(t, "one", "a", "Old"), deployed(t, "two", "a", "Old"))
			before := w.digest()
			results, events := w.run(storage.Proposal{Request: storage.Request{Command: c.command}, At: noon})
			result := results[0]
			if c.refused != "" {
				if result.Message != c.refused || result.Code == "" {
					t.Errorf("got %s %q, want %q", result.Code, result.Message, c.refused)
				}
				if w.digest() != before || len(events) > 0 {
					t.Errorf("a refused change left a trace: %d events", len(events))
				}
				return
			}
			if result.Code != "" || result.Outcome != c.want {
				t.Errorf("got %+v, want outcome %d", result, c.want)
			}
			if changed := w.digest() != before; changed != (c.want == storage.Updated) || changed != (len(events) > 0) {
				t.Errorf("changed: %t, with %d events", changed, len(events))
			}
		})
	}
}
