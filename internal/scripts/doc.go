// Package scripts compiles the source of a class into a module that units run, and stores modules.
//
// The compiler is a platform service, reached over HTTP. Modules are files named by the SHA-256 of
// their content, in the layout of the platform's legacy package manager. Every read verifies the
// hash. Access rights, and the record of which source built which module, are handled elsewhere.
package scripts
