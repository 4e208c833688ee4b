package dispatch

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
)

// Fault: Thousands of deployments are on their way at once.
// Expected: The leader keeps a limited number of their plans, and each plan for all sites.
func TestKeptPlansAreLimited(t *testing.T) {
	t.Parallel()
	p := (&Dispatcher{cfg: DefaultConfig()}).newRun(t.Context(), 1).planner
	for i := range 2 * maxCachedPlans {
		p.keep(fmt.Sprint(i), &cachedPlan{})
	}
	p.keep("0", &cachedPlan{generation: 2})
	p.keep("till", &cachedPlan{plan: plan.Plan{SiteSelection: "all"}})
	if got, want := len(p.kept), maxCachedPlans+1; got != want {
		t.Errorf("got %d kept plans, want %d", got, want)
	}
	if renewed := p.kept["0"]; renewed == nil || renewed.generation != 2 || p.kept["till"] == nil {
		t.Errorf("got %+v and %+v, want the renewed plan and the plan for all sites", renewed, p.kept["till"])
	}
}
