package testproc

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Any node adds up the last hour of all nodes.
//
// Fault: The leader is killed, and its figures die with it.
// Expected: The others keep theirs, name the missing node, and mark the sums as partial.
func TestTrendsOfAllNodes(t *testing.T) {
	t.Parallel()
	c := NewClusterWithSims(t, 3, []*Sim{NewSim(t, "edge", model.ProtocolHTTP)})
	leader := c.Leader(t, time.Minute)
	asked := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	for i, n := range c.Nodes {
		document := fmt.Sprintf(`{"name": "p%d", "functions": [{"key": "f", "provision_config": {"container_image": "f:1"}}],
			"classes": [{"key": "C", "function_bindings": [{"name": "f", "function_key": "f"}]}],
			"deployments": [{"key": "d%[1]d", "package_name": "p%[1]d", "class_key": "C", "target_envs": ["edge"]}]}`, i)
		response, body, err := c.Do(t.Context(), n, http.MethodPost, "/api/v1/packages?apply_deployments=true", http.Header{"Content-Type": {"application/json"}}, document)
		if err != nil || response.StatusCode >= 300 {
			t.Fatalf("%v: %s", err, body)
		}
	}
	// sum waits until the hour has 3 running units and passes a check.
	sum := func(what string, holds func(hour model.Trends, edits int, calls, partial bool) bool) {
		t.Helper()
		waitFor(t, 2*time.Minute, what, func() error {
			var hour model.Trends
			if err := c.GetJSON(asked, "/api/v1/trends", &hour); err != nil {
				return err
			}
			units, edits, calls, partial, timed := 0, 0, false, false, false
			for _, m := range hour.Minutes {
				edits, partial, timed = edits+m.Edits, partial || m.Partial, timed || m.LatencyMS != nil
				calls = calls || m.CRMCallsPerSecond != nil && *m.CRMCallsPerSecond > 0
				if m.UnitsRunning != nil {
					units = *m.UnitsRunning
				}
			}
			if len(hour.Minutes) != 60 || hour.Minutes[0].ChangesPerSecond != nil || units != 3 || !timed || !holds(hour, edits, calls, partial) {
				return fmt.Errorf("%d units, %d edits, calls: %t, partial: %t, missing: %q", units, edits, calls, partial, hour.Missing)
			}
			return nil
		})
	}
	// Each node took one request, which stored a package with its deployment.
	sum("the figures of all nodes", func(hour model.Trends, edits int, calls, _ bool) bool {
		return edits == 3 && calls && len(hour.Missing) == 0
	})
	leader.Kill()
	sum("the figures of two nodes", func(hour model.Trends, edits int, _, partial bool) bool {
		return edits == 2 && partial && slices.Equal(hour.Missing, []string{leader.Name})
	})
}
