package cluster

import (
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"
)

// promoter adds stateful safety checks to the library's promoter.
type promoter struct {
	autopilot.StablePromoter
	pilot *pilot
}

// CalculatePromotionsAndDemotions leaves the library nothing to do, because it would act on a
// configuration as old as its last poll. runVotes moves the votes.
func (m *promoter) CalculatePromotionsAndDemotions(*autopilot.Config, *autopilot.State) autopilot.RaftChanges {
	return autopilot.RaftChanges{}
}

// FilterFailedServerRemovals allows at most one removal at a time, and only if all servers that are
// not gone have been healthy for a while. An unstable cluster is left alone.
func (m *promoter) FilterFailedServerRemovals(c *autopilot.Config, s *autopilot.State, failed *autopilot.FailedServers) *autopilot.FailedServers {
	gone := make(map[raft.ServerID]bool)
	for _, list := range [][]*autopilot.Server{failed.FailedVoters, failed.FailedNonVoters} {
		for _, server := range list {
			gone[server.ID] = true
		}
	}
	now := time.Now()
	voters, steady := 0, 0
	for id, server := range s.Servers {
		if server.HasVotingRights() {
			voters++
		}
		if gone[id] {
			continue
		}
		if !server.Health.IsStable(now, c.ServerStabilizationTime) {
			return &autopilot.FailedServers{}
		}
		if server.HasVotingRights() {
			steady++
		}
	}
	if len(failed.FailedNonVoters) > 0 {
		return &autopilot.FailedServers{FailedNonVoters: failed.FailedNonVoters[:1]}
	}
	if steady < quorum(voters) {
		return &autopilot.FailedServers{}
	}
	for _, server := range failed.FailedVoters {
		// With the successor, the cluster keeps its intended size.
		if server.Meta[metaSuccessor] != "" || voters-1 >= m.pilot.minQuorum(voters) {
			return &autopilot.FailedServers{FailedVoters: []*autopilot.Server{server}}
		}
	}
	return &autopilot.FailedServers{}
}

// quorum returns the size of a majority of the voters.
func quorum(voters int) int { return voters/2 + 1 }
