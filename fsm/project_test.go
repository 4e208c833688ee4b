package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// in limits a request to projects.
func in(projects string, command storage.Command) storage.Request {
	return storage.Request{Command: command, From: storage.From{By: model.ChangedBy{By: "token:a"}, Projects: projects}}
}

// withProjects has a package and a deployment in each of the projects shop and bank, and one
// package in the shared one.
func withProjects(t *testing.T) *sender {
	t.Helper()
	s := newSender(t)
	var put storage.PutAccess
	for _, name := range []string{"shop", "bank", model.SharedProject} {
		record, err := storage.NewProjectRecord(model.Project{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		put.Records = append(put.Records, record)
	}
	s.send(storage.Request{Command: put})
	s.send(storage.Request{Command: clusterCommand(t, "east", model.ManagedByAPI)})
	for _, name := range []string{"shop", "bank"} {
		s.send(in(name, namedPackage(t, name+"-pkg")))
		s.send(in(name, deployCommand(t, name+"-dep", name+"-pkg", "east")))
	}
	s.send(in(model.SharedProject, namedPackage(t, "base")))
	return s
}

// TestProjectsAreKeptApart: a request that is limited to some projects neither changes nor learns
// anything in other projects.
func TestProjectsAreKeptApart(t *testing.T) {
	t.Parallel()
	depending := func(name string, on ...string) storage.Command { return namedPackage(t, name, on...) }
	changed := namedPackage(t, "bank-pkg")
	changed.IfMatch = 99
	state := storage.UpdateRuntimeState{Key: "s", Document: []byte(`"key":"s"`)}
	for name, tt := range map[string]struct {
		request storage.Request
		want    model.Code
	}{
		"own package":                 {in("shop", depending("shop-pkg")), ""},
		"new package":                 {in("shop", namedPackage(t, "new")), ""},
		"new package, nobody said":    {in(",shop,bank", namedPackage(t, "new")), model.CodeInvalid},
		"new package of no project":   {in("none", namedPackage(t, "new")), model.CodeInvalid},
		"foreign package":             {in("shop", changed), model.CodeForbidden},
		"delete foreign package":      {in("shop", storage.DeletePackage{Name: "bank-pkg", IfMatch: 99}), model.CodeForbidden},
		"foreign deployment":          {in("shop", deployCommand(t, "bank-dep", "shop-pkg", "east")), model.CodeForbidden},
		"delete foreign deployment":   {in("shop", storage.DeleteDeployment{Key: "bank-dep", IfMatch: 99}), model.CodeForbidden},
		"deploy foreign package":      {in("shop", deployCommand(t, "new", "bank-pkg", "east")), model.CodeNotFound},
		"several projects":            {in(",bank,shop", storage.DeleteDeployment{Key: "bank-dep"}), ""},
		"depend on foreign package":   {in("shop", depending("new", "bank-pkg")), model.CodeInvalid},
		"depend on shared package":    {in("shop", depending("new", "base")), ""},
		"everywhere":                  {storage.Request{Command: storage.DeletePackage{Name: "bank-pkg", Cascade: true}}, ""},
		"new state":                   {in("shop", state), ""},
		"new script":                  {in("shop", storage.PutScript{Package: "new", Class: "C", Document: state.Document}), ""},
		"script of foreign package":   {in("shop", storage.PutScript{Package: "bank-pkg", Class: "C", Document: state.Document}), model.CodeForbidden},
		"at once, with a foreign one": {in("shop", storage.Together{Commands: []storage.Command{namedPackage(t, "new"), changed}}), model.CodeForbidden},
	} {
		s := withProjects(t)
		got := s.send(tt.request)
		if got.Code != tt.want {
			t.Errorf("%s: got %+v, want %q", name, got, tt.want)
		}
		if strings.Contains(got.Message, "version") {
			t.Errorf("%s: the rejection tells of the document: %s", name, got.Message)
		}
	}
	s := withProjects(t)
	s.send(in("shop", depending("shop-pkg", "base")))
	got := s.send(in(model.SharedProject, storage.DeletePackage{Name: "base"}))
	if got.Code != model.CodeConflict || strings.Contains(got.Message, "shop") || !strings.Contains(got.Message, "1 package of other projects") {
		t.Errorf("deleting what others depend on: %+v", got)
	}
}

// TestProjectsStay: an object keeps its project, whoever changes it, and watchers see the project.
func TestProjectsStay(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	project := func(when string, key []byte, want string) {
		t.Helper()
		document, err := s.tree.Get(key)
		if err != nil || storage.ProjectOf(document) != want {
			t.Errorf("%s: %s is in %q, want %q (%v)\n%s", when, key, storage.ProjectOf(document), want, err, document)
		}
	}
	c := namedPackage(t, "shop-pkg")
	c.Document = append(c.Document, `,"version":"2"`...)
	s.send(storage.Request{Command: c})
	project("changed by who may do everything", storage.PackageKey("shop-pkg"), "shop")
	record := recordPut("shop-dep", 1, running("shop-dep", "east", "u1"))
	record.Observed = &model.DeploymentObserved{ObservedGeneration: 1}
	record.Events = []model.Event{{At: time.Unix(1, 0), Kind: model.EventAboutDeployment, Name: "shop-dep", Reason: "Placed", Message: `,"project":"bank"`}}
	s.index++
	_, events, err := s.machine.Apply(s.tree, s.index, 1, []storage.Proposal{{Request: storage.Request{Command: record}, At: noon}})
	if err != nil {
		t.Fatal(err)
	}
	project("observed", storage.DeploymentKey("shop-dep"), "shop")
	for _, event := range events {
		if event.Project != "shop" {
			t.Errorf("the change of %s %s is announced for %q", event.Kind, event.Key, event.Project)
		}
	}
	if len(events) != 3 {
		t.Errorf("got %d changes, want those of unit, event and deployment", len(events))
	}
	s.send(storage.Request{Command: deployCommand(t, "shop-dep", "bank-pkg", "east")})
	project("taken over", storage.DeploymentKey("shop-dep"), "bank")
	s.send(storage.Request{Command: storage.RecordEvents{Events: []model.Event{{At: time.Unix(1, 0), Kind: model.EventAboutDeployment, Name: "gone", Reason: "Lost"}}}})
	newest, err := storage.DecodeEvents(s.tree, storage.EventQuery{NewestFirst: true, Limit: 2})
	if err != nil || len(newest) != 2 || newest[0].Project != model.AllProjects || newest[1].Project != "shop" {
		t.Errorf("got events %+v (%v), want one for who may read everything and one of the shop", newest, err)
	}
}

// TestPackagesAfterOthersOfTheirName: a terminating deployment of an earlier package with the same
// name stays in its old project. Changes to the new package are reported in that package's project.
func TestPackagesAfterOthersOfTheirName(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	s.send(storage.Request{Command: storage.RecordUnitStatus{Deployment: "shop-dep", Generation: 1, Put: []model.UnitStatus{{ID: "u", DeploymentKey: "shop-dep", Cluster: "east"}}}})
	for _, request := range []storage.Request{in("shop", storage.DeletePackage{Name: "shop-pkg", Cascade: true}), in("bank", namedPackage(t, "shop-pkg"))} {
		if got := s.send(request); got.Code != "" {
			t.Fatalf("%+v: %+v", request.Command, got)
		}
	}
	if got := s.send(storage.Request{Command: storage.MovePackages{Names: []string{"shop-pkg"}, Project: model.SharedProject}}); got.Code != "" {
		t.Fatalf("move the second: %+v", got)
	}
	if left, err := s.tree.Get(storage.DeploymentKey("shop-dep")); err != nil || storage.ProjectOf(left) != "shop" {
		t.Errorf("the deployment of the first went along to project %q, %v", storage.ProjectOf(left), err)
	}
	s.send(storage.Request{Command: storage.MovePackages{Names: []string{"shop-pkg"}, Project: "bank"}})
	s.index++
	results, events, err := s.machine.Apply(s.tree, s.index, 1, []storage.Proposal{{Request: in("bank", storage.DeletePackage{Name: "shop-pkg"}), At: noon}})
	if err != nil || results[0].Code != "" || len(events) != 1 {
		t.Fatalf("delete the second: %+v, %+v, %v", results, events, err)
	}
	if events[0].Project != "bank" {
		t.Errorf("that it is gone is told in project %q, want bank", events[0].Project)
	}
}
