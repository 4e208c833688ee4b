// Package diagnosis gives operators a view inside a node: its last log lines, profiles, facts about the machine, and a
// report that combines them all. The report contains no stored documents and no environment variables, and anything
// that looks like a secret is masked.
//
// Access control is left to httpapi. The Go runtime records only one profile at a time per process, so one lock
// serializes profiles. Another lock guards the kept log lines, and is held only to copy references to them.
package diagnosis
