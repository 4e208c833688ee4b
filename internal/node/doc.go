// Package node assembles a node of the control plane from its settings. It opens the ports and the
// store, gives each component its part of the settings, and starts and stops the components in
// order. Begin with Start and Service.Stop, which explain that order.
//
// Flags, the environment and exit codes belong to cmd/oprc-pm, and must not come in. The package
// holds no rules about packages, deployments, replication or clusters either.
//
// A Service owns the goroutines of its components, and Stop waits for them.
package node
