// Package pki creates the credentials with which the members of a control plane authenticate each other: three
// certificate authorities (for the nodes, the API and the clients), the certificates that they sign, and the keys that
// encrypt gossip. A Folder is the directory that holds all these files. A certificate from one authority proves nothing
// to a peer that trusts another.
//
// This package must not deal with connections, node settings, or what a client may do. The authorities' private keys
// stay in the Folder, which is not kept on any node.
//
// The package starts no goroutines and holds no locks.
package pki
