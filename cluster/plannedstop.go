package cluster

import (
	"maps"
	"strings"
	"time"
)

// stopMessage, followed by a server's id, announces a planned stop. memberlist's own events don't
// tell a member that left from one that died.
const stopMessage = "stops "

// announceStop notifies all members, since any of them may lead next. A lost packet only causes an
// alarm.
func (g *gossip) announceStop() {
	g.mu.RLock()
	nodes := maps.Clone(g.nodes)
	g.mu.RUnlock()
	for id, node := range nodes {
		if err := g.list.SendBestEffort(&node, []byte(stopMessage+g.self)); err != nil {
			g.logger.Debug("the stop was not announced", "server", id, "err", err)
		}
	}
}

// NotifyMsg implements memberlist.Delegate.
func (g *gossip) NotifyMsg(message []byte) {
	if id, stops := strings.CutPrefix(string(message), stopMessage); stops && g.names.lookup(id) != "" {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.stopped[id] = time.Now()
	}
}

// restarting reports whether a server announced a stop and still has time to come back.
func (g *gossip) restarting(id string) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return time.Since(g.stopped[id]) < g.timings.restart
}
