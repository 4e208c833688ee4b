package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Reasons of the events about the cluster's own servers.
const (
	reasonVoterLost     = "VoterLost"
	reasonVoterBack     = "VoterBack"
	reasonServerRemoved = "ServerRemoved"
)

// healthPatience is how long Health waits for a leader, which is longer than an election takes.
const healthPatience = 3 * time.Second

// Health returns the leader's view of the servers. It can be called on any node. If no leader answers, it returns this
// node's own view, because that is when an operator needs it most.
func (n *Node) Health(ctx context.Context) (storage.ClusterState, error) {
	ctx, cancel := n.bounded(ctx)
	defer cancel()
	patience := max(healthPatience, 2*n.cfg.ElectionTimeout)
	if n.leaderID() == "" && n.lastContact() > patience {
		patience = 0 // the election has had its time
	}
	asking, stop := context.WithTimeout(ctx, patience)
	defer stop()
	var state storage.ClusterState
	b, err := n.askLeader(asking, frameHealth, nil)
	switch {
	case err == nil:
		if err := json.Unmarshal(b, &state); err != nil {
			return state, fmt.Errorf("decode health: %w", err)
		}
	case ctx.Err() != nil:
		return state, err
	default:
		if state, err = n.stateWithoutLeader(ctx); err != nil {
			return state, err
		}
	}
	state.AddProblem(n.foreignMembers())
	return state, nil
}

// stateWithoutLeader returns what this node can find out by asking each server itself.
func (n *Node) stateWithoutLeader(ctx context.Context) (storage.ClusterState, error) {
	members, err := n.Members(ctx)
	state := storage.ClusterState{Servers: make([]storage.ServerHealth, 0, len(members))}
	var silent []string
	for _, m := range members {
		state.Servers = append(state.Servers, storage.ServerHealth{
			ID: m.ID, Name: m.Name, ClusterAddr: m.ClusterAddr, Version: m.Version, Role: m.Role, Voter: m.Voter, Alive: m.Alive,
			LastContactMS: m.LastContactMS, Reason: cmp.Or(m.Error, "it answers, but no leader does"),
		})
		if !m.Alive {
			state.Servers[len(state.Servers)-1].LastContactMS = -1
		}
		if m.Voter {
			state.Voters++
		}
		if m.Voter && !m.Alive {
			silent = append(silent, cmp.Or(m.Name, m.ID))
		}
	}
	why := n.cfg.NodeName + " reaches no leader"
	switch {
	case state.Voters == 0:
		why += fmt.Sprintf("; it is no member of a control plane yet, and has found %s", model.Counted(len(members)-1, "other node"))
	case len(silent) > 0:
		why += fmt.Sprintf("; of %s, it gets no answer from %s", model.Counted(state.Voters, "voter"), model.NameList(silent))
	}
	state.AddRefusal(why)
	return state, err
}

// foreignMembers explains that gossip has found nodes of another control plane, or returns "". Two control planes never
// merge, because one of them would lose its documents.
func (n *Node) foreignMembers() string {
	own := n.id.clusterID()
	var names []string
	for _, m := range n.gossip.alive() {
		if own != "" && m.ClusterID != "" && m.ClusterID != own {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("%s has met nodes of another control plane, which keep their own documents: %s. To add them to this one, "+
		"export what you need from them, stop them, empty their data directories, and start them again", n.cfg.NodeName, model.NameList(names))
}

// serveHealth handles a health call on the leader.
func (n *Node) serveHealth(_ context.Context, _ string, _ []byte) ([]byte, error) {
	p := n.pilot.Load()
	if p == nil || n.established() == 0 {
		return nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"}
	}
	state, ok := p.clusterState()
	if !ok {
		return nil, remoteErrorf(remoteBusy, "the leader has not checked the servers yet")
	}
	return json.Marshal(state)
}

// clusterState renders the newest state. It returns false if there is none yet.
func (p *pilot) clusterState() (storage.ClusterState, bool) {
	p.mu.Lock()
	state, last := p.state, p.last
	p.mu.Unlock()
	if state == nil || len(state.Servers) == 0 {
		return storage.ClusterState{}, false
	}
	out := storage.ClusterState{
		Healthy: state.Healthy, FailureTolerance: state.FailureTolerance, Voters: len(state.Voters), Leader: p.n.id.serverID,
		Servers: make([]storage.ServerHealth, 0, len(state.Servers)),
	}
	for id, s := range state.Servers {
		out.Servers = append(out.Servers, p.serverHealth(id, s, last))
	}
	slices.SortFunc(out.Servers, func(a, b storage.ServerHealth) int {
		return strings.Compare(a.Name+"\x00"+a.ID, b.Name+"\x00"+b.ID)
	})
	out.Warnings = append(p.warnings(out.Servers), p.strangersWelcome(out.Servers)...)
	p.discountFullDisks(&out)
	out.AddRefusal(p.n.writeRefusal())
	if len(out.Problems) == 0 {
		out.AddProblem(unhealthyMajority(out.Servers))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range out.Servers {
		if lost := p.answers[raft.ServerID(s.ID)].Disk.Vanished; lost != "" {
			out.Warnings = append(out.Warnings, s.Name+" has lost "+lost+", and can't store writes: docs/robustness.md says what to do")
		}
	}
	return out, true
}

// unhealthyMajority explains that too few voters keep up with the leader, or returns "". Heartbeats keep a leader in office
// although its entries reach no majority, whatever the reason is.
func unhealthyMajority(servers []storage.ServerHealth) string {
	var unhealthy []string
	voters := 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		if voters++; !s.Healthy {
			unhealthy = append(unhealthy, fmt.Sprintf("%s (%s)", cmp.Or(s.Name, s.ID), s.Reason))
		}
	}
	if voters-len(unhealthy) > voters/2 {
		return ""
	}
	return "writes may hang, because no majority of the voters is healthy: " + strings.Join(unhealthy, ", ")
}

// discountFullDisks marks the servers whose disks are full as unhealthy. Raft still counts their votes, but a majority
// must have room for a write.
func (p *pilot) discountFullDisks(state *storage.ClusterState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range state.Servers {
		s := &state.Servers[i]
		if !s.Healthy || p.answers[raft.ServerID(s.ID)].Disk.State != diskFull {
			continue
		}
		state.Healthy, s.Healthy = false, false
		s.Reason = "its disk is full"
		if s.Voter {
			state.FailureTolerance = max(0, state.FailureTolerance-1)
		}
	}
}

// strangersWelcome warns about APIs that give everyone full access, and about nodes whose auth mode
// differs from the others'.
func (p *pilot) strangersWelcome(servers []storage.ServerHealth) (warnings []string) {
	var open []string
	modes := map[string][]string{}
	for _, s := range servers {
		p.mu.Lock()
		heard := p.answers[raft.ServerID(s.ID)]
		p.mu.Unlock()
		if heard.Auth == "" {
			continue
		}
		modes[heard.Auth] = append(modes[heard.Auth], s.Name)
		if heard.OpenHTTP && !config.AuthMode(heard.Auth).RequiresRemoteCredentials() {
			open = append(open, s.Name)
		}
	}
	if len(open) > 0 {
		warnings = append(warnings, "whoever reaches the API of "+strings.Join(open, ", ")+" may do everything: docs/security.md says how to close it")
	}
	if len(modes) > 1 {
		var told []string
		for _, mode := range slices.Sorted(maps.Keys(modes)) {
			told = append(told, mode+" on "+strings.Join(modes[mode], ", "))
		}
		warnings = append(warnings, "auth.mode differs: "+strings.Join(told, "; "))
	}
	return warnings
}

func (p *pilot) serverHealth(id raft.ServerID, s *autopilot.ServerState, last uint64) storage.ServerHealth {
	p.mu.Lock()
	heard := p.answers[id]
	p.mu.Unlock()
	silent := p.silence(id)
	h := storage.ServerHealth{
		ID: string(id), Name: p.n.serverName(string(id)), ClusterAddr: string(s.Server.Address), Version: heard.Version,
		Role: storage.RoleFollower, Voter: s.HasVotingRights(), Healthy: s.Health.Healthy, StableSince: s.Health.StableSince,
		Alive: s.Stats.LastContact >= 0, Leaving: p.n.isLeaving(string(id)),
		LastContactMS: s.Stats.LastContact.Milliseconds(), LastIndex: s.Stats.LastIndex, SilentMS: silent.Milliseconds(),
	}
	if s.State == autopilot.RaftLeader {
		h.Role = storage.RoleLeader
	}
	if !h.Alive {
		h.LastContactMS = -1
		h.LastIndex, _ = heard.logPosition()
	}
	h.Lag = last - min(last, h.LastIndex)
	if !h.Healthy {
		h.Reason = p.whyUnhealthy(s, h, silent)
	}
	return h
}

func (p *pilot) whyUnhealthy(s *autopilot.ServerState, h storage.ServerHealth, silent time.Duration) string {
	switch {
	case !h.Alive:
		return "no answer for " + silent.Round(time.Millisecond).String()
	case s.Stats.LastContact > p.cfg.LastContactThreshold:
		return "out of contact with the leader for " + s.Stats.LastContact.Round(time.Millisecond).String()
	case h.Lag > p.cfg.MaxTrailingLogs:
		return fmt.Sprintf("%d entries behind", h.Lag)
	default:
		return "its log ends in an earlier term"
	}
}

// runAlarms reports voters that stop responding or respond again, until the leader run ends.
func (p *pilot) runAlarms(ctx context.Context) {
	lost := make(map[string]bool)
	for {
		changed := p.updated.wait()
		if state, ok := p.clusterState(); ok {
			p.n.tolerance.Store(int64(state.FailureTolerance))
			p.raise(ctx, state, lost)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			p.n.tolerance.Store(0)
			p.n.deadVoters.Store(0)
			return
		}
	}
}

// raise compares a state with what was reported before. A voter counts as lost after two silent
// rounds, so that one lost message raises no alarm. A planned restart raises none either.
func (p *pilot) raise(ctx context.Context, state storage.ClusterState, lost map[string]bool) {
	dead := 0
	for _, s := range state.Servers {
		silent := time.Duration(s.SilentMS) * time.Millisecond
		isLost := s.Voter && !s.Alive && silent >= 2*p.cfg.Interval
		if isLost {
			dead++
		}
		switch {
		case isLost && !lost[s.ID] && !p.n.gossip.restarting(s.ID):
			lost[s.ID] = true
			p.n.logger.Error("voter lost", "server", s.ID, "name", s.Name, "failure_tolerance", state.FailureTolerance, "silent", silent)
			p.n.recordNodeEvent(ctx, s.Name, s.ID, reasonVoterLost,
				fmt.Sprintf("voter %s does not answer; %d more may fail before nothing can be written", s.ID, state.FailureTolerance))
		case s.Alive && lost[s.ID]:
			delete(lost, s.ID)
			p.n.logger.Info("voter is back", "server", s.ID, "name", s.Name, "failure_tolerance", state.FailureTolerance)
			p.n.recordNodeEvent(ctx, s.Name, s.ID, reasonVoterBack, "voter "+s.ID+" answers again")
		}
	}
	p.n.deadVoters.Store(int64(dead))
}

// recordNodeEvent records an event about a server, best effort. The node's log has the information
// anyway.
func (n *Node) recordNodeEvent(ctx context.Context, name, id, reason, message string) {
	if name == "" {
		name = id
	}
	kind := model.EventWarning
	switch reason {
	case reasonVoterLost:
		kind = model.EventAlarm
	case reasonVoterBack:
		kind = model.EventNormal
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DefaultTimeout)
	defer cancel()
	_, err := n.proposeHere(ctx, storage.RecordEvents{Events: []model.Event{{
		At: time.Now().UTC(), Type: kind, Kind: model.EventAboutNode, Name: name, Reason: reason, Message: message,
	}}})
	if err != nil {
		n.logger.Debug("event was not recorded", "reason", reason, "name", name, "err", err)
	}
}

// serverName returns a server's name if it is known, even if the server is gone.
func (n *Node) serverName(id string) string {
	if name := n.memberName(id); name != "" {
		return name
	}
	return n.names.lookup(id)
}
