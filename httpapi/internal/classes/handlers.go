// Package classes serves the routes that reach a running class or its code: method calls, objects and their backups,
// publications (sets of objects that are delivered to sites), WebAssembly modules, scripts, and the proxy to the
// platform's gateway.
package classes

import (
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
)

// Handlers holds the clients that this package's routes use, and the slots that limit their concurrent requests.
type Handlers struct {
	// gateway is nil if no gateway is configured.
	gateway *gateway
	// scripts is nil if no compiler is configured.
	scripts *scripting

	callSlots, readSlots, transferSlots, backupSlots gridSlots
	grids                                            *grids.Service
	// publishing is a semaphore with one slot, which is held while a publication is changed.
	publishing chan struct{}
}

// NewHandlers returns Handlers with all slots free. It opens no connection.
func NewHandlers(cfg web.Config, service *grids.Service) *Handlers {
	h := &Handlers{gateway: newGateway(cfg.Gateway), scripts: newScripting(cfg), grids: service, publishing: make(chan struct{}, 1)}
	h.callSlots.gridLimits = callLimits
	h.readSlots.gridLimits = readLimits
	h.transferSlots.gridLimits = TransferLimits
	h.backupSlots.gridLimits = readLimits
	return h
}

// HasGateway reports whether a gateway is configured.
func (h *Handlers) HasGateway() bool { return h.gateway != nil }

// SlotsInUse returns how many concurrency slots the listings, exports and imports of objects hold, including the slots
// for large objects.
func (h *Handlers) SlotsInUse() int {
	return h.readSlots.taken() + h.transferSlots.taken() + h.grids.LargeObjects.InUse()
}

// Close closes the idle connections to the gateway and the compiler.
func (h *Handlers) Close() {
	h.gateway.close()
	h.scripts.close()
}
