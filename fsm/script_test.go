package fsm

import (
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// TestScripts: a script is created, changed and deleted, and belongs to the owner of its package.
func TestScripts(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	put := func(projects, pkg, source string, want storage.Outcome, project string) {
		t.Helper()
		request := storage.Request{Command: storage.PutScript{Package: pkg, Class: "C", Document: []byte(source)}}
		if projects != "" {
			request = in(projects, request.Command)
		}
		if got := s.send(request); got.Outcome != want {
			t.Errorf("%s %q: %+v, want %d", pkg, source, got, want)
		}
		document, err := s.tree.Get(storage.ScriptKey(pkg, "C"))
		if err != nil || (document == nil) != (source == "") || storage.ProjectOf(document) != project {
			t.Errorf("%s is %s, %v", pkg, document, err)
		}
	}
	put("shop", "later", `"source":"1"`, storage.Created, "shop")
	put("shop", "later", `"source":"1"`, storage.Unchanged, "shop")
	put("bank", "later", `"source":"theirs"`, storage.Rejected, "shop")
	s.send(in("bank", namedPackage(t, "later")))
	put("bank", "later", `"source":"2"`, storage.Updated, "bank")
	put("", "later", `"source":"3"`, storage.Updated, "bank")
	put("", "later", "", storage.Deleted, "")
	put("", "later", "", storage.Unchanged, "")

	put("", "later", `"source":"4"`, storage.Created, "bank")
	s.send(storage.Request{Command: storage.DeletePackage{Name: "later"}})
	if document, err := s.tree.Get(storage.ScriptKey("later", "C")); err != nil || document != nil {
		t.Errorf("its package is gone, and the script is %s, %v", document, err)
	}
	if format, err := storage.Format(s.tree); err != nil || format < storage.ProjectsFormat {
		t.Errorf("releases that leave scripts behind read this state: format %d, %v", format, err)
	}
}

// TestScriptsGoWithTheirProject: a script whose package was never created is deleted with its
// project, because another team may recreate the project. A script whose package is now in another
// project stays.
func TestScriptsGoWithTheirProject(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	script := func(pkg string) storage.PutScript {
		return storage.PutScript{Package: pkg, Class: "C", Document: []byte(`"source":"1"`)}
	}
	for _, request := range []storage.Request{
		in("shop", script("never")), in("shop", script("shop-pkg")), in("bank", script("theirs")),
		{Command: storage.MovePackages{Names: []string{"shop-pkg"}, Project: "bank"}},
	} {
		if got := s.send(request); got.Code != "" {
			t.Fatalf("%+v: %+v", request.Command, got)
		}
	}
	seen, err := storage.AccessIndex(s.tree)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.send(storage.Request{Command: storage.DeleteAccess{Seen: seen, Keys: []string{storage.ProjectRecord("shop")}}}); got.Code != "" {
		t.Fatalf("delete the project: %+v", got)
	}
	for pkg, stays := range map[string]bool{"never": false, "shop-pkg": true, "theirs": true} {
		if document, err := s.tree.Get(storage.ScriptKey(pkg, "C")); err != nil || (document != nil) != stays {
			t.Errorf("the script of %s is %s, %v", pkg, document, err)
		}
	}
	if got := s.send(in("bank", script("never"))); got.Outcome != storage.Created {
		t.Errorf("another team's script of that name: %+v", got)
	}
}
