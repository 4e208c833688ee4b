package manifest

import (
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// BatchType is the content type of a Batch. A node that does not know it refuses the request.
const BatchType = "application/vnd.oprc-pm.batch"

// Batch is a set of documents, or a part of one, as the command line and GitOps send it to POST /api/v1/apply.
// Unlike the text of a manifest, it can also say what the set deletes, and what came in earlier batches.
// A package is always in the same batch as its deployments.
type Batch struct {
	Documents []Document `json:"documents,omitempty"`
	// Unknown has the fields of the files that Documents lack, because no type has them.
	Unknown   []UnknownField `json:"unknown,omitempty"`
	Deletions []Deletion     `json:"deletions,omitempty"`
	// Earlier is for the dry run of a batch that is not the first.
	Earlier Earlier `json:"earlier,omitzero"`
	// Exact stores the pauses, cordons and drains of the documents, where otherwise the stored ones are kept.
	Exact bool `json:"exact,omitempty"`
	// Exported means that a control plane has stored these documents before, so their own mistakes are not new.
	Exported bool   `json:"exported,omitempty"`
	Detail   Detail `json:"detail,omitempty"`
}

// The kinds of documents, as messages and answers name them.
const (
	KindCluster      = "cluster"
	KindPackage      = "package"
	KindDeployment   = "deployment"
	KindRuntimeState = "runtime-state"
)

// Document is one object of a batch.
type Document struct {
	Kind string          `json:"kind"`
	Body json.RawMessage `json:"body"`
	// Generation, if not 0, is the generation that the stored object must have, unless it is unchanged.
	Generation uint64 `json:"generation,omitempty"`
	// TakeOver stores a deployment even if it belongs to another package.
	TakeOver bool `json:"take_over,omitempty"`
}

// Deletion is a package or a deployment that a set deletes.
type Deletion struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Package, if set, keeps a deployment that belongs to another package.
	Package string `json:"package,omitempty"`
	// Cascade deletes the deployments of a package with it.
	Cascade bool `json:"cascade,omitempty"`
	// Later deletes nothing. It announces that the sender is going to delete a deployment.
	Later bool `json:"later,omitempty"`
}

// The outcomes of a deletion.
const (
	Deleted = "deleted"
	// Absent means that there was nothing to delete.
	Absent = "absent"
	// Foreign means that the deployment stays, because it belongs to another package.
	Foreign = "foreign"
)

// Earlier describes what the batches before this one will have stored.
type Earlier struct {
	// Packages are those that this batch depends on, each after its own dependencies.
	Packages []Dependency `json:"packages,omitempty"`
	// Targets are the names and the environments of their clusters.
	Targets []string `json:"targets,omitempty"`
	// Usage is that of the previous answer.
	Usage map[string]model.ProjectUsage `json:"usage,omitempty"`
}

// Dependency is a package of an earlier batch.
type Dependency struct {
	Name         string   `json:"name"`
	Dependencies []string `json:"dependencies,omitempty"`
}

// Detail says what the answer to a batch has besides outcomes and warnings.
type Detail string

const (
	// Outcomes adds short plans to the answer of a write, and nothing to that of a dry run.
	Outcomes Detail = ""
	// Diffs adds the difference of each document, and short plans of what changes.
	Diffs Detail = "diffs"
	// Plans adds the whole plan of each deployment.
	Plans Detail = "plans"
)
