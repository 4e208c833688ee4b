// Package scripts compiles the source of a class into a module that units run.
//
// The compiler is a platform service, reached over HTTP. Access rights, the storage of modules, and
// the record of which source built which module are handled elsewhere.
package scripts
