package storagetest

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var projectTests = []storeTest{
	{"projects/ok_changes_say_where", testProjects},
	{"projects/ok_nobody_passes_a_bound_together", testBounds},
}

// in limits a command to a project.
func (e *env) in(project string, c storage.Command) storage.Result {
	e.Helper()
	result, err := e.send(storage.Request{Command: c, From: storage.From{Projects: project}})
	if err != nil {
		e.Fatalf("apply %T in project %s: %v", c, project, err)
	}
	return result
}

// testProjects checks that every change names its project, even for objects that have no project of
// their own or are deleted with one that has. An object that moves appears as deleted to watchers
// that see only its old project.
func testProjects(e *env) {
	var records []storage.AccessRecord
	for _, name := range []string{"shop", "web"} {
		record, err := storage.NewProjectRecord(model.Project{Name: name})
		if err != nil {
			e.Fatal(err)
		}
		records = append(records, record)
	}
	first := e.accept(storage.PutAccess{Records: records})
	same(e, "format", storage.ProjectsFormat, read(e, storage.Format))
	e.register("east")
	e.in("shop", e.put(pkg{name: "p", classes: []string{"main"}}))
	e.in("shop", e.deploy(deployment{key: "d", pkg: "p", class: "main"}))
	e.in("shop", e.runtimeState("s", "up", 0))
	ref := storage.UnitRef{Cluster: "east", Unit: "u"}
	recorded := e.accept(storage.RecordUnitStatus{
		Deployment: "d", Generation: 1, Put: []model.UnitStatus{unit("d", ref.Cluster, ref.Unit, model.UnitRunning)},
		Revision: &model.Revision{Revision: 1, DeploymentKey: "d", Generation: 1, Deployment: model.Deployment{Key: "d"}},
		Events:   []model.Event{{At: time.Unix(1, 0), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: "d", Reason: "Placed"}},
	})
	all := e.watch(storage.WatchOptions{Since: first.Index, Moves: true})
	plain := e.watch(storage.WatchOptions{Since: recorded.Index})
	event, revision := fmt.Sprintf("%020d", 1), "d/"+fmt.Sprintf("%020d", 1)
	kinds := []string{"deployment d", "event " + event, "package p", "revision " + revision, "runtime_state s", "unit d/east/u"}
	want := func(what string, events []storage.Event, changes ...string) {
		e.Helper()
		var got []string
		for _, event := range events {
			if event.Kind != storage.KindCluster {
				got = append(got, fmt.Sprintf("%s %s %s %s>%s", event.Type, event.Kind, event.Key, event.Project, event.MovedTo))
			}
		}
		slices.Sort(got)
		slices.Sort(changes)
		same(e, what, changes, got)
	}
	each := func(format string) (changes []string) {
		for _, kind := range kinds {
			changes = append(changes, fmt.Sprintf(format, kind))
		}
		return changes
	}
	want("changes in a project", e.until(all, recorded.Index), each("put %s shop>")...)

	before := e.stamp(storage.DeploymentKey("d"))
	moved := e.outcome(storage.Updated, storage.MovePackages{Names: []string{"p"}, Project: "web"})
	want("a move", e.until(all, moved.Index), append(each("delete %s shop>web"), each("put %s web>")...)...)
	want("a move for those who see all", e.until(plain, moved.Index), each("put %s web>")...)
	before.ResourceVersion = moved.Index
	same(e, "stamp of a moved deployment", before, e.stamp(storage.DeploymentKey("d")))
	e.outcome(storage.Unchanged, storage.MovePackages{Names: []string{"p"}, Project: "web"})

	e.accept(storage.DeleteDeployment{Key: "d"})
	marked := e.accept(storage.Barrier{})
	e.until(all, marked.Index)
	gone := e.accept(storage.RecordUnitStatus{Deployment: "d", Generation: 2, Remove: []storage.UnitRef{ref}, Forget: true})
	want("the end of a deployment", e.until(all, gone.Index), "delete deployment d web>", "delete revision "+revision+" web>", "delete unit d/east/u web>")
}

// testBounds checks that a project never exceeds its limits while many writers fill it at once.
func testBounds(e *env) {
	limits := model.ProjectLimits{Packages: racers * 2}
	record, err := storage.NewProjectRecord(model.Project{Name: "shop", Limits: &limits})
	if err != nil {
		e.Fatal(err)
	}
	e.accept(storage.PutAccess{Records: []storage.AccessRecord{record}})
	var made atomic.Uint64
	race(func(i int) {
		for n := range 4 {
			p := pkg{name: fmt.Sprintf("p%d-%d", i, n)}
			_, err := e.send(storage.Request{Command: e.put(p), From: storage.From{Projects: "shop"}})
			switch model.CodeOf(err) {
			case "":
				made.Add(1)
			case model.CodeForbidden:
			default:
				e.Errorf("racer %d: %v", i, err)
			}
		}
	})
	same(e, "accepted packages", limits.Packages, made.Load())
	held := read(e, func(r storage.Reader) (model.ProjectUsage, error) { return storage.ReadUsage(r, "shop") })
	same(e, "counted packages", limits.Packages, held.Packages)
}
