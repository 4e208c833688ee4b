package model

import "time"

// StoredBackup is a backup stored at a destination for scheduled backups.
type StoredBackup struct {
	Name string `json:"name"`
	// Destination is the backup's location, without credentials.
	Destination string    `json:"destination"`
	CreatedAt   time.Time `json:"created_at"`
	Index       uint64    `json:"index"`
	Size        int64     `json:"size"`
	// ClusterID identifies the control plane that was backed up. Several control planes may share a
	// destination.
	ClusterID string `json:"cluster_id,omitempty"`
	// OutsideSchedule means that the backup does not put the next scheduled one off. Only nodes know it.
	OutsideSchedule bool `json:"-"`
}

// RunningBackup is a backup in progress on a node.
type RunningBackup struct {
	Since time.Time `json:"since"`
	// Destination is where the backup is written, without credentials.
	Destination string     `json:"destination"`
	Step        BackupStep `json:"step"`
	// Done and Size are the progress of this step, in bytes. Size is 0 while it is unknown.
	Done int64 `json:"done"`
	Size int64 `json:"size"`
}

// BackupStep is one step of a backup. The constants are in the order of execution.
type BackupStep string

const (
	BackupReads  BackupStep = "reads"  // reads the state into a file on the node
	BackupWrites BackupStep = "writes" // writes the file to the destination
	BackupChecks BackupStep = "checks" // reads the backup back to verify it
)
