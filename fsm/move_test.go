package fsm

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// projectRecords makes projects.
func projectRecords(t testing.TB, names ...string) storage.PutAccess {
	t.Helper()
	var put storage.PutAccess
	for _, name := range names {
		record, err := storage.NewProjectRecord(model.Project{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		put.Records = append(put.Records, record)
	}
	return put
}

func TestMovePackages(t *testing.T) {
	t.Parallel()
	projects := projectRecords(t, "shop", "web", model.SharedProject)
	given := func(more ...storage.Command) []storage.Command { return append([]storage.Command{projects}, more...) }
	move := func(to string, names ...string) storage.MovePackages {
		return storage.MovePackages{Names: names, Project: to}
	}
	runMachineTests(t, []machineTest{
		{name: "ok_together", given: given(), command: move("shop", "app", "base"), want: storage.Updated},
		{name: "ok_there_already", given: given(), command: move(model.DefaultProject, "app", "base"), want: storage.Unchanged},
		{name: "ok_base_is_shared", given: given(move(model.SharedProject, "base")), command: move("shop", "app"), want: storage.Updated},
		{name: "ok_into_the_shared_one", given: given(), command: move(model.SharedProject, "base"), want: storage.Updated},
		{name: "ok_back", given: given(move("shop", "app", "base")), command: move(model.DefaultProject, "app", "base"), want: storage.Updated},
		{name: "ok_the_rest_follows", given: given(move(model.SharedProject, "base"), move("shop", "app")), command: move("shop", "base"), want: storage.Updated},
		{name: "err_depends", given: given(), command: move("shop", "app"), code: model.CodeConflict, message: `"app" depends on "base" of project "default"`},
		{name: "err_needed", given: given(), command: move("shop", "base"), code: model.CodeConflict, message: `"app" of project "default" depends on "base"`},
		{
			name: "err_shared_needs_shared", given: given(), command: move(model.SharedProject, "app"),
			code: model.CodeConflict, message: `"app" depends on "base" of project "default"`,
		},
		{
			name: "err_shared_is_needed", given: given(move(model.SharedProject, "base"), move("web", "app")), command: move("shop", "base"),
			code: model.CodeConflict, message: `"app" of project "web" depends on "base"`,
		},
		{name: "err_no_package", given: given(), command: move("shop", "app", "gone"), code: model.CodeNotFound, message: `"gone"`},
		{name: "err_no_project", given: given(), command: move("bank", "app"), code: model.CodeInvalid, path: "project", message: `"bank"`},
	})
}

// TestMoveTakesAllAlong: a moved package and its related objects change only their project and
// version. Objects of other owners with the same names are not moved.
func TestMoveTakesAllAlong(t *testing.T) {
	t.Parallel()
	s := withProjects(t)
	about := func(name string) storage.Command {
		return storage.RecordEvents{Events: []model.Event{{At: time.Unix(1, 0), Kind: model.EventAboutDeployment, Name: name, Reason: "Placed"}}}
	}
	for _, c := range []storage.Command{about("shop-dep"), about("bank-dep"), recordPut("shop-dep", 1, running("shop-dep", "east", "u1"))} {
		s.send(storage.Request{Command: c})
	}
	for _, of := range []string{"shop", "bank"} {
		s.send(in(of, storage.UpdateRuntimeState{Key: of + "-s", Document: []byte(`"key":"` + of + `-s","deployment_id":"shop-dep"`)}))
	}
	before := map[string]string{}
	documents := func(each func(key string, value []byte)) {
		err := s.tree.Scan(nil, nil, func(key, value []byte) (bool, error) {
			each(string(key), value)
			return true, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	documents(func(key string, value []byte) { before[key] = string(value) })
	if got := s.send(storage.Request{Command: storage.MovePackages{Names: []string{"shop-pkg"}, Project: "bank"}}); got.Outcome != storage.Updated {
		t.Fatalf("got %+v", got)
	}
	moved := map[string]bool{}
	documents(func(key string, value []byte) {
		if before[key] == string(value) {
			return
		}
		project := storage.ProjectOf(value)
		if storage.ResourceVersion(value) == 0 {
			project = storage.ProjectOfEvent(value)
		} else {
			was, now := splitStored(t, []byte(before[key])), splitStored(t, value)
			was.stamp.ResourceVersion = s.index
			if was.stamp != now.stamp || string(was.user) != string(now.user) || string(was.observed) != string(now.observed) {
				t.Errorf("%s changed from\n%s\nto\n%s", key, before[key], value)
			}
		}
		if project == "bank" {
			moved[key] = true
		}
	})
	for _, key := range []string{"packages/shop-pkg", "deployments/shop-dep", "events/00000000000000000001", "runtime_states/shop-s"} {
		if !moved[key] {
			t.Errorf("%s did not move", key)
		}
		delete(moved, key)
	}
	if len(moved) > 0 {
		t.Errorf("these moved, too: %v", moved)
	}
}

func splitStored(t *testing.T, document []byte) stored {
	t.Helper()
	a := applier{tx: overlay.New(oneDocument(document))}
	s, err := a.load([]byte("k"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// oneDocument is a state with one document under every key.
type oneDocument []byte

func (d oneDocument) Get([]byte) ([]byte, error) { return d, nil }
func (d oneDocument) Scan(_, _ []byte, _ func(key, value []byte) (bool, error)) error {
	return nil
}
