package storage

// The versions of everything that one release writes and another reads: on disk, in a log, on the
// wire. Each version is written in front of the data that it describes, and a reader refuses a
// newer version with a clear error. docs/upgrades.md explains what may change within a version and
// when it grows. The testdata of fsm and cluster hold what earlier releases wrote.
const (
	// DataDirFormat is the version of node.json, and so of the layout of a data directory.
	DataDirFormat = 1
	// StateFormat is the version of the state file, SnapshotFormat of the Raft snapshot that wraps
	// it, BackupFormat of a backup file, and EtcdFormat of the etcd driver's keys and values. These
	// are the newest versions that can be read. Data is written with the format of its state, see
	// Format.
	StateFormat    = VersionsFormat
	SnapshotFormat = VersionsFormat
	BackupFormat   = VersionsFormat
	EtcdFormat     = VersionsFormat
	// EntryFormat is the version of a log entry (a pack of proposals), and ProposalFormat of one
	// proposal. The meaning of a command kind never changes; see level.go.
	EntryFormat    = 1
	ProposalFormat = 1
	// SealFormat is the version of the checksum on a log entry and on a vote.
	SealFormat = 1
	// WireFormat is the version of the preamble with which nodes begin a connection.
	WireFormat = 1
)
