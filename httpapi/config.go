package httpapi

import "github.com/oprc/oprc-pm/httpapi/internal/web"

// These are the types that a caller of New fills in. The handler packages use them too, so package web declares them.
type (
	// Config holds the settings of a server.
	Config = web.Config
	// Deps holds the dependencies of a server, such as the store.
	Deps = web.Deps
	// ClusterAdmin manages the servers of the control plane.
	ClusterAdmin = web.ClusterAdmin
	// Kubernetes gives access to the pods and the data grids of units.
	Kubernetes = web.Kubernetes
	// Snapshots creates backups of the control plane's state.
	Snapshots = web.Snapshots
	// Rehearsal is a change to try on a copy of the platform.
	Rehearsal = web.Rehearsal
)

// DefaultConfig returns the settings of a server that was given none.
func DefaultConfig() Config { return web.DefaultConfig() }
