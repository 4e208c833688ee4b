// Package disk is a disk that fails on demand: a FUSE file system on top of a directory, through which a server
// accesses its files. It can be slow, hang, return errors, kill a process in the middle of a write, and lose unsynced
// data in a power loss.
//
// It guarantees only what the kernel does. A file's bytes are durable once the file has been synced. A change to a
// directory entry is durable once any file or directory has been synced after it.
package disk
