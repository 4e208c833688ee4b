package model

import "time"

// Meta holds the fields of a document that the store writes, never the user. It is ignored in
// input, except for the project in an export.
type Meta struct {
	// ResourceVersion is the log index of the last change of the document. It
	// is the value of the ETag, and may be given to ?min_index and ?since.
	ResourceVersion uint64 `json:"resource_version,omitempty"`
	// Generation counts the changes of the desired state, from 1.
	Generation uint64     `json:"generation,omitempty"`
	CreatedAt  *time.Time `json:"created_at,omitempty"`
	UpdatedAt  *time.Time `json:"updated_at,omitempty"`
	// Project is the document's project. Empty means the default project.
	Project string `json:"project,omitempty"`
	// ChangedBy is the author of the current generation.
	ChangedBy
}

// ChangedBy identifies the user whose request caused a change, if known.
type ChangedBy struct {
	// By is the principal, as token:ID or local:UID. The audit record and grants use the same name.
	By string `json:"by,omitempty"`
	// ByName is the principal's display name at the time, if any. It need not be unique.
	ByName string `json:"by_name,omitempty"`
}
