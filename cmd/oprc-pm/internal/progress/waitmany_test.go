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
