package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"
)

// standing is what the leader's polls say about a server.
type standing int

const (
	// standingUnsettled: a voter that became unhealthy only recently, or a non-voter that must not vote yet.
	standingUnsettled standing = iota
	// standingFit: a healthy voter, or a non-voter that is ready to vote.
	standingFit
	// standingLost: a voter that has been unhealthy for the stabilization time.
	standingLost
)

// seat is a server of the Raft configuration, with what nextVote needs to know about it.
type seat struct {
	raft.Server
	name     string
	standing standing
}

// nextVote returns the next change that leads to a vote for a fit non-voter, if one is safe now.
//
// A newcomer may die at any time, so the quorum must not come to depend on it. A promotion raises
// the quorum if the number of voters is odd. So then all voters must be fit, or a lost voter gives
// up its vote first. Only a single voter has no safe order.
//
// Each step follows from the configuration alone, so any leader can take the second one.
func nextVote(seats []seat) (configChange, bool) {
	i := slices.IndexFunc(seats, func(s seat) bool { return s.Suffrage == raft.Nonvoter && s.standing == standingFit })
	if i < 0 {
		return configChange{}, false
	}
	newcomer := seats[i]
	voters := slices.DeleteFunc(slices.Clone(seats), func(s seat) bool { return s.Suffrage != raft.Voter })
	missing := slices.DeleteFunc(slices.Clone(voters), func(s seat) bool { return s.standing == standingFit })
	if len(voters)%2 == 0 || len(missing) == 0 {
		return configChange{what: "promote to voter", id: string(newcomer.ID), addr: string(newcomer.Address), voter: true}, true
	}
	if len(voters)-len(missing) < quorum(len(voters)) {
		return configChange{}, false
	}
	// A newcomer with the name of a missing voter replaces that one. The others may yet return.
	if namesakes := slices.DeleteFunc(slices.Clone(missing), func(s seat) bool { return s.name != newcomer.name }); len(namesakes) > 0 {
		missing = namesakes
	}
	for _, s := range missing {
		if s.standing == standingLost {
			return configChange{what: "demote lost voter", id: string(s.ID), demote: true}, true
		}
	}
	return configChange{}, false
}

// runVotes promotes and demotes servers after each poll, until the leader run ends.
func (p *pilot) runVotes(ctx context.Context) {
	for {
		polled := p.updated.wait()
		// A second step follows at once if the first left an even number of voters, because the
		// next vote is then free. Any further step waits for a new poll.
		if p.moveVote(ctx) && len(p.n.voters())%2 == 0 {
			p.moveVote(ctx)
		}
		select {
		case <-polled:
		case <-ctx.Done():
			return
		}
	}
}

// moveVote makes the change that nextVote asks for, and reports whether it made one.
func (p *pilot) moveVote(ctx context.Context) bool {
	p.n.configMu.Lock()
	defer p.n.configMu.Unlock()
	future := p.n.raft.GetConfiguration()
	change, ok := nextVote(p.seats(future.Configuration().Servers))
	if !ok || ctx.Err() != nil {
		return false
	}
	// Since the poll, the lost voter may have returned and another one failed.
	if change.demote && p.n.mayLose(ctx, change.id, false) != nil {
		return false
	}
	return p.n.changeAt(change, future.Index()).Error() == nil
}

// seats judges the servers by the newest poll, which may be older than the configuration.
func (p *pilot) seats(servers []raft.Server) []seat {
	p.mu.Lock()
	state := p.state
	p.mu.Unlock()
	seats := make([]seat, len(servers))
	for i, s := range servers {
		seats[i] = seat{Server: s, name: p.n.serverName(string(s.ID))}
		if state != nil && state.Servers[s.ID] != nil {
			seats[i].standing = p.standingOf(servers, s, state.Servers[s.ID].Health)
		}
	}
	return seats
}

func (p *pilot) standingOf(servers []raft.Server, s raft.Server, health autopilot.ServerHealth) standing {
	switch {
	case s.Suffrage != raft.Voter:
		// A server never gets a vote while it leaves, or while a voter of its name responds.
		if health.IsStable(time.Now(), p.cfg.ServerStabilizationTime) && !p.n.isLeaving(string(s.ID)) && p.successor(servers, s) == "" {
			return standingFit
		}
	case health.Healthy || string(s.ID) == p.n.id.serverID:
		return standingFit
	case time.Since(health.StableSince) >= max(p.cfg.ServerStabilizationTime, 2*p.cfg.Interval):
		return standingLost
	}
	return standingUnsettled
}
