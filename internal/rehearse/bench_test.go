package rehearse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/rehearse/bubble"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// broughtUp returns a state in which all deployments of wishes are running.
func broughtUp(t testing.TB, wishes *State) (up *State) {
	t.Helper()
	var err error
	bubble.Run(wishes.at, func(ctx context.Context) {
		ctx, cancel := context.WithCancelCause(ctx)
		var r *rehearsal
		if r, err = begin(t.Context(), cancel, wishes, DefaultConfig()); err != nil {
			return
		}
		var wg sync.WaitGroup
		r.lead(ctx, &wg)
		err = r.warmUp(ctx)
		cancel(nil)
		wg.Wait()
		info, viewing := r.store.View(context.Background(), storage.ReadOptions{}, func(reader storage.Reader) error {
			up = &State{tree: memory.NewTree(), at: time.Now()}
			return reader.Scan(nil, nil, func(key, value []byte) (bool, error) { return true, up.tree.Put(key, value) })
		})
		up.index = info.Index
		err = errors.Join(err, viewing)
	})
	if err != nil {
		t.Fatal(err)
	}
	return up
}

// BenchmarkLargeFleet is the loss of a cluster, after a change of what a tenth of all
// deployments run, among 100 clusters and 1,000 deployments with two units each. With
// OPRC_TEST_FULL_SCALE=1 there are ten times as many of both.
func BenchmarkLargeFleet(b *testing.B) {
	const packages = 10
	each, fleet := 100, 100
	if os.Getenv("OPRC_TEST_FULL_SCALE") == "1" {
		each, fleet = 1000, 1000
	}
	wishes := Documents{Clusters: clusters(fleet, nil)}
	two := uint32(2)
	for n := range packages {
		pkg := shop("img:1")
		pkg.Name = fmt.Sprintf("shop-%d", n)
		wishes.Packages = append(wishes.Packages, pkg)
		for i := range each {
			wishes.Deployments = append(wishes.Deployments, deployment(fmt.Sprintf("d-%d-%d", n, i), "Page", func(d *model.Deployment) {
				d.PackageName, d.Placement, d.Failover = pkg.Name, &model.Placement{Clusters: &two}, &model.Failover{Enabled: true}
			}))
		}
	}
	state, err := FromDocuments(b.Context(), wishes)
	if err != nil {
		b.Fatal(err)
	}
	state = broughtUp(b, state)
	change := shop("img:2")
	change.Name = "shop-0"
	for b.Loop() {
		report, err := Run(b.Context(), state, DefaultConfig(), Plan{Apply: Documents{Packages: []model.Package{change}}, Lose: []string{"edge-7"}})
		if err != nil {
			b.Fatal(err)
		}
		if got := len(report.Steps[0].Units); got != 2*each || report.Harmful {
			b.Fatalf("%d units change, want %d; harm: %t", got, 2*each, report.Harmful)
		}
		b.ReportMetric(float64(len(report.Steps[1].Units)), "moved")
	}
}
