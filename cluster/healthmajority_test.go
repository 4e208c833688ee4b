package cluster

import (
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// Fault: One follower was silent and the other far behind. Writes hung, and the health named no cause.
func TestAnUnhealthyMajorityIsACause(t *testing.T) {
	t.Parallel()
	well, joining := storage.ServerHealth{Voter: true, Healthy: true}, storage.ServerHealth{Name: "d", Reason: "900 entries behind"}
	behind, silent := storage.ServerHealth{Name: "b", Voter: true, Reason: "292 entries behind"}, storage.ServerHealth{Name: "c", Voter: true, Reason: "no answer for 12s"}
	for want, servers := range map[string][]storage.ServerHealth{
		"": {well, well, silent, joining},
		"writes may hang, because no majority of the voters is healthy: b (292 entries behind), c (no answer for 12s)": {well, behind, silent},
	} {
		if got := unhealthyMajority(servers); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
