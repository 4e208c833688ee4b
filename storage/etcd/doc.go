// Package etcd is the storage driver for a shared etcd. Any number of diskless nodes hold the same
// state, run the same commands by the same rules, and return the same results as with the other
// drivers.
//
// Every node keeps a copy of the state in memory, updated by a single watch, so reads and change
// streams put no load on etcd. A write is an entry, as in a replicated log. The node runs the
// queued commands on its copy, and commits all their changes in one etcd transaction, on the
// condition that the head key still matches the copy. A node that loses this race waits for the
// watch and runs its commands again. See DESIGN.md.
//
// Goroutines: the committer (one transaction at a time), the follower (the watch), the reader (read
// indexes), the session (lease, registration of the node), leadership (the election, and adoption
// while this node leads), the observer (etcd's health). Close stops them all and waits for them.
// Store.mu guards the copy and the machine, and is never held during I/O.
package etcd
