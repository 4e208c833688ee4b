// Package gitops keeps the documents of a control plane in sync with Kubernetes resources:
// OPackage, OClassDeployment and OCluster of pm.oaas.io. Anyone who can apply these resources,
// including Argo CD and Flux, can run packages in the control plane.
//
// It is an ordinary client of the API, with only the rights of its token, and it watches both
// sides. It keeps all its state in the status of the resources, and all its actions can be
// repeated, so it can stop at any moment.
//
// This package must not contain rules about packages and deployments. The API refuses invalid
// documents, and the resource's status shows why.
//
// Goroutines and locks: Run starts one watch per kind and namespace, one watch of the control plane
// per project, and the workers, and waits for them all. Each piece of shared state has its own
// lock, declared just before it.
package gitops
