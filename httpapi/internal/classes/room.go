// Package classes serves the routes that reach a running class or its code: calls, objects, modules,
// scripts, and the way through to the platform's gateway.
package classes

import (
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
)

// Room holds the clients that these routes use, and the slots that limit their requests.
type Room struct {
	// gateway is nil if no gateway is configured.
	gateway *gateway
	// scripts is nil if no compiler is configured.
	scripts *scripting

	callSlots, readSlots, transferSlots, backupSlots gridSlots
	grids                                            *grids.Service
	// publishing has an element while a publication is changed.
	publishing chan struct{}
}

// NewRoom returns a Room with all slots free. It opens no connection.
func NewRoom(cfg web.Config, service *grids.Service) *Room {
	room := &Room{gateway: newGateway(cfg.Gateway), scripts: newScripting(cfg), grids: service, publishing: make(chan struct{}, 1)}
	room.callSlots.gridLimits, room.readSlots.gridLimits, room.transferSlots.gridLimits = callLimits, readLimits, TransferLimits
	room.backupSlots.gridLimits = readLimits
	return room
}

// HasGateway reports whether a gateway is configured.
func (room *Room) HasGateway() bool { return room.gateway != nil }

// InUse returns how many slots and turns the listings, exports and imports of objects hold.
func (room *Room) InUse() int {
	return room.readSlots.taken() + room.transferSlots.taken() + room.grids.LargeObjects.Taken()
}

// Close closes the idle connections to the gateway and the compiler.
func (room *Room) Close() {
	room.gateway.close()
	room.scripts.close()
}
