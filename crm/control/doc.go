// Package control assembles the work that a node does while it is the leader. It registers the clusters in the leader's
// configuration, and runs and connects the health monitor, the dispatcher, failover and drift detection. On every node
// it keeps the fleet of CRM clients in sync with the existing clusters.
//
// It makes no decisions: the components decide a cluster's status, what runs where, when something moves and what is
// lost. It must not gain logic of its own beyond the start order.
//
// Run and RunFleetSync own the goroutines of the components and wait for them before returning.
package control
