package suite

import (
	"context"

	"github.com/oprc/oprc-pm/bench"
)

// testbed is a control plane with simulated clusters, and what the suite's experiments do to it.
type testbed struct{ *bench.Orchestration }

// startTestbed starts the clusters and the nodes of o. They run until the end of x.
func startTestbed(ctx context.Context, x *bench.Trial, o bench.OrchestrateOptions) (*testbed, error) {
	b, err := x.StartOrchestration(ctx, o)
	if err != nil {
		return nil, err
	}
	return &testbed{b}, nil
}
