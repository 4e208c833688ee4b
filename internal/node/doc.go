// Package node assembles a node of the control plane from its settings. It opens the ports and the store, gives each
// component its part of the settings, and starts and stops the components in order. Begin with Start and Service.Stop,
// which explain that order.
//
// Flags, environment variables and exit codes belong in cmd/oprc-pm, and not in this package. Neither do rules about
// packages, deployments, replication or clusters.
//
// A Service owns the goroutines of its components, and Stop waits for them.
package node
