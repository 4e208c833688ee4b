// Package export implements the export file: the users' desired state, as a YAML stream that both
// import and apply accept.
//
//	# cluster ID at index INDEX
//	# Each document ends with "...", and the export with their number.
//	---
//	name: example
//	...
//	# end of export: 1 document
//
// The marks are YAML comments and markers, which every YAML reader skips. They show whether a file
// is intact: a truncated copy lacks the last line, and a copy truncated within a document also
// lacks that document's "...".
//
// An export has as many documents as the control plane, so they are not kept in memory. Documents
// holds their names, and moves their text to a temporary file once it is large. The package makes
// no decisions about documents and starts no goroutines.
package export
