// Package manifest represents what a user applies: the documents of a text or of files as one set, the order in which
// they are stored, and how they differ from the stored state. Both the command line and the API use it, so a preview is
// the same in both.
//
// Whether a write is accepted is decided by package fsm, and not here. This package reads the stored state only through
// the interface Stored, and starts no goroutines.
package manifest
