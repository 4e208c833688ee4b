// Package modules stores the WebAssembly modules that units run.
//
// A module is a file named by its id, the SHA-256 of its content, in the layout of the platform's legacy package
// manager. Every read verifies the hash. Documents refer to a module by a URL that ends in its id. Access rights are
// checked elsewhere.
//
// A Folder is one directory. A Store is a node's folder together with access to the folders of the other nodes. Modules
// are too large for the Raft log, and they never change, so they need no ordering: Put copies a module to a majority of
// the voters, Run fetches the modules that stored documents refer to, and Open asks the other nodes for a module that
// is still missing. No module is removed automatically; see Store.Prune.
package modules
