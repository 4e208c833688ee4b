// Package nodes serves the routes about the control plane itself: its health, members, backups,
// diagnosis, metrics and webhooks.
package nodes

import "sync"

// Handlers holds the state that this package's routes share. Its zero value is ready for use.
type Handlers struct {
	backups backupSummaryCache
	// restoring is held while a backup is restored through this node.
	restoring sync.Mutex
}
