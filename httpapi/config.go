package httpapi

import "github.com/oprc/oprc-pm/httpapi/internal/web"

// The types that a caller of New fills in. The rooms use them too, so package web declares them.
type (
	// Config holds the settings of a server.
	Config = web.Config
	// Deps is what the API serves.
	Deps = web.Deps
	// ClusterAdmin manages the servers of the control plane.
	ClusterAdmin = web.ClusterAdmin
	// Kubernetes reaches the pods and the data grids of units.
	Kubernetes = web.Kubernetes
	// Snapshots creates backups.
	Snapshots = web.Snapshots
	// Rehearsal is a change to try on a copy of the platform.
	Rehearsal = web.Rehearsal
)

// DefaultConfig returns the settings of a server that was given none.
func DefaultConfig() Config { return web.DefaultConfig() }
