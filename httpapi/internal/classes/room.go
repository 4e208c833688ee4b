// Package classes serves the routes that reach a running class or its code: calls, objects, modules,
// scripts, and the way through to the platform's gateway.
package classes

import (
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Room holds the clients that these routes use, and the slots that limit their requests.
type Room struct {
	// gateway is nil if no gateway is configured.
	gateway *gateway
	// scripts is nil if no compiler is configured.
	scripts *scripting

	callSlots, readSlots, transferSlots, backupSlots gridSlots
	// busySites has a *siteHolder for each site that carries an export, an import or a backup.
	busySites sync.Map
	// LargeObjects holds the turns with large objects.
	LargeObjects largePlaces
	// largeBackup is the one such turn that the scheduled backups share.
	largeBackup chan struct{}
}

// NewRoom returns a Room with all slots free. It opens no connection.
func NewRoom(cfg web.Config) *Room {
	room := &Room{gateway: newGateway(cfg.Gateway), scripts: newScripting(cfg)}
	room.callSlots.gridLimits, room.readSlots.gridLimits, room.transferSlots.gridLimits = callLimits, readLimits, TransferLimits
	room.LargeObjects.node = make(chan struct{}, LargeObjectsPerNode)
	room.backupSlots.gridLimits, room.largeBackup = readLimits, make(chan struct{}, 1)
	return room
}

// HasGateway reports whether a gateway is configured.
func (room *Room) HasGateway() bool { return room.gateway != nil }

// InUse returns how many slots and turns the listings, exports and imports of objects hold.
func (room *Room) InUse() int {
	return room.readSlots.taken() + room.transferSlots.taken() + len(room.LargeObjects.node)
}

// Close closes the idle connections to the gateway and the compiler.
func (room *Room) Close() {
	room.gateway.close()
	room.scripts.close()
}
