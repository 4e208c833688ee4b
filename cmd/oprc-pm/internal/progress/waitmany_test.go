package progress

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: apply --wait looked at all its deployments after each change of one.
// Expected: a change costs the same among 100 and 1,000, and the failure of one ends the wait.
func TestWaitLooksAtWhatChanged(t *testing.T) { // not parallel: it counts the allocations of the process
	cost := func(n int) float64 {
		r := &rollout{p: commands{&cli.Env{Err: io.Discard}}}
		r.reset()
		change := func(key string, condition model.DeploymentCondition) (bool, error) {
			document := fmt.Appendf(nil, `{"key":%q,"condition":%q}`, key, condition)
			if err := r.take(client.Change{Kind: storage.KindDeployment, Key: key, Document: document}); err != nil {
				t.Fatal(err)
			}
			return r.review()
		}
		for i := range n {
			key := fmt.Sprint("d", i)
			r.order, r.units[key] = append(r.order, key), map[string]model.UnitStatus{"a/u": {}}
			if done, err := change(key, model.DeploymentDeploying); done {
				t.Fatalf("the wait ended with %v while nothing runs", err)
			}
		}
		allocations := testing.AllocsPerRun(20, func() { _, _ = change("d7", model.DeploymentRunning) })
		var down *downError
		if done, err := change("d9", model.DeploymentDown); !done || !errors.As(err, &down) || down.key != "d9" {
			t.Errorf("got %t, %v, want that d9 is down", done, err)
		}
		return allocations
	}
	if small, large := cost(100), cost(1000); large > 1.3*small {
		t.Errorf("got %.0f allocations among 1,000 deployments, want about %.0f, as among 100", large, small)
	}
}

// Fault: The wait takes an old status for that of the changed package, because it no longer asks for the plan.
// Expected: Only running units with the applied content count, and only if they belong to the revision of the status.
func TestOnlyTheAppliedUnitsEndAWait(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*model.UnitStatus)
		want   bool
	}{
		"changed in place":    {func(*model.UnitStatus) {}, true},
		"replaced":            {func(u *model.UnitStatus) { u.ID, u.StandsFor = "new", "" }, true},
		"the old content":     {func(u *model.UnitStatus) { u.StandsFor = "" }, false},
		"not yet accepted":    {func(u *model.UnitStatus) { u.Runs = "old" }, false},
		"not yet running":     {func(u *model.UnitStatus) { u.Phase = model.UnitDeploying }, false},
		"ahead of the status": {func(u *model.UnitStatus) { u.Revision = 3 }, false},
	} {
		u := model.UnitStatus{ID: "old", StandsFor: "new", Phase: model.UnitRunning, Revision: 2}
		c.change(&u)
		var d model.Deployment
		d.RolloutStatus = &model.RolloutStatus{Phase: model.RolloutComplete, Revision: 2}
		r := &rollout{applied: map[string]Applied{"d": {Repackaged: true, Contents: []string{"new"}}}}
		r.reset()
		r.deployments["d"], r.units["d"] = d, map[string]model.UnitStatus{"a/" + u.ID: u}
		if got := r.hasAppliedUnits("d"); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
