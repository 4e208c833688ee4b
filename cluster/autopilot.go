package cluster

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"github.com/oprc/oprc-pm/cluster/internal/liblog"
	"github.com/oprc/oprc-pm/internal/config"
)

// AutopilotConfig controls when a server becomes a voter and when a dead server is removed.
type AutopilotConfig struct {
	// Autopilot holds the user's settings, see internal/config. Replaced servers are removed
	// regardless of them.
	config.Autopilot
	// Interval is how often the servers are polled.
	Interval time.Duration
}

// DefaultAutopilotConfig returns the production settings.
func DefaultAutopilotConfig() AutopilotConfig {
	return AutopilotConfig{Autopilot: config.DefaultConfig().Cluster.Autopilot, Interval: 2 * time.Second}
}

// pilot is the autopilot of one leader run. The library computes the servers' health, and removes
// dead servers. The pilot feeds it what this node knows, vetoes unsafe removals, and moves the votes.
type pilot struct {
	n     *Node
	cfg   AutopilotConfig
	begun time.Time

	mu sync.Mutex // guards the fields below
	// answers holds each server's last response and its time.
	answers map[raft.ServerID]statusAnswer
	state   *autopilot.State
	last    uint64 // the leader's last index when state was computed
	// updated is signaled on every new state.
	updated signal
}

type statusAnswer struct {
	at time.Time
	peerStatus
}

// runAutopilot manages the servers during one leader run.
func (n *Node) runAutopilot(ctx context.Context, _ uint64) {
	p := &pilot{n: n, cfg: n.cfg.Autopilot, begun: time.Now(), answers: make(map[raft.ServerID]statusAnswer)}
	lib := autopilot.New(pilotRaft{n.raft, n}, p,
		autopilot.WithLogger(liblog.New(n.base, "autopilot")),
		autopilot.WithPromoter(&promoter{pilot: p}),
		autopilot.WithUpdateInterval(p.cfg.Interval), autopilot.WithReconcileInterval(p.cfg.Interval))
	n.pilot.Store(p)
	lib.Start(ctx)
	var votes sync.WaitGroup
	votes.Go(func() { p.runVotes(ctx) })
	p.runAlarms(ctx)
	votes.Wait()
	<-lib.Stop()
	n.pilot.CompareAndSwap(p, nil)
}

// AutopilotConfig implements autopilot.ApplicationIntegration.
func (p *pilot) AutopilotConfig() *autopilot.Config {
	return &autopilot.Config{
		// The promoter decides which servers are removed and how many must stay. A replaced server
		// is always removed.
		CleanupDeadServers:      true,
		MinQuorum:               1,
		LastContactThreshold:    p.cfg.LastContactThreshold,
		MaxTrailingLogs:         p.cfg.MaxTrailingLogs,
		ServerStabilizationTime: p.cfg.ServerStabilizationTime,
	}
}

// minQuorum is the number of voters below which no voter is removed automatically.
func (p *pilot) minQuorum(voters int) int {
	if p.cfg.MinQuorum > 0 {
		return p.cfg.MinQuorum
	}
	// Two at the least: a cluster must not shrink to one node that then accepts
	// writes alone.
	return max(2, max(p.n.cfg.BootstrapExpect, voters)/2+1)
}

func (p *pilot) servers() []raft.Server {
	return p.n.raft.GetConfiguration().Configuration().Servers
}

// NotifyState implements autopilot.ApplicationIntegration. It is called with a
// lock of the library's held.
func (p *pilot) NotifyState(state *autopilot.State) {
	p.mu.Lock()
	if p.state != nil {
		restartStability(p.state, state)
	}
	p.state, p.last = state, p.n.raft.LastIndex()
	p.mu.Unlock()
	p.updated.broadcast()
}

// restartStability sets StableSince for the servers whose health has changed. The library means to,
// but compares the new health with itself (buildServerState in v0.3.0). It copies the time from
// this state to the next.
func restartStability(before, state *autopilot.State) {
	for id, s := range state.Servers {
		if old := before.Servers[id]; old != nil && old.Health.Healthy != s.Health.Healthy {
			s.Health.StableSince = time.Now()
		}
	}
}

// FetchServerStats implements autopilot.ApplicationIntegration by polling every server. A server
// that does not respond is reported as out of contact, because the library would otherwise keep its
// previous stats.
func (p *pilot) FetchServerStats(ctx context.Context, servers map[raft.ServerID]*autopilot.Server) map[raft.ServerID]*autopilot.ServerStats {
	out := make(map[raft.ServerID]*autopilot.ServerStats, len(servers))
	var mu sync.Mutex // guards out
	var wg sync.WaitGroup
	told := p.n.progress.tell()
	names := make(map[string]raft.ServerID, len(servers))
	for id := range servers {
		wg.Go(func() {
			st, err := p.n.tellAndAsk(ctx, string(id), told)
			stats := &autopilot.ServerStats{LastContact: -1}
			if err == nil {
				stats.LastIndex, stats.LastTerm = st.logPosition()
				stats.LastContact = st.LastContact
				if id == raft.ServerID(p.n.id.serverID) {
					stats.LastContact = 0
				}
				p.heard(id, st)
			}
			mu.Lock()
			defer mu.Unlock()
			out[id] = stats
			if other := names[st.NodeName]; st.NodeName != "" && other != "" {
				p.n.progress.besides(id, other)
			}
			names[st.NodeName] = id
		})
	}
	wg.Wait()
	return out
}

func (p *pilot) heard(id raft.ServerID, st peerStatus) {
	p.n.names.learn(string(id), st.NodeName)
	p.mu.Lock()
	p.answers[id] = statusAnswer{at: time.Now(), peerStatus: st}
	p.mu.Unlock()
}

// logPosition returns where a server's log ends. If the server does not report that, its applied
// index serves as a lower bound.
func (s peerStatus) logPosition() (index, term uint64) {
	if s.LastLogIndex == 0 {
		return s.AppliedIndex, s.Term
	}
	return s.LastLogIndex, s.LastLogTerm
}

// lastLog is where this node's log or its newest snapshot ends.
func (n *Node) lastLog() (index, term uint64) {
	stats := n.raft.Stats()
	number := func(name string) uint64 {
		value, err := strconv.ParseUint(stats[name], 10, 64)
		if err != nil {
			return 0
		}
		return value
	}
	index, term = number("last_log_index"), number("last_log_term")
	if at := number("last_snapshot_index"); at > index {
		return at, number("last_snapshot_term")
	}
	return index, term
}

// silence is the time since a server last responded, or since this leader began to poll. So a new
// leader restarts the timeout of every server.
func (p *pilot) silence(id raft.ServerID) time.Duration {
	p.mu.Lock()
	last, ok := p.answers[id]
	p.mu.Unlock()
	if !ok || last.at.Before(p.begun) {
		return time.Since(p.begun)
	}
	return time.Since(last.at)
}

// KnownServers implements autopilot.ApplicationIntegration. It returns only the servers of the Raft
// configuration.
func (p *pilot) KnownServers() map[raft.ServerID]*autopilot.Server {
	servers := p.servers()
	out := make(map[raft.ServerID]*autopilot.Server, len(servers))
	for _, s := range servers {
		known := &autopilot.Server{
			ID: s.ID, Name: p.n.serverName(string(s.ID)), Address: s.Address, RaftVersion: 3,
			NodeStatus: autopilot.NodeAlive, IsLeader: string(s.ID) == p.n.id.serverID,
		}
		// When the library checks how many voters would remain, only actual voters must count.
		if s.Suffrage == raft.Voter {
			known.NodeType = autopilot.NodeVoter
		}
		if p.gone(servers, s) != "" {
			known.NodeStatus = autopilot.NodeFailed
			known.Meta = map[string]string{metaSuccessor: p.successor(servers, s)}
		}
		out[s.ID] = known
	}
	return out
}

// metaSuccessor names, in a dead server's Meta, the voter that replaced it.
const metaSuccessor = "successor"

// gone returns the reason why a server is not expected back, or "". Gossip alone never proves that
// a server is gone, but a server that gossip reports alive is never gone.
func (p *pilot) gone(servers []raft.Server, s raft.Server) string {
	id := string(s.ID)
	if _, alive := p.n.gossip.member(id); alive || id == p.n.id.serverID {
		return ""
	}
	silent := p.silence(s.ID)
	switch {
	case silent < 2*p.cfg.Interval:
		return ""
	case s.Suffrage != raft.Voter && p.n.departing.has(id):
		return "it left"
	case silent >= p.cfg.ServerStabilizationTime && p.successor(servers, s) != "":
		return "replaced by " + p.successor(servers, s)
	case s.Suffrage != raft.Voter && silent >= p.cfg.ServerStabilizationTime:
		// Either it left or was removed and only an earlier leader knew that, or it never became a
		// voter. If it is alive, it is added again.
		return "it has no vote and does not answer"
	case p.cfg.CleanupDeadServers && silent >= p.cfg.DeadServerThreshold:
		return "silent for " + silent.Round(time.Second).String()
	}
	return ""
}

// successor returns the voter that took over a silent server's name, or "". That happens when a
// node comes back with an empty disk. Two voters that responded in the same round are different
// nodes, though each of them may have done so with a third that is gone. A non-voter was never
// admitted permanently next to a node of the same name.
func (p *pilot) successor(servers []raft.Server, old raft.Server) string {
	name := p.n.serverName(string(old.ID))
	if name == "" {
		return ""
	}
	beside := old.Suffrage == raft.Voter && p.n.progress.isBeside(old.ID)
	for _, s := range servers {
		if s.ID == old.ID || s.Suffrage != raft.Voter || p.n.serverName(string(s.ID)) != name || beside && p.n.progress.isBeside(s.ID) {
			continue
		}
		if p.silence(s.ID) < 2*p.cfg.Interval {
			return string(s.ID)
		}
	}
	return ""
}

// RemoveFailedServer implements autopilot.ApplicationIntegration. It runs on the library's own
// goroutine, which it may block.
func (p *pilot) RemoveFailedServer(s *autopilot.Server) {
	servers := p.servers()
	why := ""
	for _, have := range servers {
		if have.ID == s.ID {
			why = p.gone(servers, have)
		}
	}
	if why == "" {
		return // it came back, or was already removed
	}
	if err := p.n.removeServer(string(s.ID)); err != nil {
		p.n.logger.Warn("dead server was not removed", "server", s.ID, "name", s.Name, "err", err)
		return
	}
	p.n.metrics.deadRemoved.Inc()
	p.n.logger.Warn("dead server removed", "server", s.ID, "name", s.Name, "reason", why)
	p.n.recordNodeEvent(p.n.ctx, s.Name, string(s.ID), reasonServerRemoved, "server "+string(s.ID)+" was removed from the cluster: "+why)
}

// pilotRaft is the Raft interface given to the library. It routes the library's changes through the
// same path as all other configuration changes.
type pilotRaft struct {
	*raft.Raft
	n *Node
}

// RemoveServer implements autopilot.Raft.
func (r pilotRaft) RemoveServer(id raft.ServerID, _ uint64, _ time.Duration) raft.IndexFuture {
	return r.n.change(configChange{what: "remove server", id: string(id), remove: true})
}

// LeadershipTransferToServer implements autopilot.Raft. It is never called, because the promoter
// names no leader. A transfer must stop the leader run first.
func (r pilotRaft) LeadershipTransferToServer(raft.ServerID, raft.ServerAddress) raft.Future {
	return madeChange{err: errors.ErrUnsupported}
}
