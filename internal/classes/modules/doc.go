// Package modules stores the WebAssembly modules that units run.
//
// A module is a file named by the SHA-256 of its content, in the layout of the platform's legacy
// package manager. Every read verifies the hash. Documents name a module by a URL that ends in its
// id. Access rights are checked elsewhere.
//
// A Folder is one directory. A Store is a node's folder together with those of the other nodes.
// Modules are too large for the Raft log, and never change, so they need no order: Put copies a
// module to a majority of the voters, Run fetches what stored documents name, and Open asks the
// other nodes for whatever is still missing. Nothing removes a module.
package modules
