// Package pki creates the credentials with which the members of a control plane authenticate each
// other: three authorities (for the nodes, the API and the clients), the certificates that they
// sign, gossip keys, and the folder that holds it all. A certificate from one authority proves
// nothing to a peer that trusts another.
//
// This package must not deal with connections, node settings, or what a client may do. The
// authorities' keys stay in the folder, which is not on any node.
//
// It starts no goroutines and holds no locks.
package pki
