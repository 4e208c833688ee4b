package copies

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
)

// heldGrid is a data grid in the memory of a test.
type heldGrid struct {
	crm.DataGrid
	mu      sync.Mutex // guards objects
	objects kube.Objects
}

func (g *heldGrid) store(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.objects[id] = 1
}

// copyTo copies all objects at once: nobody sees half of them.
func (g *heldGrid) copyTo(other *heldGrid) {
	objects, _ := g.Objects(context.Background(), heldShard, "", 0)
	other.mu.Lock()
	defer other.mu.Unlock()
	maps.Copy(other.objects, objects)
}

var heldShard = kube.Shard{Collection: "shop.Cart"}

func (g *heldGrid) Close() {}

func (g *heldGrid) Shards(context.Context) (map[kube.Shard]uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return map[kube.Shard]uint64{heldShard: uint64(len(g.objects))}, nil
}

func (g *heldGrid) Objects(_ context.Context, _ kube.Shard, prefix string, _ int) (kube.Objects, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	objects := maps.Clone(g.objects)
	maps.DeleteFunc(objects, func(id string, _ uint64) bool { return !strings.HasPrefix(id, prefix) })
	return objects, nil
}

// TestCopiesAreForeseen: the time at which data grids copy is inferred from what arrives at the
// others, whether the initial objects or a single later write.
func TestCopiesAreForeseen(t *testing.T) {
	t.Parallel()
	const period = 5 * time.Second
	for name, test := range map[string]struct {
		// there: the other grids have all earlier objects. written is the time of a write.
		there   bool
		written time.Duration
		// first and next tell when copies are seen, by the first look and by the search for one.
		first, next time.Duration
	}{
		"the first copy":          {first: 3 * time.Second, next: 0},
		"a write before a look":   {there: true, first: 3 * time.Second, next: 0},
		"a write later":           {there: true, written: 7 * time.Second, next: 8 * time.Second},
		"nothing is ever written": {there: true, written: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				from, to := &heldGrid{objects: kube.Objects{}}, &heldGrid{objects: kube.Objects{}}
				for i := range 10 {
					from.store(fmt.Sprint("o", i))
				}
				if test.there {
					from.copyTo(to)
				}
				begin := time.Now()
				write := func() { from.store("late") }
				if test.written == 0 {
					write()
				} else {
					defer time.AfterFunc(test.written, write).Stop()
				}
				for at := 3 * time.Second; at < time.Minute; at += period {
					defer time.AfterFunc(at, func() { from.copyTo(to) }).Stop()
				}
				c := &Transfer{From: from, To: []crm.DataGrid{to}, CopyPeriod: period}
				defer c.Close()
				done, copied, err := c.IsComplete(t.Context())
				if err != nil || !done {
					t.Errorf("carried: got %t, %v, want all there", done, err)
				}
				wantSeen(t, "the first look", begin, copied, test.first)
				if test.first > 0 {
					return
				}
				copied, err = c.AwaitNextCopy(t.Context())
				if err != nil {
					t.Error(err)
				}
				wantSeen(t, "the search", begin, copied, test.next)
			})
		})
	}
}

// wantSeen checks when a copy was seen; 0: never.
func wantSeen(t *testing.T, what string, begin, copied time.Time, want time.Duration) {
	t.Helper()
	if want == 0 {
		if !copied.IsZero() {
			t.Errorf("%s saw a copy after %v, want none", what, copied.Sub(begin))
		}
		return
	}
	if got := copied.Sub(begin); copied.IsZero() || got < want || got > want+2*copyPollInterval {
		t.Errorf("%s saw a copy after %v, want %v", what, got, want)
	}
}
