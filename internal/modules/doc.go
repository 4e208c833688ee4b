// Package modules stores the WebAssembly modules that units run.
//
// A module is a file named by the SHA-256 of its content, in the layout of the platform's legacy
// package manager. Every read verifies the hash. Documents name a module by a URL that ends in its
// id. Access rights are checked elsewhere.
package modules
