package cluster

import "github.com/oprc/oprc-pm/internal/config"

// Reconfigure applies the settings that can change at run time: the thresholds for a short and a
// full disk, and the limits for servers that catch up. Both must be valid, and the node must be
// open.
func (n *Node) Reconfigure(disk config.Disk, catchUp config.CatchUp) {
	n.disk.cfg.Store(&disk)
	n.disk.check() // a node that counted as full may have room
	cfg := *n.catchUps.cfg.Load()
	cfg.CatchUp = catchUp
	n.catchUps.cfg.Store(&cfg)
}
