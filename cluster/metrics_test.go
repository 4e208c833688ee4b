package cluster_test

import (
	"fmt"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// Fault: Two voters are left, as after a replacement that died before it got its vote.
// Expected: The gauge counts both, because the alert OprcNoFaultTolerance takes 1 for a single node.
func TestPeersAliveIncludesThisNode(t *testing.T) {
	t.Parallel()
	sets := []*metrics.Set{metrics.NewSet(), metrics.NewSet()}
	testcluster.New(t, 2, testcluster.WithDeps(func(i int, d *cluster.Deps) { d.Metrics = sets[i] }))
	testcluster.Wait(t, "two nodes to be counted", func() error {
		if got := sets[0].GetOrCreateGauge("oprc_cluster_peers_alive", nil).Get(); got != 2 {
			return fmt.Errorf("the gauge is %v", got)
		}
		return nil
	})
}
