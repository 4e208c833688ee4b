package platform

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

func twoPartitions(u *model.DeploymentUnit) {
	u.ODGM.PartitionCount = new(uint32(2))
	u.ODGM.CollectionAssignments["s.C"] = append(u.ODGM.CollectionAssignments["s.C"], model.ShardAssignment{Primary: 2, Replica: []uint64{1}, Shards: []uint64{2}})
}

// newGrid returns the data grid of unit u, which has two partitions.
func newGrid(t *testing.T) (*lab, Process) {
	t.Helper()
	l := newLab(t, Config{})
	l.deploy(l.cluster("a"), unit("u", "v1", twoPartitions))
	return l, l.grid("a", "u")
}

func (l *lab) grid(cluster, unit string) Process {
	l.t.Helper()
	return l.process(l.cluster(cluster), l.names(l.cluster(cluster), unit+"-odgm"))
}

func (l *lab) must(errs ...error) {
	l.t.Helper()
	if err := errors.Join(errs...); err != nil {
		l.t.Fatal(err)
	}
}

// holding returns contents with entries that are given as KEY=VALUE.
func holding(entries ...string) (c Contents) {
	for _, e := range entries {
		key, value, _ := strings.Cut(e, "=")
		c.Entries = append(c.Entries, Entry{Key: key, Data: []byte(value)})
	}
	return c
}

// wantObject compares the entries and triggers of an object, or the error of Get.
func (l *lab) wantObject(h Shard, id, want string) {
	l.t.Helper()
	_, c, err := h.Get(id)
	var got []string
	for _, e := range c.Entries {
		got = append(got, fmt.Sprintf("%s=%s%s", e.Key, e.Data, strings.Repeat("(map)", int(e.Type))))
	}
	if c.Triggers != nil {
		got = append(got, fmt.Sprintf("triggers(%s)", c.Triggers))
	}
	if err != nil {
		got = []string{err.Error()}
	}
	if strings.Join(got, " ") != want {
		l.t.Errorf("object %s: got %q, want %q", id, got, want)
	}
}

// wantListed compares the first page of a listing: the id, version and number of entries of each.
func (l *lab) wantListed(h Shard, want string) {
	l.t.Helper()
	if page, _, err := h.List("", "", 0); err != nil || fmt.Sprint(page) != want {
		l.t.Errorf("listing: got %v, %v, want %s", page, err, want)
	}
}

func (l *lab) call(g Process, id string) string {
	l.t.Helper()
	result, err := g.Call("s.C", model.Call{Method: "echo", Object: id})
	l.must(err)
	return string(result.Payload)
}

func TestSetMerges(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 0)
	l.must(h.Set("o", Contents{}))
	l.wantObject(h, "o", "")
	l.must(h.Set("o", Contents{Triggers: []byte("t")}))
	l.wantListed(h, "[{o 0 0}]") // only entries change the version
	l.must(h.Set("o", holding("b=1", "a=1")), h.Set("o", holding("b=2", "c=2")), h.Set("o", Contents{}))
	l.wantObject(h, "o", "a=1 b=2 c=2 triggers(t)")
	l.must(h.Set("o", Contents{Triggers: []byte{}}))
	l.wantObject(h, "o", "a=1 b=2 c=2 triggers()")
	l.wantListed(h, "[{o 2 3}]")
}

func TestOnlyMethodsKeepTheCaseOfAnID(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 0)
	l.call(g, "C1")
	l.wantListed(h, "[{C1 1 1}]")
	l.wantObject(h, "C1", "object not found")
	l.must(h.Set("C1", holding("a=1")))
	l.wantListed(h, "[{C1 1 1} {c1 1 1}]")
	l.wantObject(h, "C1", "a=1")
	l.wantObject(h, "", "object_id required")
	l.wantObject(h, "\u212a", "invalid identity: invalid characters present") // strings.ToLower would make it k
	l.wantObject(h, strings.Repeat("a", 160), "object not found")
	l.wantObject(h, strings.Repeat("a", 161), "invalid identity: exceeds maximum length 160 (got 161)")
}

func TestCallsForSingleKeysLowerTheirCase(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 0)
	l.must(h.Set("o", holding("CamelKey=1", "a b=2", "plain=3")))
	if v, err := h.GetValue("o", "CamelKey"); err != nil || v.Found || v.Key != "camelkey" {
		t.Errorf("got %+v, %v, want no entry camelkey", v, err)
	}
	l.must(h.BatchSetValues("o", holding("NEW=4").Entries, []string{"CamelKey", "PLAIN"}, nil))
	if err := h.BatchSetValues("o", nil, []string{"new", "a b"}, nil); fmt.Sprint(err) != "entry key contains invalid characters" {
		t.Errorf("got %v, want the whole batch refused", err)
	}
	l.wantObject(h, "o", "CamelKey=1 a b=2 new=4")
}

func TestDeletedIDStaysHiddenAndCounted(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	l.onDisk(l.cluster("a"), "ReadWriteOncePod")
	h := l.grid("a", "u").Shard("s.C", 0)
	l.must(h.Set("gone", holding("a=1")), h.Delete("gone"), h.Delete("new"))
	check := func(g Process) {
		t.Helper()
		h := g.Shard("s.C", 0)
		l.must(h.Set("gone", holding("b=2")), h.BatchSetValues("gone", holding("c=3").Entries, nil, nil), h.Set("new", Contents{}))
		l.call(g, "gone")
		l.wantObject(h, "gone", "object not found")
		l.wantListed(h, "[{new 0 0}]")
		if got, err := g.Stats(); err != nil || len(got) != 1 || got[0].Count != 2 {
			t.Errorf("got %v, %v, want the deleted object counted", got, err)
		}
	}
	check(l.grid("a", "u"))
	l.remove(l.cluster("a"), "pods", l.names(l.cluster("a"), "u-odgm"), -1)
	l.wait(time.Minute)
	check(l.grid("a", "u"))
	l.deploy(l.cluster("b"), unit("w", "v1", shard(7)))
	check(l.grid("b", "w"))
	l.wantLost(Losses{})
}

func TestSameIDInAnotherPartitionIsAnotherObject(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	l.must(g.Shard("s.C", 0).Set("o", holding("a=0")), g.Shard("s.C", 1).Set("o", holding("a=1")))
	l.wantObject(g.Shard("s.C", 0), "o", "a=0")
	l.wantObject(g.Shard("s.C", 1), "o", "a=1")
	l.wantObject(g.Shard("s.C", 2), "o", "not found shard")
}

// Callers name a collection, not a class, so they lose a class whose collection has another name.
func TestCollectionIsAddressedByItsName(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1", func(u *model.DeploymentUnit) { u.ODGM.Collections = []string{"s.disk"} }))
	l.must(c.Gateway().Shard("s.disk", 0).Set("o", holding("a=1")))
	l.wantObject(l.grid("a", "u").Shard("s.disk", 0), "o", "a=1")
	l.wantObject(l.grid("a", "u").Shard("s.C", 0), "o", "not found shard")
	l.wantObject(c.Gateway().Shard("s.C", 0), "o", "s.C: no data grid answers")
}

func TestMethodCountsInAnEntry(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 0)
	l.must(h.Set("c1", holding("calls=5", `name="Ann"`)))
	if got := l.call(g, "c1"); !strings.Contains(got, `"calls":6`) {
		t.Errorf("got %s, want the sixth call", got)
	}
	l.wantObject(h, "c1", `calls=6 name="Ann"`)
}

func TestListingGoesThroughAllPages(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 1)
	const n = 4 * maxPage
	var ids []string
	for i := range n {
		ids = append(ids, fmt.Sprint("o", i*7919%n))
		l.must(h.Set(ids[i], Contents{}))
	}
	slices.Sort(ids)
	for _, c := range []struct {
		prefix       string
		limit, pages int
	}{{"", 5000, 5}, {"", 0, 41}, {"o2", 1000, 2}, {"o409", 7, 2}, {"O", 0, 1}} { // a full last page has a cursor too
		var got []string
		pages := 0
		for cursor := ""; pages == 0 || cursor != ""; pages++ {
			page, next, err := h.List(c.prefix, cursor, c.limit)
			l.must(err)
			for _, o := range page {
				got = append(got, o.ID)
			}
			cursor = next
		}
		want := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !strings.HasPrefix(id, c.prefix) })
		if !slices.Equal(got, want) || pages != c.pages {
			t.Errorf("%+v: got %d ids on %d pages, want %d in order", c, len(got), pages, len(want))
		}
	}
}

func TestLaterChangesAreCopiedToo(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	l.deploy(l.cluster("a"), unit("u", "v1"))
	l.deploy(l.cluster("b"), unit("w", "v1", shard(7)))
	a, b := l.grid("a", "u").Shard("s.C", 0), l.grid("b", "w").Shard("s.C", 0)
	l.must(a.Set("x", holding("a=1")), b.Set("y", holding("b=2")))
	l.wait(5 * time.Second)
	l.wantObject(b, "x", "a=1")
	l.wantObject(a, "y", "b=2")
}

func TestDataGridsHoldOnlySoMuch(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	large := Contents{Entries: []Entry{{Key: "a", Data: make([]byte, maxBytes/64)}}} // all objects share it
	fill := func(h Shard) (n int) {
		for n < 100 && h.Set(fmt.Sprint(n), large) == nil {
			n++
		}
		return n
	}
	h := g.Shard("s.C", 0)
	if got := fill(h); got != 63 {
		t.Errorf("got %d objects stored, want 63", got)
	}
	l.must(h.Set("0", large), h.Delete("1"), h.Set("next", large), l.cluster("a").CrashGrid("u"))
	l.wait(time.Minute)
	if got := fill(l.grid("a", "u").Shard("s.C", 0)); got != 63 {
		t.Errorf("after a crash: got %d objects stored, want 63", got)
	}
}

func TestProcessNeverReachesItsSuccessor(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	l.must(l.cluster("a").CrashGrid("u"))
	l.wait(time.Minute)
	l.must(l.grid("a", "u").Shard("s.C", 0).Set("o", Contents{}))
	l.wantObject(g.Shard("s.C", 0), "o", ErrEnded.Error())
}

func TestObjectsSurviveARestart(t *testing.T) {
	t.Parallel()
	l, g := newGrid(t)
	h := g.Shard("s.C", 1)
	l.must(h.Set("full", Contents{Entries: []Entry{{"Key", []byte("\xff"), 1}}, Triggers: []byte("t")}),
		h.Set("none", Contents{Triggers: []byte{}}), h.Set("empty", Contents{}), h.Set("gone", Contents{}), h.Delete("gone"))
	l = l.restart()
	h = l.grid("a", "u").Shard("s.C", 1)
	l.must(h.Set("gone", holding("a=1")))
	l.wantListed(h, "[{empty 0 0} {full 1 1} {none 0 0}]")
	l.wantObject(h, "full", "Key=\xff(map) triggers(t)")
	l.wantObject(h, "none", "triggers()")
	l.wantObject(h, "empty", "")
}

// The file was saved before objects had entries. Unit u has two partitions, and a method was called
// twice on each of c1 and c2, whose ids hash to different ones.
func TestLoadOpensObjectsWithoutEntries(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/plain-objects.json")
	l := newLab(t, Config{})
	l.wait(time.Minute)
	l.must(err, l.Load(data))
	for _, id := range []string{"c1", "c2"} {
		if got := l.call(l.grid("a", "u"), id); !strings.Contains(got, `"calls":3`) {
			t.Errorf("got %s, want the third call", got)
		}
	}
	for _, id := range []string{"o0", "o1"} {
		if got, err := l.cluster("a").Gateway().Get("s.C", id); err != nil || string(got) != "x" {
			t.Errorf("%s: got %q, %v, want x", id, got, err)
		}
	}
}
