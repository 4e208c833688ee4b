// Package nodes serves the routes about the control plane itself: its health, members, backups,
// diagnosis, metrics and webhooks.
package nodes

import "sync"

// Room holds the state of these routes. Its zero value is ready for use.
type Room struct {
	backups backupsSeen
	// restoring is held while a backup is restored through this node.
	restoring sync.Mutex
}
