package gitops

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Status is the state of the documents that a resource describes.
type Status struct {
	// ObservedGeneration is the newest generation of this resource that was reconciled, or -1 if
	// none was.
	ObservedGeneration int64 `json:"observedGeneration"`
	// Conditions are Synced (the control plane matches this resource), Ready (it is synced and
	// running) and Stalled (it needs attention).
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Written are the documents that belong to this resource.
	Written []OwnedDocument `json:"written,omitempty"`
	// Class is the deployed class, as PACKAGE.CLASS.
	Class string `json:"class,omitempty"`
	// Clusters are the clusters in which the class runs, or will run.
	Clusters string `json:"clusters,omitempty"`
	// Revision is the deployment's newest revision.
	Revision int64 `json:"revision,omitempty"`
}

// OwnedDocument is a document that a resource has written.
type OwnedDocument struct {
	// Kind is package, deployment or cluster.
	Kind string `json:"kind"`
	// Name is the document's name in the control plane.
	Name string `json:"name"`
	// Generation is the document's generation after this resource last wrote it. A later generation
	// comes from another client.
	Generation int64 `json:"generation"`
	// Created is the document's creation time. Generations restart when a document is deleted and
	// recreated.
	Created string `json:"created,omitempty"`
	// SourceGeneration is the generation of this resource that the document was last written from.
	SourceGeneration int64 `json:"from"`
}

func (w OwnedDocument) id() string { return w.Kind + "/" + w.Name }

// deletionRequested is the value of OwnedDocument.SourceGeneration for a deployment that this resource has deleted but
// that still exists.
const deletionRequested = -1

// Types of conditions.
const (
	// ConditionReady means that the control plane matches the resource, and that what the resource describes is
	// running.
	ConditionReady = "Ready"
	// ConditionSynced means that the control plane matches the resource.
	ConditionSynced = "Synced"
	// ConditionStalled means that nothing will change until a person intervenes.
	ConditionStalled = "Stalled"
)
