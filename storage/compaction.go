package storage

// Compaction reports how a node compacted its files.
type Compaction struct {
	// Node is the node's name.
	Node string `json:"node"`
	// Snapshot is true if a snapshot was taken. None is taken if nothing changed since the last
	// one.
	Snapshot bool `json:"snapshot"`
	// Before and After are the bytes of the state file.
	Before int64 `json:"before_bytes"`
	After  int64 `json:"after_bytes"`
}
