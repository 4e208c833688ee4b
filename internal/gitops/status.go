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
	Written []Written `json:"written,omitempty"`
	// Class is the deployed class, as PACKAGE.CLASS.
	Class string `json:"class,omitempty"`
	// Clusters are the clusters in which the class runs, or will run.
	Clusters string `json:"clusters,omitempty"`
	// Revision is the deployment's newest revision.
	Revision int64 `json:"revision,omitempty"`
}

// Written is a document that a resource has written.
type Written struct {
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
	// From is the generation of this resource that the document was last written from.
	From int64 `json:"from"`
}

func (w Written) id() string { return w.Kind + "/" + w.Name }

// goes is the value of Written.From for a deployment that this resource has deleted but that still
// exists.
const goes = -1

// Types of conditions.
const (
	// Ready: the control plane matches the resource, and what it describes is running.
	Ready = "Ready"
	// Synced: the control plane matches the resource.
	Synced = "Synced"
	// Stalled: nothing will change until a person intervenes.
	Stalled = "Stalled"
)
