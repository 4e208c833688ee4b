package platform

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The tests are named after the numbered facts of the platform that they state.

// Fact1: objects live in the memory of the data grid's pod, and end with it.
func TestFact1ObjectsEndWithTheirPod(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	l.put(c, 10)
	pod := l.names(c, "u-odgm")
	l.remove(c, "pods", pod, -1)
	l.wait(29 * time.Second)
	if got := l.count(c); got != 10 {
		t.Errorf("while the pod ends: got %d objects, want all 10", got)
	}
	l.wantLost(Losses{})
	l.wait(2 * time.Second)
	l.wantLost(Losses{Objects: 10, Writes: 10})
	c.Gateway().Restart()
	if got := l.count(c); got != 0 {
		t.Errorf("in the next pod: got %d objects, want none", got)
	}
	if got := l.EndedGrids(); len(got) != 1 || got[0].Pod != pod || got[0].Objects != 10 || got[0].Lost != 10 || got[0].Unit != "u" {
		t.Errorf("data grids that ended: got %+v, want the one with 10 objects", got)
	}
}

// A container that starts anew in its pod is empty as well.
func TestFact1CrashedDataGridIsEmpty(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	l.put(c, 3)
	if err := c.CrashGrid("u"); err != nil {
		t.Fatal(err)
	}
	l.wait(5 * time.Second)
	if got := l.count(c); got != 0 {
		t.Errorf("got %d objects, want none", got)
	}
	l.wantLost(Losses{Objects: 3, Writes: 3})
	if got := l.pods(c, "u-odgm"); len(got) != 1 || got[0].Status.ContainerStatuses[0].RestartCount != 1 {
		t.Errorf("pods: got %+v, want the same with one restart", got)
	}
}

// Fact2: shard type mst copies between shards of one collection, but not between
// equal ids; none never does.
func TestFact2CopiesBetweenOtherShardIDs(t *testing.T) {
	for name, tt := range map[string]struct {
		next []func(u *model.DeploymentUnit)
		kept int
	}{
		"mst, another shard id":  {[]func(u *model.DeploymentUnit){shard(7)}, 20},
		"mst, the same shard id": {nil, 0},
		"none":                   {[]func(u *model.DeploymentUnit){shard(7), shardType("none")}, 0},
	} {
		l := newLab(t, Config{})
		a, b := l.cluster("a"), l.cluster("b")
		first := unit("u1", "v1")
		if strings.HasPrefix(name, "none") {
			shardType("none")(&first)
		}
		l.deploy(a, first)
		l.put(a, 20)
		l.deploy(b, unit("u2", "v1", tt.next...))
		if err := a.Delete("u1"); err != nil {
			t.Fatal(err)
		}
		l.wait(40 * time.Second)
		if got := l.count(b); got != tt.kept {
			t.Errorf("%s: got %d objects in the other cluster, want %d", name, got, tt.kept)
		}
		l.wantLost(Losses{Objects: 20 - tt.kept, Writes: 20 - tt.kept})
	}
}

// Data grids copy every five seconds. What one is given after it did so for the last time
// goes with it.
func TestFact2WritesSinceTheLastCopyAreLost(t *testing.T) {
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	l.deploy(a, unit("u1", "v1"))
	l.deploy(b, unit("u2", "v1", shard(7)))
	pod := l.names(a, "u1-odgm")
	l.put(a, 1)
	l.wait(5 * time.Second)
	if got := l.count(b); got != 1 {
		t.Errorf("5 s later: got %d objects in the other cluster, want 1", got)
	}
	for i := range 10 {
		if err := a.Gateway().Put("s.C", fmt.Sprint("late", i), nil); err != nil {
			t.Fatal(err)
		}
		l.wait(time.Second)
	}
	if err := a.Delete("u1"); err != nil {
		t.Fatal(err)
	}
	l.remove(a, "pods", pod, 1)
	l.wait(2 * time.Second)
	if got := l.Lost("s.C"); got.Objects == 0 || got.Objects > 5 || got.Writes != got.Objects {
		t.Errorf("lost: got %+v, want the writes of less than 5 s", got)
	}
}

// A raft replica that was replaced never gets in again.
func TestFact2ReplacedRaftReplicaStaysEmpty(t *testing.T) {
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	other := unit("u2", "v1", shard(7), shardType("raft"))
	other.ODGM.NodeID = 2
	other.ODGM.CollectionAssignments["s.C"][0].Replica = []uint64{2}
	l.deploy(a, unit("u1", "v1", shardType("raft")))
	l.deploy(b, other)
	l.put(a, 5)
	l.remove(b, "pods", l.names(b, "u2-odgm"), 1)
	l.wait(10 * time.Second)
	l.wantLost(Losses{})
	if err := a.Delete("u1"); err != nil {
		t.Fatal(err)
	}
	l.wait(40 * time.Second)
	l.wantLost(Losses{Objects: 5, Writes: 5})
}

// New objects are kept while two data grids find each other; of those that were
// changed in both, one of three comes back older.
func TestFact2ChangedObjectsMayRevert(t *testing.T) {
	l := newLab(t, Config{Delays: Delays{Replication: time.Minute}})
	a, b := l.cluster("a"), l.cluster("b")
	l.deploy(a, unit("u1", "v1"))
	if _, err := b.Deploy(unit("u2", "v1", shard(7))); err != nil {
		t.Fatal(err)
	}
	l.wait(10 * time.Second)
	l.put(a, 90)
	l.enter()
	for _, s := range l.grids["s.C"] { // as clients did that reached the new one
		if s.cluster == b {
			late := func(id string) {
				at := address{0, id}
				if err := b.Gateway().putting([]byte("late"))(s, at, s.objects[at]); err != nil {
					t.Error(err)
				}
			}
			for i := range 90 {
				late("o" + string(rune('0'+i%10)))
			}
			late("new")
		}
	}
	l.mu.Unlock()
	l.wait(time.Minute)
	if got := l.count(a); got != 91 {
		t.Errorf("got %d objects, want all 91", got)
	}
	if got := l.Lost("s.C"); got.Objects != 0 || got.Reverted == 0 || got.Reverted > 9 {
		t.Errorf("lost: got %+v, want some of ten objects reverted, and none lost", got)
	}
}

// Fact3: of two data grids of a collection in one cluster one goes, and the gateway
// fails for good. Between clusters it does not.
func TestFact3GatewayAsksTheDeadDataGrid(t *testing.T) {
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	l.deploy(a, unit("u1", "v1"))
	l.deploy(b, unit("u2", "v1", shard(7)))
	l.deploy(a, unit("u3", "v2", shard(8)))
	if err := b.Delete("u2"); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Minute)
	l.put(a, 1)
	if err := a.Delete("u1"); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Hour)
	if err := a.Gateway().Put("s.C", "o", nil); err == nil {
		t.Error("two in one cluster: got an answer of the gateway, want none")
	}
	l.put(b, 1)
	a.Gateway().Restart()
	l.put(a, 1)
}

// Fact4: a deploy with an id that is there is accepted and changes nothing.
func TestFact4DeployNeverChanges(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	if created, err := c.Deploy(unit("u", "v2")); created || err != nil {
		t.Errorf("got %t, %v, want accepted and nothing made", created, err)
	}
	l.wait(time.Minute)
	l.wantImage(c, "v1")
}

// Fact5: a change in Kubernetes is carried out, and with two routes every second one
// restarts the data grid, unless that is paused. With one route none does.
func TestFact5ChangesRestartTheDataGrid(t *testing.T) {
	const changes = 40
	for name, tt := range map[string]struct {
		change     []func(u *model.DeploymentUnit)
		paused     bool
		least, top int
	}{
		"two routes": {least: changes / 4, top: changes * 3 / 4},
		"paused":     {paused: true},
		"one route":  {change: []func(u *model.DeploymentUnit){oneRoute}},
	} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.deploy(c, unit("u", "v0", tt.change...))
		if tt.paused {
			l.patch(c, "deployments", "u-odgm", `{"spec":{"paused":true}}`)
		}
		restarts, before := 0, l.names(c, "u-odgm")
		for i := range changes {
			image := fmt.Sprintf("v%d", i+1)
			l.setImage(c, "u", image)
			l.wait(time.Minute)
			if now := l.names(c, "u-odgm"); now != before {
				restarts, before = restarts+1, now
			}
			c.Gateway().Restart()
			l.wantImage(c, image)
		}
		if restarts < tt.least || restarts > tt.top {
			t.Errorf("%s: the data grid restarted %d times in %d changes, want %d to %d", name, restarts, changes, tt.least, tt.top)
		}
	}
}

// Fact6: once Available a CRM looks again only when the resource changes, and then
// makes what is missing when all is. It never says Degraded.
func TestFact6NobodyLooksAgain(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	l.remove(c, "deployments", "u", -1)
	l.remove(c, "deployments", "u-odgm", -1)
	l.wait(24 * time.Hour)
	if got, err := c.Unit("u"); err != nil || got.Message != "Available" || l.deployments(c) != "" || !*got.Functions[0].Ready {
		t.Errorf("a day later: got %+v, %v, want it available and ready, with no Deployment", got, err)
	}
	l.patch(c, "classruntimes", "u", `{"metadata":{"annotations":{"look":"again"}}}`)
	l.wait(10 * time.Second)
	l.wantImage(c, "v1")
}

// functions[].ready is true while the pod that is wanted can't start: the old one
// goes on, and the reason is in the new one.
func TestFact6ReadyWithAMissingImage(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.images["none"] = Image{WaitingReason: "ImagePullBackOff", Message: "not found"}
	l.deploy(c, unit("u", "v1", oneRoute))
	l.setImage(c, "u", "none")
	l.wait(time.Hour)
	l.wantImage(c, "v1")
	if got, err := c.Unit("u"); err != nil || got.Message != "Available" || !*got.Functions[0].Ready {
		t.Errorf("unit: got %+v, %v, want it available and ready", got, err)
	}
	pods := l.pods(c, "u")
	if len(pods) != 2 || pods[0].Status.ContainerStatuses[0].State.Waiting.Reason+pods[1].Status.ContainerStatuses[0].State.Waiting.Reason != "ImagePullBackOff" {
		t.Errorf("pods: got %+v, want the old one and one that waits for its image", pods)
	}
	l.setImage(c, "u", "v2")
	l.wait(10 * time.Second)
	l.wantImage(c, "v2")
	if got := l.pods(c, "u"); len(got) != 1 {
		t.Errorf("pods afterwards: got %+v, want one", got)
	}
}

// Fact7: without OPRC_CRM_FEATURES_FSM nothing gets past Progressing.
func TestFact7NothingRunsWithoutTheStateMachine(t *testing.T) {
	l := newLab(t, Config{DisableCRMStateMachine: true})
	c := l.cluster("a")
	if _, err := c.Deploy(unit("u", "v1", oneRoute)); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Hour)
	if got, err := c.Unit("u"); err != nil || got.Message != "Progressing" {
		t.Errorf("got %q, %v, want Progressing", got.Message, err)
	}
	l.wantImage(c, "v1") // and yet it runs
}

// Fact8: replica_count must be that of the assignment, or that is dropped, and each
// object is listed twice.
func TestFact8ReplicaCountMustFit(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	two := uint32(2)
	l.deploy(c, unit("u", "v1", func(u *model.DeploymentUnit) { u.ODGM.ReplicaCount = &two }))
	l.put(c, 3)
	if got := l.count(c); got != 6 {
		t.Errorf("got %d ids for 3 objects, want each twice", got)
	}
}

// Fact9: the service of a single function has the unit's name, of several it has
// their position as well.
func TestFact9NamesOfServices(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u1", "v1"))
	l.deploy(c, unit("u2", "v1", func(u *model.DeploymentUnit) {
		second := u.Functions[0]
		second.FunctionKey = "other"
		u.Functions = append(u.Functions, second)
	}))
	if got, want := l.deployments(c), "u1 u1-odgm u2-fn-0 u2-fn-1 u2-odgm"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Names that Kubernetes refuses cost a unit its data grid, and nobody says so.
func TestLongNamesHaveNoDataGrid(t *testing.T) {
	for name, u := range map[string]model.DeploymentUnit{
		"class above 63": unit("u", "v1", func(u *model.DeploymentUnit) { u.ClassKey = strings.Repeat("c", 62) }),
		"id above 54":    unit(strings.Repeat("u", 55), "v1"),
	} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.deploy(c, u) // which wants it Available
		if got := l.deployments(c); got != u.ID {
			t.Errorf("%s: got Deployments %s, want only the function's", name, got)
		}
		if err := c.Gateway().Put("s.C", "o", nil); err == nil {
			t.Errorf("%s: an object was written, want no data grid", name)
		}
	}
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit(strings.Repeat("u", 54), "v1", func(u *model.DeploymentUnit) { u.ClassKey = strings.Repeat("c", 61) }))
	l.put(c, 1)
}

// Fact11: a function that boots for a while is away that long at each change, unless
// it has a readiness probe and a pause before its end.
func TestFact11FunctionsAreAwayWhileTheyBoot(t *testing.T) {
	for name, tt := range map[string]struct {
		fields string
		away   int // in tenths of a second
	}{
		"as the CRM makes it": {away: 80},
		"with a probe":        {fields: `"readinessProbe":{"tcpSocket":{"port":80},"periodSeconds":1}`, away: 5},
		"with both":           {fields: `"readinessProbe":{"tcpSocket":{"port":80},"periodSeconds":1},"lifecycle":{"preStop":{"sleep":{"seconds":5}}}`},
	} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.images["v1"], l.images["v2"] = Image{BootTime: 8 * time.Second}, Image{BootTime: 8 * time.Second}
		l.deploy(c, unit("u", "v1", oneRoute))
		if tt.fields != "" {
			l.patch(c, "deployments", "u", `{"spec":{"template":{"spec":{"containers":[{"name":"function",`+tt.fields+`}]}}}}`)
		}
		l.wait(time.Minute)
		l.setImage(c, "u", "v2")
		away := 0
		for range 300 {
			l.wait(100 * time.Millisecond)
			if _, err := c.Gateway().Invoke("s.C", "o", "echo"); err != nil {
				away++
			}
		}
		l.wantImage(c, "v2")
		if away < tt.away-1 || away > tt.away+1 {
			t.Errorf("%s: invocations failed for %d tenths of a second, want %d", name, away, tt.away)
		}
	}
}

// Fact12: a data grid that is to end answers for 30 s, takes writes with it and
// spoils invocations. One that is told so ends sooner, and ended before its
// Deployment it comes back empty.
func TestFact12EndingDataGridGoesOn(t *testing.T) {
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	l.deploy(a, unit("u1", "v1"))
	l.put(a, 5)
	l.deploy(b, unit("u2", "v1", shard(7)))
	pod := l.names(a, "u1-odgm")
	if err := a.Delete("u1"); err != nil {
		t.Fatal(err)
	}
	l.wait(20 * time.Second)
	if _, err := b.Gateway().Invoke("s.C", "o1", "echo"); err == nil {
		t.Error("20 s later: got an answer of the function, want it spoilt")
	}
	if err := a.Gateway().Put("s.C", "late", nil); err != nil {
		t.Errorf("a write 20 s later: got %v, want it taken all the same", err)
	}
	l.wait(5 * time.Second) // it is copied
	l.remove(a, "pods", pod, 1)
	l.wait(1100 * time.Millisecond)
	if got := l.names(a, "u1-odgm"); got != "" {
		t.Errorf("told again: got pods %s, want none", got)
	}
	l.wantImage(b, "v1")
	if got := l.count(a); got != 6 {
		t.Errorf("through the other cluster: got %d objects, want 6", got)
	}
	l.wantLost(Losses{})
}

// Fact13: a class with two routes that has just been made has two data grids in one
// case of two, and can't be invoked until the first has gone.
func TestFact13SurplusDataGrid(t *testing.T) {
	surplus := 0
	for seed := range uint64(40) {
		l := newLab(t, Config{ApplyTwice: true, Seed: seed})
		c := l.cluster("a")
		l.deploy(c, unit("u", "v1"))
		if len(l.pods(c, "u-odgm")) == 2 {
			surplus++
			if _, err := c.Gateway().Invoke("s.C", "o", "echo"); err == nil {
				t.Error("with two data grids: got an answer, want none")
			}
		}
		l.wait(time.Minute)
		l.wantImage(c, "v1")
	}
	if surplus < 10 || surplus > 30 {
		t.Errorf("%d of 40 classes began with two data grids, want about half", surplus)
	}
}
