package cluster

import (
	"cmp"
	"strconv"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Every server applies every log entry, and stops at one that it cannot decode. So the leader
// accepts a command only if all servers can decode it. That includes non-voters and servers that
// are down, since they read the log later.
//
// Each node reports its storage.Level by gossip and in its status. The other nodes keep that level
// on disk, for the time when the node is down.

// level returns the feature level that this node reports.
func (n *Node) level() storage.Level { return cmp.Or(n.cfg.Level, storage.CurrentLevel) }

// levelOf returns the level that a server last reported, or false if the server was never seen.
func (n *Node) levelOf(id string) (storage.Level, bool) {
	if id == n.id.serverID {
		return n.level(), true
	}
	level, err := strconv.Atoi(n.levels.lookup(id))
	return storage.Level(level), err == nil
}

// AllUpgraded returns an error that names the servers that may still run the previous release.
func (n *Node) AllUpgraded() error {
	var behind []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		id := string(s.ID)
		switch level, known := n.levelOf(id); {
		case !known && n.hasNewestFormat(): // a server of the previous release could not open the state anyway
		case !known:
			behind = append(behind, n.labelOf(id)+" (never heard of)")
		case level < storage.CurrentLevel:
			behind = append(behind, n.labelOf(id))
		}
	}
	return storage.RequireLevel(storage.CurrentLevel, behind)
}

// hasNewestFormat reports whether the local state has a format that only this release can open.
func (n *Node) hasNewestFormat() bool {
	format := 0
	_, err := n.fsm.View(func(r storage.Reader) (err error) {
		format, err = storage.FormatOfContent(r)
		return err
	})
	return err == nil && format >= storage.DefaultsFormat
}

// checkKind refuses an encoded proposal that some server could not decode. The proposer has checked
// that too, but it may run a later release, or may not know the newest member yet.
func (n *Node) checkKind(data []byte) error {
	switch kind := fsm.PeekKind(data); {
	case kind > fsm.MaxKind:
		return model.Errorf(model.CodeFailedPrecondition,
			"the leader %s runs release %s, which does not know this change (kind %d): every node needs the release that introduced it",
			n.cfg.NodeName, cmp.Or(n.cfg.Version, "unknown"), kind)
	case kind > fsm.PreviousMaxKind:
		return n.AllUpgraded()
	}
	return nil
}

// refuseOutdated returns an error if gossip shows that a node runs a release before the previous one.
// Such a node is not added, and gets no connection, so it can neither vote nor lead. The level on disk
// does not count here, because the node may have been upgraded since it was last seen.
func (n *Node) refuseOutdated(id string) error {
	if _, isOutdated := n.outdated.Load(id); !isOutdated {
		return nil
	}
	return storage.RequireLevel(storage.PreviousLevel, []string{n.labelOf(id)})
}

// labelOf names a server, and the release it runs, as far as they are known.
func (n *Node) labelOf(id string) string {
	label := n.serverName(id)
	if label == "" {
		label = id
	}
	version := n.cfg.Version
	if id != n.id.serverID {
		m, _ := n.gossip.member(id)
		version = m.Version
	}
	if version != "" {
		label += " (release " + version + ")"
	}
	return label
}

// noteLevel records the level that gossip reports for a node, and closes the connections of an outdated one.
func (n *Node) noteLevel(id string, level storage.Level) {
	n.levels.learn(id, strconv.Itoa(int(level)))
	if level >= storage.PreviousLevel {
		n.outdated.Delete(id)
		return
	}
	n.outdated.Store(id, struct{}{})
	n.mux.cut(func(c *muxConn) bool { return c.from == id || c.to == id })
}
