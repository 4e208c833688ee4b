package manifest

import (
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// BatchContentType is the content type of a Batch. A node that does not know it refuses the request.
const BatchContentType = "application/vnd.oprc-pm.batch"

// Batch is the body of one POST /api/v1/apply from the command line or the GitOps controller. It holds all the
// documents that are applied together (a set), or a part of them if the set is split into several batches. Unlike a
// manifest in YAML, it can also say what to delete, and what earlier batches of the same set contained. A package is
// always in the same batch as its deployments.
type Batch struct {
	Documents []Document `json:"documents,omitempty"`
	// UnknownFields lists the fields of the user's files that no type defines, and that are therefore missing from
	// Documents.
	UnknownFields []UnknownField `json:"unknown,omitempty"`
	Deletions     []Deletion     `json:"deletions,omitempty"`
	// Prior is set for the dry run of any batch but the first, because a dry run has not stored the batches before it.
	Prior PriorBatches `json:"earlier,omitzero"`
	// OverwriteManualState concerns the state that users set by command: paused rollouts, and cordoned or draining
	// clusters. If it is true, that state is stored exactly as the documents give it. Otherwise the server keeps the
	// stored state.
	OverwriteManualState bool `json:"exact,omitempty"`
	// FromExport means that the documents were exported from a control plane. They have been accepted before, so the
	// server does not refuse them for likely mistakes, as it would refuse new documents.
	FromExport bool   `json:"exported,omitempty"`
	Detail     Detail `json:"detail,omitempty"`
}

// The kinds of documents, as they are named in messages and responses.
const (
	KindCluster      = "cluster"
	KindPackage      = "package"
	KindVersion      = "version"
	KindDeployment   = "deployment"
	KindRuntimeState = "runtime-state"
)

// Document is one cluster, package, version, deployment or runtime state in a batch.
type Document struct {
	Kind string          `json:"kind"`
	Body json.RawMessage `json:"body"`
	// Generation, if not 0, is a precondition: the stored document must have this generation, unless the batch leaves
	// it unchanged.
	Generation uint64 `json:"generation,omitempty"`
	// Printed is set if the user's file is a copy of the stored document. A stale copy is a likely mistake.
	Printed model.Printed `json:"printed,omitzero"`
	// TakeOver stores a deployment even if it belongs to another package.
	TakeOver bool `json:"take_over,omitempty"`
}

// Deletion is a package or a deployment that a set deletes.
type Deletion struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Package, if set, limits the deletion to a deployment of this package. A deployment that belongs to another
	// package is kept.
	Package string `json:"package,omitempty"`
	// Cascade deletes the deployments of a package with it.
	Cascade bool `json:"cascade,omitempty"`
	// AnnounceOnly means that this batch deletes nothing, and only announces that the sender is going to delete the
	// deployment later.
	AnnounceOnly bool `json:"later,omitempty"`
}

// The outcomes of a deletion.
const (
	DeletionDone = "deleted"
	// DeletionNotFound means that there was nothing to delete.
	DeletionNotFound = "absent"
	// DeletionSkippedOtherPackage means that the deployment stays, because it belongs to another package.
	DeletionSkippedOtherPackage = "foreign"
)

// PriorBatches describes what the batches before this one will have stored, so that a dry run can take it into account.
type PriorBatches struct {
	// Packages lists the packages of prior batches that this batch depends on, each after its own dependencies.
	Packages []Dependency `json:"packages,omitempty"`
	// Targets holds the names and the environments of the clusters in prior batches.
	Targets []string `json:"targets,omitempty"`
	// Usage is how much of its limits each project uses after the prior batches, as the response to the previous batch
	// reported it.
	Usage map[string]model.ProjectUsage `json:"usage,omitempty"`
}

// Dependency is a package of an earlier batch.
type Dependency struct {
	Name         string   `json:"name"`
	Dependencies []string `json:"dependencies,omitempty"`
}

// Detail selects what the response to a batch contains besides each document's outcome and the warnings.
type Detail string

const (
	// DetailOutcomes is the default. It adds a summary of each deployment's plan to the response of a real write, and
	// nothing to the response of a dry run.
	DetailOutcomes Detail = ""
	// DetailDiffs adds a diff of each document, and a summary of the plan of each deployment that changes.
	DetailDiffs Detail = "diffs"
	// DetailPlans adds the whole plan of each deployment.
	DetailPlans Detail = "plans"
)
