// Package bolt keeps replicated keys in one bbolt file, together with their log index. Data and
// index change in the same transaction, so a file's index always matches its data.
//
// A transaction does not write to the file. It changes an in-memory layer on top of the file, which
// views see at once. Later, a background flush writes the layer and its index to the file, in key
// order and in one bbolt transaction. If the process is killed, unflushed changes are applied again
// from the log. Files:
//
//	db       open, views, transactions, replacing, closing
//	layer    changes in memory: a B+tree with copy-on-write
//	merge    reading the layers and the file as one
//	base     the read transaction of the file that views share
//	digest   a state's digest, from the file's digest and the layers' changes
//	flush    from the layers to the file
//	snapshot, compact, verify: of the file, after a flush
//
// The file is not synced on every flush either: the Raft log makes a write durable, and the file
// can be rebuilt from it. Close syncs. The caller decides whether an unsynced file may be trusted
// after a crash (see package fsm).
//
// One goroutine writes, and one flushes. Readers wait for neither and take no lock, because each
// view is an immutable state. A replaced file (Replace) stays open until its last view has ended;
// one goroutine per replaced file waits for that, and Close waits for that goroutine. The exception
// is a file that outgrows its mapping, initially 64 GiB: new views wait while it is remapped.
package bolt
