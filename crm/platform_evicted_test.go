package crm

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: Evictions have left more than one page of a data grid's pods. While one of them exists, Kubernetes stops the
// data grid for a restart, and does not start the next one.
// Expected: A restart deletes them all.
func TestRestartDeletesEvictedPods(t *testing.T) {
	t.Parallel()
	s, unit := newSite(t, quickCRM), cartUnit(v1Plain)
	unit.Volume = &model.UnitVolume{Claim: "cart", Path: "/data", Collections: []string{"shop.Cart"}, Partitions: 1}
	s.start(unit)
	var mu sync.Mutex
	var evicted []string
	for i := range 60 {
		evicted = append(evicted, fmt.Sprint("evicted-", i))
	}
	s.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		switch query := r.URL.Query(); {
		case r.Method == http.MethodDelete:
			evicted = slices.DeleteFunc(evicted, func(name string) bool { return name == path.Base(r.URL.Path) })
			_, _ = fmt.Fprint(w, `{"kind":"Status","apiVersion":"v1","status":"Success"}`)
		case strings.HasPrefix(query.Get("labelSelector"), "app=u-odgm,") && strings.Contains(query.Get("fieldSelector"), "!=Running"):
			var page []string
			for _, name := range evicted[:min(len(evicted), 50)] {
				page = append(page, fmt.Sprintf(`{"metadata":{"name":%q},"status":{"phase":"Failed"}}`, name))
			}
			_, _ = fmt.Fprintf(w, `{"kind":"PodList","items":[%s]}`, strings.Join(page, ","))
		default:
			return false
		}
		return true
	})
	s.must(s.call(func(ctx context.Context, c *platformClient) error { return c.RestartDataGrid(ctx, fromCart, "u", "") }))
	s.intercept(nil)
	s.runs(unit)
	mu.Lock()
	defer mu.Unlock()
	if len(evicted) > 0 {
		t.Errorf("%d evicted pods are left, want none", len(evicted))
	}
}
