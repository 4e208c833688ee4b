// Package manifest represents what a user applies: the documents of a text or of files as one set,
// the order in which they are stored, and how they differ from the stored state. Both the command
// line and the API use it, so a preview is the same in both.
//
// It leaves the store's decisions to the store (fsm), reads only through Stored, and starts no
// goroutines.
package manifest
