// Package diagnosis gives operators a view inside a node: its last log lines, profiles, facts about
// the machine, and a report that combines them all. The report contains no documents and no
// environment variables, and anything that looks like a secret is masked.
//
// Access control is left to httpapi. The runtime records only one profile at a time per process, so
// there is one lock for that. The log lines have another lock, which is held only to copy a
// pointer.
package diagnosis
