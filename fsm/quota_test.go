package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// usageIn is what is counted of projects, as one text.
func usageIn(t testing.TB, r storage.Reader) string {
	t.Helper()
	var counts strings.Builder
	err := storage.ScanPrefix(r, []byte("access/usage/"), func(key, value []byte) (bool, error) {
		fmt.Fprintf(&counts, "%s %s\n", key, value)
		return true, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return counts.String()
}

// checkUsage compares what is counted of projects with a count of all documents; without
// projects there must be none.
func checkUsage(t testing.TB, r storage.Reader) {
	t.Helper()
	got, projects := usageIn(t, r), 0
	err := storage.ScanPrefix(r, []byte("access/projects/"), func(_, _ []byte) (bool, error) {
		projects++
		return false, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got == "" && projects == 0 {
		return
	}
	again := overlay.New(r)
	if err := storage.RecountUsage(again); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(usageIn(t, again), got); diff != "" {
		t.Errorf("what projects hold (-documents +counted):\n%s", diff)
	}
}

// bound gives a project limits.
func (s *sender) bound(t *testing.T, name string, limits model.ProjectLimits) {
	t.Helper()
	seen, err := storage.AccessIndex(s.tree)
	if err != nil {
		t.Fatal(err)
	}
	record, err := storage.NewProjectRecord(model.Project{Name: name, Limits: &limits})
	if err != nil {
		t.Fatal(err)
	}
	if got := s.send(storage.Request{Command: storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}}); got.Code != "" {
		t.Fatalf("set limits: %+v", got)
	}
}

func withVersion(c storage.PutPackage, version string) storage.PutPackage {
	c.Document = append(bytes.Clone(c.Document), fmt.Sprintf(`,"version":%q`, version)...)
	return c
}

// TestProjectsDoNotGrowBeyondTheirBounds: each way to make a project grow is refused once it is
// full, and what does not make it grow is not.
func TestProjectsDoNotGrowBeyondTheirBounds(t *testing.T) {
	t.Parallel()
	deployment := func(change func(*model.Deployment)) storage.PutDeployment {
		d := model.Deployment{Key: "shop-dep", PackageName: "shop-pkg", ClassKey: "main", TargetEnvs: []string{"east"}}
		change(&d)
		return encodeDeployment(t, d)
	}
	changed := withVersion(namedPackage(t, "shop-pkg"), "2")
	more := deployment(func(d *model.Deployment) { d.TargetEnvs = []string{"east", "west"} })
	less := deployment(func(d *model.Deployment) { d.TargetEnvs = nil })
	paused := deployment(func(d *model.Deployment) { d.Rollout = &model.Rollout{Paused: true, LoseObjects: "a}b"} })
	taken := deployCommand(t, "bank-dep", "shop-pkg", "east")
	all := func(commands ...storage.Command) storage.Command { return storage.Together{Commands: commands} }
	for name, tt := range map[string]struct {
		request storage.Request
		// field that the refusal names; "": it is accepted.
		field string
	}{
		"new package":                   {in("shop", namedPackage(t, "new")), "limits.packages"},
		"new package by an admin":       {in("shop,default", namedPackage(t, "new")), "limits.packages"},
		"new deployment":                {in("shop", deployCommand(t, "new", "shop-pkg", "east")), "limits.deployments"},
		"new runtime state":             {in("shop", stateCommand(t, "s", "UP")), "limits.bytes"},
		"longer package":                {in("shop", changed), "limits.bytes"},
		"longer deployment":             {storage.Request{Command: more}, "limits.bytes"},
		"deployment of another project": {storage.Request{Command: taken}, "limits.deployments"},
		"taken over with its units":     {storage.Request{Command: storage.TakeOver{Deployment: deployCommand(t, "new", "shop-pkg", "east"), Units: storage.RecordUnitStatus{Deployment: "new"}}}, "limits.deployments"},
		"several, one too many":         {in("shop", all(namedPackage(t, "shop-pkg"), namedPackage(t, "new"))), "limits.packages"},
		"several, longer":               {in("shop", all(changed, paused)), "limits.bytes"},
		"several, longer and shorter":   {in("shop", all(withVersion(namedPackage(t, "shop-pkg"), ""), less)), ""},
		"the same":                      {in("shop", namedPackage(t, "shop-pkg")), ""},
		"shorter deployment":            {in("shop", less), ""},
		"paused deployment":             {in("shop", paused), ""},
		"deletion":                      {in("shop", storage.DeletePackage{Name: "shop-pkg", Cascade: true}), ""},
		"in another project":            {in("bank", namedPackage(t, "new")), ""},
		"in the default project":        {storage.Request{Command: namedPackage(t, "new")}, ""},
		"move into it":                  {storage.Request{Command: storage.MovePackages{Names: []string{"bank-pkg"}, Project: "shop"}}, "limits.packages"},
		"move out of it":                {storage.Request{Command: storage.MovePackages{Names: []string{"shop-pkg"}, Project: "bank"}}, ""},
		"by a leader itself":            {storage.Request{Command: more, LeaderTerm: 1}, ""},
	} {
		s := withProjects(t)
		held, err := storage.ReadUsage(s.tree, "shop")
		if err != nil || held.Packages != 1 || held.Deployments != 1 || held.Bytes < 100 {
			t.Fatalf("the project holds %+v (%v)", held, err)
		}
		s.bound(t, "shop", model.ProjectLimits(held))
		before := usageIn(t, s.tree)
		got := s.send(tt.request)
		switch {
		case tt.field == "" && got.Code != "":
			t.Errorf("%s: refused: %+v", name, got)
		case tt.field == "":
		case got.Code != model.CodeForbidden || len(got.Problems) != 1 || got.Problems[0].Path != tt.field:
			t.Errorf("%s: got %+v, want a refusal that names %s", name, got, tt.field)
		case usageIn(t, s.tree) != before:
			t.Errorf("%s: it was refused, and counted", name)
		}
		checkUsage(t, s.tree)
	}
}

// TestFullProjects: a limit below the current usage removes nothing, and raising the limit lets the
// same request through.
func TestFullProjects(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	s.bound(t, "shop", model.ProjectLimits{Packages: 1, Bytes: 1})
	request := in("shop", namedPackage(t, "new"))
	request.ID = "once"
	if got := s.send(request); got.Code != model.CodeForbidden || !strings.Contains(got.Message, "has 1 package and may have 1") || !strings.Contains(got.Message, "oprc-pm project set shop --max-packages") {
		t.Errorf("got %+v", got)
	}
	if got := s.send(in("shop", deployCommand(t, "shop-dep", "shop-pkg"))); got.Code != "" {
		t.Errorf("a shorter deployment, in a project that is too large: %+v", got)
	}
	s.bound(t, "shop", model.ProjectLimits{Packages: 2})
	if got := s.send(request); got.Code != "" || got.Duplicate {
		t.Errorf("sent again after the bound was raised: %+v", got)
	}
	s.bound(t, model.DefaultProject, model.ProjectLimits{Packages: 1})
	s.send(storage.Request{Command: namedPackage(t, "first")})
	if got := s.send(storage.Request{Command: namedPackage(t, "second")}); got.Code != model.CodeForbidden {
		t.Errorf("beyond the bound of the default project: %+v", got)
	}
	checkUsage(t, s.tree)
}

// TestNothingIsCountedWithoutProjects: releases that do not count must have the same state. What
// is there when the first project is made is counted then.
func TestNothingIsCountedWithoutProjects(t *testing.T) {
	t.Parallel()
	s := newSender(t)
	s.send(storage.Request{Command: namedPackage(t, "old")})
	s.send(storage.Request{Command: deployCommand(t, "old-dep", "old")})
	grant, err := storage.NewGrantRecord(model.Grant{Principal: "token:a", Role: model.RoleAdmin, Project: model.AllProjects})
	if err != nil {
		t.Fatal(err)
	}
	s.send(storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{grant}}})
	if got := usageIn(t, s.tree); got != "" {
		t.Errorf("without projects there are counts: %s", got)
	}
	s.bound(t, "shop", model.ProjectLimits{Packages: 1})
	held, err := storage.ReadUsage(s.tree, "")
	if err != nil || held.Packages != 1 || held.Deployments != 1 {
		t.Errorf("the default project holds %+v (%v)", held, err)
	}
	checkUsage(t, s.tree)
}

// TestProjectsAreDeletedEmpty: a project cannot be deleted while it has objects. Runtime states,
// which users cannot delete, are deleted with it.
func TestProjectsAreDeletedEmpty(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	remove := func(want string) {
		t.Helper()
		seen, err := storage.AccessIndex(s.tree)
		if err != nil {
			t.Fatal(err)
		}
		got := s.send(storage.Request{Command: storage.DeleteAccess{Seen: seen, Keys: []string{storage.ProjectRecord("shop")}}})
		if want == "" && got.Code != "" || want != "" && (got.Code != model.CodeConflict || !strings.Contains(got.Message, want)) {
			t.Errorf("delete the project: got %+v, want %q", got, want)
		}
	}
	s.send(in("shop", stateCommand(t, "s", "UP")))
	s.send(storage.Request{Command: storage.RecordEvents{Events: []model.Event{
		{At: time.Unix(1, 0), Type: model.EventNormal, Kind: model.EventAboutPackage, Name: "shop-pkg", Reason: "Told", Message: "of the shop"},
		{At: time.Unix(1, 0), Type: model.EventNormal, Kind: model.EventAboutPackage, Name: "bank-pkg", Reason: "Told", Message: "of the bank"},
	}}})
	remove("1 package, 1 deployment")
	s.send(in("shop", storage.DeletePackage{Name: "shop-pkg", Cascade: true}))
	g := model.Grant{Principal: "token:a", Role: model.RoleViewer, Project: "shop"}
	grant, err := storage.NewGrantRecord(g)
	if err != nil {
		t.Fatal(err)
	}
	seen, err := storage.AccessIndex(s.tree)
	if err != nil {
		t.Fatal(err)
	}
	records := []storage.AccessRecord{grant}
	for id, project := range map[string]string{"a": "shop", "b": "bank", "c": ""} {
		token, err := storage.NewTokenRecord(model.AccessToken{ID: id, Project: project})
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, token)
	}
	s.send(storage.Request{Command: storage.PutAccess{Seen: seen, Records: records}})
	remove("1 grant")
	if seen, err = storage.AccessIndex(s.tree); err != nil {
		t.Fatal(err)
	}
	s.send(storage.Request{Command: storage.DeleteAccess{Seen: seen, Keys: []string{storage.GrantRecord(g.ID())}}})
	remove("")
	if state, err := s.tree.Get(storage.RuntimeStateKey("s")); state != nil || err != nil {
		t.Errorf("a runtime state is left: %s, %v", state, err)
	}
	if tokens, err := storage.ListTokens(s.tree); err != nil || len(tokens) != 2 || tokens[0].Project != "bank" || tokens[1].Project != "" {
		t.Errorf("the tokens that are left are %+v, %v", tokens, err)
	}
	events, err := storage.DecodeEvents(s.tree, storage.EventQuery{Reason: "Told"})
	if err != nil || len(events) != 2 || events[0].Project != model.AllProjects || events[1].Project != "bank" {
		t.Errorf("who is given a project of that name later is told %+v, %v", events, err)
	}
	if got := s.send(in("shop", namedPackage(t, "new"))); got.Code != model.CodeInvalid {
		t.Errorf("a package in a project that is gone: %+v", got)
	}
	checkUsage(t, s.tree)
}

// TestRestoreCountsWithoutProjects: a restore updates the usage counts even after the last project
// was deleted. Otherwise limits would be checked against the old counts.
func TestRestoreCountsWithoutProjects(t *testing.T) {
	t.Parallel()
	_, target, file := restoreWorlds(t)
	seen := func() (index uint64) {
		target.view(func(r storage.Reader) (err error) {
			index, err = storage.AccessIndex(r)
			return err
		})
		return index
	}
	project, err := storage.NewProjectRecord(model.Project{Name: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	target.must(storage.PutAccess{Seen: seen(), Records: []storage.AccessRecord{project}})
	target.must(storage.DeleteAccess{Seen: seen(), Keys: []string{project.Key}})
	c := target.stage("r", file, 1000)
	c.Force = true
	target.must(c)
	target.view(func(r storage.Reader) error {
		checkUsage(t, r)
		return nil
	})
}
