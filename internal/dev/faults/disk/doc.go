// Package disk is a disk that fails on demand: a file system on top of a directory, through which a
// server accesses its files. It can be slow, hang, return errors, kill a process in the middle of a
// write, and lose unsynced data in a power loss.
//
// It guarantees only what the kernel does: a file's bytes are safe once the file has been synced,
// and a name is safe once anything has been synced after it.
package disk
