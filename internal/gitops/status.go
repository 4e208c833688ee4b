package gitops

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Status is what a resource says of the documents that it stands for.
type Status struct {
	// ObservedGeneration is the newest generation of this resource that was dealt with; -1: none
	// was yet.
	ObservedGeneration int64 `json:"observedGeneration"`
	// Conditions are Synced (the control plane holds what this resource says), Ready (and it
	// runs) and Stalled (somebody has to do something).
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Written are the documents that belong to this resource.
	Written []Written `json:"written,omitempty"`
	// Class that is deployed, as PACKAGE.CLASS.
	Class string `json:"class,omitempty"`
	// Clusters in which that runs, or is to run.
	Clusters string `json:"clusters,omitempty"`
	// Revision is the deployment's newest.
	Revision int64 `json:"revision,omitempty"`
}

// Written is a document that a resource has written.
type Written struct {
	// Kind is package, deployment or cluster.
	Kind string `json:"kind"`
	// Name of the document in the control plane.
	Name string `json:"name"`
	// Generation of the document after the last write of this resource. A later one is somebody
	// else's.
	Generation int64 `json:"generation"`
	// Created is when the document was made: one that was deleted and made anew begins its
	// generations again.
	Created string `json:"created,omitempty"`
	// From is the generation of this resource that the document was last written from.
	From int64 `json:"from"`
}

func (w Written) id() string { return w.Kind + "/" + w.Name }

// goes is Written.From of a deployment that was deleted from here and is still there.
const goes = -1

// Types of conditions.
const (
	// Ready: the control plane holds what the resource says, and it runs.
	Ready = "Ready"
	// Synced: the control plane holds what the resource says.
	Synced = "Synced"
	// Stalled: it will stay so until somebody does something.
	Stalled = "Stalled"
)
