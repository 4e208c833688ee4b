package platform

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oprc/oprc-pm/model"
)

// restart returns a new platform that has loaded what l saves.
func (l *lab) restart() *lab {
	l.t.Helper()
	data, err := l.Save()
	if err != nil {
		l.t.Fatal(err)
	}
	next := &lab{t: l.t, time: l.time, images: l.images}
	cfg := l.cfg
	cfg.Now = func() time.Time { return next.time }
	next.Platform = New(cfg)
	if err := next.Load(data); err != nil {
		l.t.Fatal(err)
	}
	return next
}

// withOCIModule turns a unit into one of class s.M with a module and two partitions.
func withOCIModule(u *model.DeploymentUnit) {
	u.ClassKey, u.ODGM.Collections, u.ODGM.PartitionCount = "M", []string{"s.M"}, new(uint32(2))
	u.Functions[0].ProvisionConfig = &model.ProvisionConfig{WasmModuleURL: new("oci://modules.example/m")}
}

func TestLoadedDataGridGoesOnCompiling(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	l.deploy(l.cluster("a"), unit("m", "", withOCIModule))
	pod := l.names(l.cluster("a"), "m-odgm")
	if got := l.stats(l.cluster("a"), pod); len(got) != 1 {
		t.Fatalf("got shards %v, want the first of two", got)
	}
	l = l.restart()
	l.wait(time.Minute)
	if got := l.stats(l.cluster("a"), pod); len(got) != 2 {
		t.Errorf("got shards %v, want both", got)
	}
	for _, id := range []string{"o1", "o2"} { // one in each partition
		if _, err := l.cluster("a").Gateway().Invoke("s.M", id, "echo"); err != nil {
			t.Error(err)
		}
	}
}

// TestLoadGivesWhatWasSaved compares every field, so it fails for a new one that Save leaves out.
func TestLoadGivesWhatWasSaved(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	l.onDisk(a, "ReadWriteOncePod")
	l.deploy(b, unit("w", "img:1", shard(77)))
	l.deploy(b, unit("m", "", withOCIModule))
	b.RotateSecret("db")
	l.patch(b, "deployments", "w", secretsPatch(false, "db", "registry"))
	l.wait(time.Minute)
	l.put(a, 3)
	l.wantImage(b, "img:1")
	if err := b.CrashGrid("w"); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Minute)
	next := l.restart()
	if diff := cmp.Diff(next.Platform, l.Platform, cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(),
		cmpopts.IgnoreFields(Platform{}, "cfg", "mu", "due", "scheduled", "rng"),
		cmpopts.IgnoreFields(Cluster{}, "images", "volumes", "missing", "unlinked", "roundRobin"),
		cmpopts.IgnoreFields(pod{}, "loader"),                // it has finished
		cmpopts.IgnoreFields(deployment{}, "hash", "hashed"), // computed on demand
		cmpopts.IgnoreFields(gridCollection{}, "unsent"),
		cmpopts.SortSlices(func(a, b route) bool { return a.binding < b.binding }),
	); diff != "" {
		t.Errorf("(-loaded +saved):\n%s", diff)
	}
	// The comparison takes a nil map for an empty one, but a data grid tells by that whether it has modules.
	b = next.cluster("b")
	if _, err := next.process(b, next.names(b, "w-odgm")).Call("s.C", model.Call{Method: "echo"}); err != nil {
		t.Errorf("call a container: %v", err)
	}
}

// TestLoadedPlatformGoesOn restarts the platform all the time, while a unit starts, changes, gets
// another pod for its volume, copies its objects and is deleted.
func TestLoadedPlatformGoesOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	l.onDisk(l.cluster("a"), "ReadWriteOncePod")
	l.put(l.cluster("a"), 10)
	wait := func() {
		for range 45 {
			l = l.restart()
			l.wait(2 * time.Second)
		}
	}
	first := l.names(l.cluster("a"), "u-odgm")
	l.remove(l.cluster("a"), "pods", first, -1)
	wait()
	if got := l.names(l.cluster("a"), "u-odgm"); got == first || len(strings.Fields(got)) != 1 || l.count(l.cluster("a")) != 10 {
		t.Errorf("got pods %q with %d objects, want one new pod with 10", got, l.count(l.cluster("a")))
	}

	if _, err := l.cluster("b").Deploy(unit("w", "img:1", shard(77), oneRoute)); err != nil {
		t.Fatal(err)
	}
	wait()
	l.setImage(l.cluster("b"), "w", "img:2")
	wait()
	if err := l.cluster("a").Delete("u"); err != nil {
		t.Fatal(err)
	}
	wait()
	if got := l.names(l.cluster("a"), "u-odgm"); got != "" {
		t.Errorf("the deleted unit still has pods %q", got)
	}
	l.wantImage(l.cluster("b"), "img:2")
	if got := l.count(l.cluster("b")); got != 10 {
		t.Errorf("got %d copied objects, want 10", got)
	}
}

func TestLoadRefusesOtherData(t *testing.T) {
	t.Parallel()
	for _, data := range []string{``, `{"Format":1`, `{"Format":2}`, `{"Format":1,"Clusters":{"a":{"Pods":[{}]}}}`} {
		if err := New(Config{}).Load([]byte(data)); err == nil {
			t.Errorf("%q was loaded", data)
		}
	}
}
