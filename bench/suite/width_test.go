package suite

import (
	"errors"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// TestTheCostOfAChangeIncludesItsRollout uses slow clusters, so that the node writes nothing for a while in the middle
// of the rollout.
func TestTheCostOfAChangeIncludesItsRollout(t *testing.T) {
	t.Parallel()
	const packages = 5
	ctx := t.Context()
	fleet := bench.SmokeOrchestrateOptions()
	fleet.Clusters, fleet.TimeToRunning = 2, 2*time.Second
	host := bench.Host{Executable: testproc.Binary(t), SimVerb: []string{"crm-sim"}, Dir: t.TempDir(), Progress: t.Logf}

	var (
		got     cost
		running []struct{}
	)
	_, err := host.Conduct(bench.Run{Name: "width"}, func(x *bench.Trial) (err error) {
		b := new(widthBed)
		if b.testbed, err = startTestbed(ctx, x, fleet); err != nil {
			return err
		}
		if err := errors.Join(b.writeFiles(1, packages), b.RegisterClusters(ctx)); err != nil {
			return err
		}
		if err := b.addCost(ctx, restPost("apply", catalogueFile).once(), &got); err != nil {
			return err
		}
		c := b.Connect()
		defer c.Close()
		return c.GetJSON(ctx, bench.DeploymentsPath+"?condition=RUNNING", &running)
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(running) != packages {
		t.Errorf("the measurement ended when %d deployments ran, want all %d", len(running), packages)
	}
	if got.requests != 1 {
		t.Errorf("got %g requests, want only the one of the work", got.requests)
	}
}
